package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/load"
	"github.com/quorate/quorate/cmd/lab/workload"
	"github.com/quorate/quorate/consensus/consensustest/syncgate"
	"github.com/quorate/quorate/consensus/host"
)

const (
	streamTopic  = "stream"
	streamWarmup = 700 * time.Millisecond
	streamTime   = 1500 * time.Millisecond // at full speed
	// joinTimeout is how long a topic may take to move to its backend.
	joinTimeout = 30 * time.Second
)

// hasRecords reports whether a visit measures records. In-sync replicas are measured only if there is a backend to
// compare them with.
func hasRecords(contenders []Contender, v visit) bool {
	if v.again {
		return slices.ContainsFunc(contenders, Contender.carriesTopics)
	}
	return contenders[v.contender].carriesTopics()
}

// testbed is a cluster whose topics are all replicated by one mechanism. Failures spare the controller, so that they
// show the mechanism and not an election in the metadata log.
type testbed struct {
	run       *run
	visit     visit
	mechanism string
	cluster   *lab.Cluster
	client    *kgo.Client // for questions about replication

	controller, bystander, victim *lab.Node
	// gate slows the victim's syncs down. If there is none, ungated says why.
	gate     *syncgate.Gate
	ungated  error
	gatedPID int // the victim's process behind the gate, or 0
}

// newTestbed returns a testbed without a cluster, and the options for one. Its topics are on the visit's contender, or on
// in-sync replicas in the first contender's second turn.
func (r *run) newTestbed(v visit, name string) (*testbed, lab.Options) {
	contender := r.result.Contenders[v.contender]
	b := &testbed{run: r, visit: v, mechanism: contender.Backend}
	if v.again {
		b.mechanism = load.ISR
	} else if contender.Path != "" {
		b.mechanism = host.External
	}
	options := r.clusterOptions(v, name)
	options.Kafka[load.ReplicationSetting] = b.mechanism
	// The default commit log would still be growing, and filling its new files with zeros, when the turn ends.
	options.Kafka["wal.segment.bytes"], options.Kafka["wal.size.bytes"] = 16<<20, 64<<20
	return b, options
}

// measureRecords measures the topics of a testbed.
func (r *run) measureRecords(ctx context.Context, v visit) (err error) {
	contender := r.result.Contenders[v.contender]
	b, options := r.newTestbed(v, "records")
	if b.cluster, err = newCluster(options); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, b.close()) }()
	ctx, cancel := context.WithTimeout(ctx, 5*stepTimeout)
	defer cancel()
	if err := b.start(ctx); err != nil {
		return fmt.Errorf("start three brokers: %w\n%s", err, b.cluster.Logs(10))
	}
	err = b.createFollowed(ctx)
	if astray, ok := errors.AsType[*load.AstrayError](err); ok && !v.again && len(r.result.values("records_mb", v.contender)) == 0 {
		contender.Abilities.NoTopics = fmt.Sprintf("it did not take over a topic within %v: %s", joinTimeout, astray.Why)
		return nil
	}
	// The outages come first, because the disk is still busy for a while after the stream.
	for _, step := range []struct {
		wanted bool
		take   func(context.Context) error
	}{
		{r.wants(slowTopic), b.slowFollower},
		{r.wants(freezeTopic), b.freezeFollower},
		{true, b.killLeader},
		{true, b.measureStream},
	} {
		if step.wanted && err == nil && !r.result.broken(v.contender) {
			err = step.take(ctx)
		}
	}
	if err != nil {
		return fmt.Errorf("records on %s: %w\n%s", b.mechanism, err, b.cluster.Logs(10))
	}
	return nil
}

// start starts all nodes at once, because a new cluster waits seconds for a node that is missing. The victim is the last
// one that is not the controller, and so the far one if there is one.
func (b *testbed) start(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := startNearFirst(ctx, b.cluster); err != nil {
		return err
	}
	if b.controller, err = b.cluster.AwaitController(ctx); err != nil {
		return err
	}
	others := b.controller.Others()
	b.bystander, b.victim = others[0], others[1]
	if b.run.wants(slowTopic) {
		if err := b.gateVictim(ctx); err != nil {
			return err
		}
	}
	b.client, err = lab.Client(b.cluster.Bootstrap()...)
	return err
}

// gateVictim restarts the victim behind a gate for its syncs, if the system allows one.
func (b *testbed) gateVictim(ctx context.Context) error {
	if b.gate, b.ungated = syncgate.New(); b.ungated == nil {
		if err := b.victim.Stop(ctx); err != nil {
			return err
		}
		if err := b.victim.StartBehind(b.gate); err != nil {
			return err
		}
		b.gatedPID, b.ungated = b.victim.PID(), b.gate.Ready()
	}
	return b.victim.AwaitReady(ctx)
}

func (b *testbed) close() error {
	if b.client != nil {
		b.client.Close()
	}
	err := b.cluster.Close()
	if b.gate != nil {
		b.gate.Close()
	}
	return err
}

func (b *testbed) replication(topic string) load.Replication {
	return load.Replication{Client: b.client, Topic: topic, Mechanism: b.mechanism}
}

// await waits until a topic is on the mechanism, with all its replicas in sync.
func (b *testbed) await(ctx context.Context, topic string) error {
	joining, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	if err := b.replication(topic).Await(joining); err != nil {
		return err
	}
	for _, n := range b.cluster.Nodes() {
		if err := n.AwaitTopic(ctx, topic, replicas); err != nil {
			return err
		}
	}
	return nil
}

// watched calls measure once a topic is on the mechanism, and remarks on the measures if it fell back meanwhile.
func (b *testbed) watched(ctx context.Context, topic string, measures []string, measure func() error) error {
	if err := b.await(ctx, topic); err != nil {
		return err
	}
	why, err := b.replication(topic).Watch(ctx, measure)
	if why != "" {
		for _, m := range measures {
			b.run.fallbacks = append(b.run.fallbacks, b.visit.remark(m, why))
		}
	}
	return err
}

// measureStream measures the latency at a steady rate, and then throughput and cost at full speed.
func (b *testbed) measureStream(ctx context.Context) error {
	w := b.run.cfg.Workload
	if err := b.restoreVictim(ctx); err != nil {
		return err
	}
	if err := b.cluster.CreateTopic(ctx, b.controller, streamTopic, int32(w.Partitions), replicas, nil); err != nil {
		return err
	}
	measures := []string{"records_p50", "records_p99", "records_mb", "cpu_record", "written_record"}
	return b.watched(ctx, streamTopic, measures, func() error {
		s, err := workload.OpenStream(ctx, func(options ...kgo.Opt) (*kgo.Client, error) {
			return kgo.NewClient(append(options, kgo.SeedBrokers(b.cluster.Bootstrap()...), kgo.MetadataMinAge(100*time.Millisecond))...)
		}, streamTopic, w.RecordBytes)
		if err != nil {
			return err
		}
		defer s.Close()
		paced, err := s.Paced(ctx, w.Rate, w.Rate) // for one second
		if err != nil {
			return err
		}
		if paced.Took > behindAfter {
			b.run.warnOfBacklog(b.visit)
		}
		slices.Sort(paced.Latencies)
		b.run.note(b.visit, "records_p50", middle(paced.Latencies))
		b.run.note(b.visit, "records_p99", percentile(99).of(paced.Latencies))
		return b.measureFullSpeed(ctx, s)
	})
}

func (b *testbed) measureFullSpeed(ctx context.Context, s *workload.Stream) error {
	if _, err := s.FullSpeed(ctx, streamWarmup); err != nil {
		return err
	}
	var pids, brokers []int
	for _, n := range b.cluster.Nodes() {
		plugins, err := n.PluginPIDs()
		if err != nil {
			return err
		}
		pids = append(pids, plugins...)
		brokers = append(brokers, n.PID())
	}
	before, err := usageOf(pids, brokers...)
	if err != nil {
		return err
	}
	full, err := s.FullSpeed(ctx, streamTime)
	if err != nil {
		return err
	}
	after, err := usageOf(pids, brokers...)
	if err != nil {
		return err
	}
	b.run.note(b.visit, "records_mb", float64(full.Records)*float64(b.run.cfg.Workload.RecordBytes)/1e6/full.Took.Seconds())
	b.run.note(b.visit, "cpu_record", (after.cpu-before.cpu).Seconds()*1e6/float64(full.Records))
	b.run.note(b.visit, "written_record", float64(after.written-before.written)/1e3/float64(full.Records))
	return nil
}
