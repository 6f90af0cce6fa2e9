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
	streamTopic      = "stream"
	streamPartitions = 12
	streamRate       = 1000 // records per second while the latency is measured, for one second
	streamWarmup     = 700 * time.Millisecond
	streamTime       = 1500 * time.Millisecond // at full speed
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
	if astray, ok := errors.AsType[*load.AstrayError](err); ok && !v.again && len(r.result.values("records_mb", v.contender, both)) == 0 {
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
		{r.wants(killTopic), b.killLeader},
		{r.wants("records_p50", "records_mb", "cpu_record"), b.measureStream},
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

// start starts the victim last, so that it is not the controller.
func (b *testbed) start(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	c := b.cluster
	b.controller, b.bystander, b.victim = c.Node(1), c.Node(2), c.Node(3)
	if err := lab.StartNodes(ctx, b.controller, b.bystander); err != nil {
		return err
	}
	if !b.run.wants(slowTopic) {
		err = b.victim.Start()
	} else if b.gate, b.ungated = syncgate.New(); b.ungated != nil {
		err = b.victim.Start()
	} else if err = b.victim.StartBehind(b.gate); err == nil {
		b.gatedPID, b.ungated = b.victim.PID(), b.gate.Ready()
	}
	if err != nil {
		return err
	}
	if err := b.victim.AwaitReady(ctx); err != nil {
		return err
	}
	elected, err := c.AwaitController(ctx)
	if err != nil {
		return err
	}
	if elected == b.bystander {
		b.controller, b.bystander = b.bystander, b.controller
	}
	b.client, err = lab.Client(c.Bootstrap()...)
	return err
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
	if err := b.restoreVictim(ctx); err != nil {
		return err
	}
	if err := b.cluster.CreateTopic(ctx, b.controller, streamTopic, streamPartitions, replicas, nil); err != nil {
		return err
	}
	measures, fullSpeed := []string{"records_p50", "records_p99"}, b.run.wants("records_mb", "cpu_record")
	if fullSpeed {
		measures = append(measures, "records_mb", "cpu_record", "written_record")
	}
	return b.watched(ctx, streamTopic, measures, func() error {
		s, err := workload.OpenStream(ctx, func(options ...kgo.Opt) (*kgo.Client, error) {
			return kgo.NewClient(append(options, kgo.SeedBrokers(b.cluster.Bootstrap()...), kgo.MetadataMinAge(100*time.Millisecond))...)
		}, streamTopic)
		if err != nil {
			return err
		}
		defer s.Close()
		paced, err := s.Paced(ctx, streamRate, streamRate)
		if err != nil {
			return err
		}
		slices.Sort(paced.Latencies)
		b.run.note(b.visit, "records_p50", middle(paced.Latencies))
		b.run.note(b.visit, "records_p99", percentile(99).of(paced.Latencies))
		if !fullSpeed {
			return nil
		}
		return b.measureFullSpeed(ctx, s)
	})
}

func (b *testbed) measureFullSpeed(ctx context.Context, s *workload.Stream) error {
	if _, err := s.FullSpeed(ctx, streamWarmup); err != nil {
		return err
	}
	var pids []int
	for _, n := range b.cluster.Nodes() {
		plugins, err := n.PluginPIDs()
		if err != nil {
			return err
		}
		pids = append(append(pids, plugins...), n.PID())
	}
	before, err := usageOf(pids)
	if err != nil {
		return err
	}
	full, err := s.FullSpeed(ctx, streamTime)
	if err != nil {
		return err
	}
	after, err := usageOf(pids)
	if err != nil {
		return err
	}
	b.run.note(b.visit, "records_mb", full.MegabytesPerSecond())
	b.run.note(b.visit, "cpu_record", (after.cpu-before.cpu).Seconds()*1e6/float64(full.Records))
	b.run.note(b.visit, "written_record", float64(after.written-before.written)/1e3/float64(full.Records))
	return nil
}
