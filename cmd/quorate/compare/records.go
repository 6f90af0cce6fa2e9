package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
	"github.com/quorate/quorate/consensus/host"
)

const (
	streamTopic = "stream"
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
	gate     *fsyncpause.Gate
	ungated  error
	gatedPID int // the victim's process behind the gate, or 0
}

// newTestbed returns a testbed without a cluster, and the options for one. Its topics are on the visit's contender, or on
// in-sync replicas in the first contender's second turn.
func (r *run) newTestbed(v visit, name string) (*testbed, lab.Options) {
	contender := r.result.Contenders[v.contender]
	b := &testbed{run: r, visit: v, mechanism: contender.Backend}
	if v.again {
		b.mechanism = verifiableload.ISR
	} else if contender.Path != "" {
		b.mechanism = host.External
	}
	options := r.clusterOptions(v, name)
	options.Kafka[verifiableload.ReplicationSetting] = b.mechanism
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
	if astray, ok := errors.AsType[*verifiableload.AstrayError](err); ok && !v.again && len(r.result.values("records_mb", v.contender)) == 0 {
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
	if b.gate, b.ungated = fsyncpause.New(); b.ungated == nil {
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

func (b *testbed) replication(topic string) verifiableload.Replication {
	return verifiableload.Replication{Client: b.client, Topic: topic, Mechanism: b.mechanism}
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
	return b.run.watch(ctx, b.visit, b.replication(topic), measures, measure)
}

// measureStream measures the workload on a new topic.
func (b *testbed) measureStream(ctx context.Context) error {
	if err := b.restoreVictim(ctx); err != nil {
		return err
	}
	if err := b.cluster.CreateTopic(ctx, b.controller, streamTopic, int32(b.run.cfg.Workload.Partitions), replicas, nil); err != nil {
		return err
	}
	if err := b.await(ctx, streamTopic); err != nil {
		return err
	}
	connect := func(options ...kgo.Opt) (*kgo.Client, error) {
		return kgo.NewClient(append(options, kgo.SeedBrokers(b.cluster.Bootstrap()...), kgo.MetadataMinAge(100*time.Millisecond))...)
	}
	return stream{run: b.run, visit: b.visit, topic: b.replication(streamTopic), connect: connect, usage: b.usage}.measure(ctx)
}

// usage returns what all brokers and plugins have used.
func (b *testbed) usage() (usage, error) {
	var pids, brokers []int
	for _, n := range b.cluster.Nodes() {
		plugins, err := n.PluginPIDs()
		if err != nil {
			return usage{}, err
		}
		pids = append(pids, plugins...)
		brokers = append(brokers, n.PID())
	}
	return usageOf(pids, brokers...)
}
