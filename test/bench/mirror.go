package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

const (
	// A copier is measured over mirrorRecords, after mirrorWarmup, which keeps the JVM's start out of the figures.
	mirrorRecords = 1_000_000_000 / recordBytes
	mirrorWarmup  = mirrorRecords / 4

	mirrorMakerName = "MirrorMaker 2"
	// mirrorMakerProperties has it copy only records, in larger batches than by default.
	mirrorMakerProperties = `clusters = source, target
source.bootstrap.servers = %s
target.bootstrap.servers = %s
source->target.enabled = true
source->target.topics = %s
source->target.producer.override.batch.size = 524288
tasks.max = 2
replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy
emit.heartbeats.enabled = false
emit.checkpoints.enabled = false
sync.topic.acls.enabled = false
replication.factor = 1
heartbeats.topic.replication.factor = 1
checkpoints.topic.replication.factor = 1
offset-syncs.topic.replication.factor = 1
config.storage.replication.factor = 1
offset.storage.replication.factor = 1
status.storage.replication.factor = 1
`
)

// mirrorBacklog copies a backlog from one node of Kafka to one of Quorate, with a mirror and with MirrorMaker.
func mirrorBacklog(ctx context.Context, r *runner) ([]row, error) {
	if r.kafka == "" || r.mirrorMaker == "" {
		fmt.Fprintln(r.log, "skipped: it needs -kafka and -mirror-maker")
		return nil, nil
	}
	source, err := r.startKafka(ctx, 1, nil)
	if err != nil {
		return nil, err
	}
	defer source.stop()
	t, err := source.newTopic(ctx, usualPartitions)
	if err != nil {
		return nil, err
	}
	if _, err := readBacklog(ctx, t, mirrorWarmup+mirrorRecords); err != nil { // reading warms Kafka up
		return nil, err
	}
	speed, cpu := map[string]samples{}, map[string]samples{}
	err = inTurns(ctx, r.rounds, []string{r.binary, mirrorMakerName}, func(copier string) error {
		o, err := r.copyBacklog(ctx, t, copier)
		speed[copier], cpu[copier] = append(speed[copier], o.MegabytesPerSecond()), append(cpu[copier], o.cpuPerGigabyte())
		fmt.Fprintf(r.log, "%s: %d records in %v, with %v of CPU\n", copier, o.Records, o.Took, o.cpu)
		return err
	})
	if err != nil {
		return nil, err
	}
	figure := func(name, format string, of map[string]samples, goal target) row {
		return row{name: "mirroring a backlog of 1 GB: " + name, format: format, ours: of[r.binary], reference: mirrorMakerName, theirs: of[mirrorMakerName], target: goal}
	}
	return []row{figure("throughput", "%.0f MB/s", speed, target{atLeast: 2}), figure("CPU per GB of target and copier", "%.2f s", cpu, target{atMost: 0.3})}, nil
}

// startTarget starts a cluster that has the source "old".
func (r *runner) startTarget(ctx context.Context, nodes int, source *server) (*server, error) {
	c, err := r.configure(r.options(nodes))
	if err != nil {
		return nil, err
	}
	return r.serveWith(ctx, c, func(ctx context.Context) error {
		return errors.Join(c.SetSource("old", map[string]any{"bootstrap": source.bootstrap}), c.Start(ctx))
	})
}

func (r *runner) copyBacklog(ctx context.Context, from topic, copier string) (o outcome, err error) {
	syscall.Sync() // or this turn would wait for what was written before it
	to, err := r.startTarget(ctx, 1, from.server)
	if err != nil {
		return o, err
	}
	defer to.stop()
	client, err := to.client()
	if err != nil {
		return o, err
	}
	defer client.Close()
	if copier == mirrorMakerName {
		jvm := &kafkaCluster{}
		defer jvm.stop()
		err = r.startMirrorMaker(jvm, from, to)
	} else {
		defer r.profile(ctx, to, "mirroring a backlog")()
		_, err = to.cluster.Mirror(ctx, "create", "old", "--topics", from.name)
	}
	if err != nil {
		return o, err
	}
	before, err := awaitCopied(ctx, client, from.name, mirrorWarmup)
	if err != nil {
		return o, err
	}
	o.cpu, err = to.cpuOf(func() error {
		began := time.Now()
		after, err := awaitCopied(ctx, client, from.name, mirrorWarmup+mirrorRecords)
		o.Records, o.Took = after-before, time.Since(began)
		return err
	})
	return o, err
}

// startMirrorMaker adds the process to those of the target.
func (r *runner) startMirrorMaker(jvm *kafkaCluster, from topic, to *server) error {
	file := filepath.Join(to.cluster.Dir, "mirror.properties")
	if err := os.WriteFile(file, fmt.Appendf(nil, mirrorMakerProperties, from.bootstrap[0], to.bootstrap[0], from.name), 0o644); err != nil {
		return err
	}
	// The heap and collector settings are those of connect-mirror-maker.sh.
	cmd := exec.Command("java", "-Xms256m", "-Xmx2g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
		"-Dorg.slf4j.simpleLogger.log.org.apache.kafka.connect.mirror.MirrorHerder=off", // it calls disabled checkpoints an error
		"-cp", r.mirrorMaker, "org.apache.kafka.connect.mirror.MirrorMaker", file)
	cmd.Stderr, cmd.SysProcAttr = r.log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	pid, err := jvm.start(cmd)
	to.pids = append(to.pids, pid)
	return err
}

// awaitCopied waits until a topic has at least a number of records, and returns how many it has.
func awaitCopied(ctx context.Context, client *kgo.Client, topic string, least int) (records int, _ error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := lab.Await(ctx, fmt.Sprint(least, " records to be copied"), func(ctx context.Context) (bool, string) {
		ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
		records = 0
		ends.Each(func(end kadm.ListedOffset) { records += int(max(end.Offset, 0)) })
		return records >= least && errors.Join(err, ends.Error()) == nil, fmt.Sprint(records, " records: ", err)
	})
	return records, err
}

// mirroredRecordCost is recordCost for the cluster that mirrors the topic.
func mirroredRecordCost(ctx context.Context, r *runner) ([]row, error) {
	few, err := r.measureMirrored(ctx, usualPartitions)
	if err != nil {
		return nil, err
	}
	many, err := r.measureMirrored(ctx, manyPartitions)
	if err != nil {
		return nil, err
	}
	return []row{{
		name: fmt.Sprintf("three nodes, mirroring 200 records/s on %d partitions: CPU per record", manyPartitions), format: "%.2f ms", ours: many,
		reference: fmt.Sprint("on ", usualPartitions), theirs: few, target: target{atMost: 1.5},
	}}, nil
}

func (r *runner) measureMirrored(ctx context.Context, partitions int) (costs samples, err error) {
	source, err := r.start(ctx, r.options(1))
	if err != nil {
		return nil, err
	}
	defer source.stop()
	t, err := source.newTopic(ctx, partitions)
	if err == nil {
		err = t.writeToEach(ctx)
	}
	if err != nil {
		return nil, err
	}
	a, err := t.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer a.close()
	to, err := r.startTarget(ctx, 3, source)
	if err != nil {
		return nil, err
	}
	defer to.stop()
	if _, err := to.cluster.Mirror(ctx, "create", "old", "--topics", t.name); err != nil {
		return nil, err
	}
	for range r.rounds {
		if err := to.awaitCaughtUp(ctx); err != nil {
			return nil, err
		}
		const records = 1000
		saveProfile := r.profile(ctx, to, fmt.Sprint("mirrored records on ", partitions))
		cpu, err := to.cpuOf(func() error {
			_, err := a.paced(ctx, 200, records)
			return errors.Join(err, to.awaitIdle(ctx))
		})
		saveProfile()
		if err != nil {
			return nil, err
		}
		costs = append(costs, 1000*cpu.Seconds()/records)
		fmt.Fprintf(r.log, "a mirrored record on %d partitions: %.2f ms of CPU\n", partitions, costs[len(costs)-1])
	}
	return costs, to.awaitCaughtUp(ctx)
}

func (s *server) awaitCaughtUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return errors.Join(s.cluster.AwaitMirror(ctx, "no lag", func(m mirrors.Status) bool { return m.State == mirrors.Following && m.Lag == 0 }), s.awaitIdle(ctx))
}

// writeToEach gives each partition a record. The first one costs a mirrored or tiered partition a metadata change.
func (t topic) writeToEach(ctx context.Context) error {
	client, err := t.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer client.Close()
	records := make([]*kgo.Record, t.partitions)
	for i := range records {
		records[i] = &kgo.Record{Topic: t.name, Partition: int32(i)}
	}
	return client.ProduceSync(ctx, records...).FirstErr()
}
