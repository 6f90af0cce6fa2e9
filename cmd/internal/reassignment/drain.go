package reassignment

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/internal/kafka"
	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/balance"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/humanize"
)

// Drain cordons brokers and moves their replicas to the others. The ids are distinct.
func (f *Flags) Drain(cmd *cobra.Command, conn *kafka.Connection, brokers []int32) error {
	return f.connect(cmd, conn, func(ctx context.Context, r *run) error {
		factors, err := r.cluster.factors(ctx)
		if err != nil {
			return notBegun(ctx, err)
		}
		return r.pursue(ctx, draining{brokers, factors})
	})
}

// Undrain lets brokers take replicas again. It also removes the throttle of an interrupted run, if nothing is moving.
func (f *Flags) Undrain(cmd *cobra.Command, conn *kafka.Connection, brokers []int32) error {
	return f.connect(cmd, conn, func(ctx context.Context, r *run) error {
		if err := drain(brokers).undo(ctx, r); err != nil {
			return cli.Quietly(ctx, err)
		}
		result := struct {
			Uncordoned []int32 `json:"uncordoned"`
		}{brokers}
		return f.out.Show(cmd.OutOrStdout(), result, func(w io.Writer) error {
			return output.Line(w, "%s can take replicas again; quorate cluster rebalance moves some there", drain(brokers))
		})
	})
}

// drain lists the brokers to empty.
type drain []int32

func (d drain) String() string {
	if len(d) == 1 {
		return "broker " + humanize.IDs(d)
	}
	return "brokers " + humanize.IDs(d)
}

// draining is the goal of a drain.
type draining struct {
	drain
	factors map[string]int // see cluster.factors
}

func (d draining) plan(s *snapshot) ([]balance.Move, error) {
	for _, id := range d.drain {
		if _, ok := s.broker(id); !ok {
			return nil, fmt.Errorf("there is no broker %d; see quorate broker list", id)
		}
	}
	if !slices.ContainsFunc(s.brokers, func(b adminclient.Broker) bool { return s.accepts(b.ID) && !slices.Contains(d.drain, b.ID) }) {
		return nil, fmt.Errorf("cannot drain %s: no broker would remain that is up and not drained; add one first", d)
	}
	brokers, partitions := s.forPlanner(func(r reassignment) bool { return overlap(r.to, d.drain) })
	shrunk := d.shrinkInternal(s, partitions)
	moves, err := balance.Drain(brokers, partitions, d.drain)
	if err != nil {
		return nil, fmt.Errorf("cannot drain %s: too few brokers would remain: %w; add a broker, start one that is down, undo the drain of another, or lower the factor with quorate topic alter --replicas", d, err)
	}
	return combine(shrunk, moves), nil
}

// begin warns of what the drain costs, and cordons the brokers.
func (d draining) begin(ctx context.Context, r *run, s *snapshot, moves []balance.Move) error {
	if err := r.cluster.ask(ctx, "drain "+d.String(), logletstatus.CheckAllVisible); err != nil {
		return err
	}
	narrowed, shrunk := 0, 0
	for _, m := range moves {
		if len(m.To) < len(m.From) {
			shrunk++
		} else if s.racks(m.To) < s.racks(m.From) {
			narrowed++
		}
	}
	if shrunk > 0 {
		r.warnf("without %s, %s of the internal topics will have fewer replicas, until the cluster grows again", d, humanize.Plural(shrunk, "partition"))
	}
	if narrowed > 0 {
		r.warnf("without %s, %s will be in fewer racks", d, humanize.Plural(narrowed, "partition"))
	}
	if err := d.checkLeaders(s); r.dryRun && err != nil {
		r.warnf("%v", err)
	}
	d.warnOfNewTopics(r, s)
	return r.cluster.configure(ctx, "cordon "+d.String(), settings.Cordon, new("*"), r.dryRun, d.names()...)
}

func (d drain) names() (names []string) {
	for _, id := range d {
		names = append(names, strconv.Itoa(int(id)))
	}
	return names
}

// racks counts the racks of these brokers.
func (s *status) racks(ids []int32) int {
	racks := map[string]bool{}
	for _, id := range ids {
		b, _ := s.broker(id)
		racks[b.Rack] = true
	}
	return len(racks)
}

// warnOfNewTopics warns if the remaining brokers are too few for the topics that the cluster creates by itself.
func (d draining) warnOfNewTopics(r *run, s *snapshot) {
	remaining, warned := d.remaining(&s.status), false
	warn := func(topic, setting string) {
		if _, exists := s.partitions[key{topic: topic}]; !exists && d.factors[setting] > remaining {
			r.warnf("%s cannot be created on the %s left, because %s is %d", topic, humanize.Plural(remaining, "broker"), setting, d.factors[setting])
			warned = true
		}
	}
	warn("a topic with the default settings", settings.DefaultFactor)
	for _, t := range settings.InternalTopics {
		warn(t.Name, t.FactorSetting)
	}
	if warned {
		r.warnf("quorate cluster health will fail until you add a broker, lower those settings, or run quorate broker drain %s --undo", humanize.IDs(d.drain))
	}
}

func (drain) covers(key) bool { return true }

func (d drain) awaits(r reassignment) bool { return overlap(r.from, d) || overlap(r.to, d) }

func (d drain) check(s *status) error {
	for _, id := range d {
		if b, ok := s.broker(id); ok && !b.Cordoned {
			return fmt.Errorf("the drain of broker %d was undone", id)
		}
	}
	return nil
}

func (d drain) emptied() drain { return d }

func (d drain) verdict(s *snapshot) (string, error) {
	if err := d.checkLeaders(s); err != nil {
		return "", err
	}
	if len(d) == 1 {
		return d.String() + " is empty and gets no new partitions", nil
	}
	return d.String() + " are empty and get no new partitions", nil
}

// checkLeaders returns an error if the brokers hold a partition that has no leader to copy from.
func (d drain) checkLeaders(s *snapshot) error {
	var stuck []string
	for _, k := range sortedKeys(s.partitions) {
		if p := s.partitions[k]; p.leader < 0 && overlap(p.replicas, d) {
			stuck = append(stuck, k.String())
		}
	}
	if len(stuck) == 0 {
		return nil
	}
	return fmt.Errorf("%s without a leader cannot move off %s: %s; start a broker that has the records, or give them up with quorate topic elect --unclean or quorate topic delete, and drain again",
		humanize.Plural(len(stuck), "partition"), d, some(stuck, ", "))
}

func (d drain) undo(ctx context.Context, r *run) error {
	if err := r.cluster.configure(ctx, "uncordon "+d.String(), settings.Cordon, nil, false, d.names()...); err != nil {
		return err
	}
	s, err := r.cluster.status(ctx)
	if err != nil {
		return err
	}
	if len(s.moving) > 0 {
		r.warnf("%s %s still moving; see quorate topic reassign --list", humanize.Plural(len(s.moving), "partition"), humanize.IsOrAre(len(s.moving)))
	} else if err := r.limit.set(ctx, s, 0); err != nil {
		return err
	}
	return r.cluster.seenEverywhere(ctx, r.cmd.ErrOrStderr(), &snapshot{status: *s}, nil)
}
