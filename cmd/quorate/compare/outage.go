package compare

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

// outageRate is the load's rate during outages, high enough to measure a gap to within a few milliseconds.
const outageRate = 300

// outage is a failure of the leader's node, and its measure.
type outage struct {
	measure string
	full    bool // only in the full run
	failure lab.Failure
}

var outageKinds = []outage{{"outage_stop", false, lab.Stopped}, {"outage_pause", true, lab.Paused}, killed}

var killed = outage{measure: "outage_kill", failure: lab.Killed}

var cut = outage{measure: "outage_cut", failure: lab.Isolated}

// measureCut uses a cluster of its own, because it needs proxies between the nodes. They would distort
// the other measures: a proxy costs CPU, and accepts connections for a dead node.
func (r *run) measureCut(ctx context.Context, v visit) error {
	if r.result.Contenders[v.contender].onStore() {
		r.omissions = append(r.omissions, v.remark(cut.measure, keepsStore))
		return nil
	}
	c, err := r.startCluster(ctx, v, "cut", true)
	if err != nil {
		return err
	}
	return errors.Join(r.measureOutage(ctx, v, c, cut), c.Close())
}

// measureOutages causes each outage in turn.
func (r *run) measureOutages(ctx context.Context, v visit, c *lab.Cluster) error {
	if !r.result.Contenders[v.contender].InProcess { // an in-process backend has no process to kill
		err := r.underLoad(ctx, v, c, "outage_plugin", outageRate, func(ctx context.Context, l *verifiableload.Load) error {
			return r.killController(ctx, v, c, l)
		})
		if err != nil {
			return fmt.Errorf("outage_plugin: %w\n%s", err, c.Logs(10))
		}
	}
	for _, way := range outageKinds {
		if way.full && !r.cfg.Full {
			continue
		}
		if err := r.measureOutage(ctx, v, c, way); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) measureOutage(ctx context.Context, v visit, c *lab.Cluster, way outage) error {
	err := r.underLoad(ctx, v, c, way.measure, outageRate, func(ctx context.Context, l *verifiableload.Load) error {
		gap, err := c.FailLeader(ctx, way.failure, way.measure, l)
		if err == nil {
			r.note(v, way.measure, gap.Seconds())
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", way.measure, err, c.Logs(10))
	}
	return nil
}

// killController kills the backend's process on the active controller, and measures how long
// topic creation and record acknowledgements are stalled.
func (r *run) killController(ctx context.Context, v visit, c *lab.Cluster, l *verifiableload.Load) error {
	controller, err := c.AwaitController(ctx)
	if err != nil {
		return err
	}
	client, err := lab.Client(controller.Others()[0].Client)
	if err != nil {
		return err
	}
	defer client.Close()
	l.Mark()
	if err := controller.KillPlugin(); err != nil {
		return err
	}
	begun := time.Now()
	for n := 0; ; n++ {
		_, err := kadm.NewClient(client).CreateTopic(ctx, 1, 1, nil, fmt.Sprintf("after-%d", n))
		if err == nil {
			break
		}
		if ctx.Err() != nil {
			return fmt.Errorf("create a topic after the controller's backend was killed: %w", err)
		}
	}
	r.note(v, "outage_plugin", time.Since(begun).Seconds())
	if err := controller.AwaitReady(ctx); err != nil {
		return err
	}
	gap, err := lab.AwaitGap(ctx, l)
	r.note(v, "outage_plugin_records", gap.Seconds())
	return err
}
