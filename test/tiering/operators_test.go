//go:build integration

package tiering

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/test/must"
)

// The tests in this file follow docs/operations/tiered-storage.md with the topic "t", which has one partition.

func (s site) create(settings ...string) {
	s.t.Helper()
	s.run("topic", "create", "t", "--partitions", "1", "-c", "remote.storage.enable=true", "-c", "retention.ms=-1")
	if len(settings) > 0 {
		s.alter("t", settings...)
	}
	must.NoError(s.t, s.AwaitSettled(step(s.t), "t"))
}

// produce writes records of 1000 bytes, 50 to a segment.
func (s site) produce(count int, transactional ...kgo.Opt) {
	s.t.Helper()
	w := s.client(append(transactional, kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ManualFlushing())...)
	if len(transactional) > 0 {
		must.NoError(s.t, w.BeginTransaction())
	}
	for range count / 50 {
		first := kgo.AbortingFirstErrPromise(w)
		for range 50 {
			w.Produce(step(s.t), kgo.StringRecord(strings.Repeat("v", 1000)), first.Promise())
		}
		must.NoError(s.t, errors.Join(w.Flush(step(s.t)), first.Err()))
	}
	if len(transactional) > 0 {
		must.NoError(s.t, w.EndTransaction(step(s.t), kgo.TryCommit))
	}
}

func (s site) wantRecords(want int) {
	s.t.Helper()
	if got := strings.Count(s.run("consume", "t", "-e", "--isolation", "committed"), "vv\n"); got != want {
		s.t.Fatalf("got %d records, want %d", got, want)
	}
}

// awaitTiers waits until the leader's local start and the remote end have reached some offsets.
func (s site) awaitTiers(localStart, remoteEnd int64) {
	s.t.Helper()
	client := s.client()
	await(s.t, fmt.Sprint("the offsets ", localStart, remoteEnd), func(ctx context.Context) (bool, any) {
		d, err := adminclient.DescribeTopic(ctx, client, "t")
		if err != nil || d.Tiers == nil || len(d.Tiers.Partitions) == 0 {
			return false, err
		}
		p := d.Tiers.Partitions[0]
		return p.LocalStart >= localStart && p.RemoteEnd >= remoteEnd, p
	})
}

// backUp returns a function that restores everything.
func (s site) backUp() (restore func()) {
	archive, backups := s.save(), map[string]string{}
	s.stop()
	for _, n := range s.Nodes() {
		backups[n.DataDir()] = s.t.TempDir()
		must.NoError(s.t, os.CopyFS(backups[n.DataDir()], os.DirFS(n.DataDir())))
	}
	s.started()
	return func() {
		s.stop()
		for data, backup := range backups {
			must.NoError(s.t, errors.Join(os.RemoveAll(data), os.CopyFS(data, os.DirFS(backup))))
		}
		s.restore(archive)
	}
}

// follow runs the command that cluster health advises.
func (s site) follow(pattern string) {
	s.t.Helper()
	s.run(strings.Fields(s.awaitHealth("quorate (" + pattern + ")")[1])...)
}

func (s store) loseNewest(t *testing.T) {
	must.NoError(t, s.Delete(step(t), slices.Max(slices.Collect(maps.Keys(s.chunks(t))))))
}

// onlyFullSegments keeps the active segment out of the store, and deleted records in it.
var onlyFullSegments = lab.Options{Nodes: 1, Kafka: map[string]any{"remote.log.upload.interval.ms": 3_600_000, "remote.log.delete.delay.ms": 3_600_000}}

//test:long
func TestRestoreUndoesADeletion(t *testing.T) {
	s := newSite(t, directory(t), onlyFullSegments).started()
	s.create()
	s.produce(1000)
	s.awaitTiers(800, 950)
	restore := s.backUp()
	s.run("topic", "trim", "t", "--before-offset", "end")
	s.produce(100)
	s.awaitTiers(0, 1050)
	restore()
	s.wantRecords(1000)
}

//test:long
func TestRestoreEndsNoTransactionHalfway(t *testing.T) {
	s := newSite(t, directory(t), onlyFullSegments).started()
	s.create()
	s.produce(100, kgo.TransactionalID("app"))
	restore := s.backUp()
	s.produce(50, kgo.TransactionalID("app"))
	s.produce(300, kgo.TransactionalID("app"))
	s.awaitTiers(0, 400)
	restore()
	s.produce(500, kgo.TransactionalID("app"))
	s.awaitTiers(0, 500)
	s.wantRecords(600)
}

// Only partition 0 uploads the transaction's marker. All partitions were empty in the backup.
//
//test:long
func TestRestoreReturnsNoPartOfALaterTransaction(t *testing.T) {
	opts := onlyFullSegments
	opts.Nodes = 3
	s := newSite(t, directory(t), opts).started()
	s.createTiered("t")
	restore := s.backUp()
	s.produce(300, kgo.TransactionalID("app"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	s.produce(300, kgo.TransactionalID("app"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	s.awaitTiers(0, 300)
	restore()
	s.produce(50, kgo.TransactionalID("app"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	await(t, "only the new records", func(ctx context.Context) (bool, any) {
		out, err := s.try(ctx, "consume", "t", "-e", "--isolation", "committed")
		got := strings.Count(out, "vv\n")
		return err == nil && got == 50, got
	})
}

//test:long
func TestNewestObjectIsLost(t *testing.T) {
	st := directory(t)
	s := newSite(t, st, onlyFullSegments).started()
	s.create()
	for _, count := range []int{950, 50} {
		s.produce(count)
		s.awaitTiers(750, 900)
	}
	s.awaitTiers(800, 950)

	t.Log("the bucket's backup is older than the disk's")
	restore := s.backUp()
	st.loseNewest(t)
	restore()
	s.alter("t", "local.retention.bytes=0")
	s.awaitTiers(950, 950)
	s.wantRecords(1000)

	t.Log("no disk has its records")
	s.produce(50)
	s.awaitTiers(1000, 1000)
	st.loseNewest(t)
	s.produce(50)
	s.awaitTiers(0, 1050)
	s.follow("cluster skip-damage t --partition 0 --offsets 950-999")
	s.wantRecords(1050)
	s.awaitHealth(`tiered-uploads +ok`)
}

//test:long
func TestEachNodeHasItsOwnStore(t *testing.T) {
	s := newSite(t, directory(t), lab.Options{Nodes: 3})
	useStore(t, s.Node(2), directory(t))
	useStore(t, s.Node(3), directory(t))
	s.started().create()
	s.awaitHealth("do not see the same objects")
	s.produce(1000)
	s.awaitTiers(800, 1000)
	s.killLeader("t", 0)
	s.wantRecords(1000)
}

// withShortReplica returns a cluster in which only node 1 has the 1000 records on its disk, and node 2 leads.
func withShortReplica(t *testing.T, st store, opts lab.Options) site {
	s := newSite(t, st, opts).started()
	must.NoError(t, s.CreateTopicOn(step(t), "t", 1, s.Node(1)))
	s.alter("t", "remote.storage.enable=true", "local.retention.bytes=-2")
	s.produce(1000, kgo.TransactionalID("app"))
	s.awaitTiers(0, 1001)
	s.assign(2, 1)
	await(t, "node 2 to lead", func(ctx context.Context) (bool, any) {
		_, _ = s.try(ctx, "topic", "elect", "t") // it may lead already
		n, err := s.Leader(ctx, s.Node(1), "t", 0)
		return n == s.Node(2), err
	})
	return s
}

func (s site) assign(replicas ...int32) {
	moved, err := kadm.NewClient(s.client()).AlterPartitionAssignments(step(s.t), kadm.AlterPartitionAssignmentsReq{"t": {0: replicas}})
	must.NoError(s.t, errors.Join(err, moved.Error()))
	must.NoError(s.t, s.AwaitPartitions(step(s.t), "the move", func(p lab.Partition) bool { return slices.Equal(p.Replicas, replicas) && len(p.ISR) == len(replicas) }, "t"))
	must.NoError(s.t, s.AwaitSettled(step(s.t), "t"))
}

var turnOff = []string{"topic", "alter", "t", "-c", "remote.storage.enable=false", "-c", "remote.log.delete.on.disable=true"}

//test:long
func TestShortReplicaCatchesUpBeforeTheObjectsGo(t *testing.T) {
	onBothKindsOfTopic(t, func(t *testing.T, opts lab.Options) {
		st := directory(t)
		s := withShortReplica(t, st, opts)
		st.loseNewest(t) // only the follower can upload it again
		s.run(turnOff...)
		await(t, "the copy", func(context.Context) (bool, any) { return onDisk(s.Node(2), "t", 0) == onDisk(s.Node(1), "t", 0), nil })
		st.awaitChunks(t, 0)
		s.wantRecords(1000)
		s.onAll(func(_ context.Context, n *lab.Node) error { return n.Kill() })
		s.started().assign(2)
		s.wantRecords(1000)
	})
}

//test:long
func TestTurningOffWithoutTheStore(t *testing.T) {
	st := directory(t)
	s := withShortReplica(t, st, lab.Options{Nodes: 3})
	s.produce(50)
	must.NoError(t, s.Node(1).Stop(step(t)))
	out, _ := s.try(step(t), turnOff...)
	wantMatch(t, out, "while broker 1, which has a replica of t-0, is down")
	must.NoError(t, lab.StartNodes(step(t), s.Node(1)))
	st.kill()
	s.run(turnOff...)
	s.follow(`topic trim t --partition 0 --before-offset \d+`)
	s.awaitHealth(`tiered-uploads +ok`)
	s.wantRecords(50)
}

// The copy starts while the original is stopped, so it looks like a move.
//
//test:long
func TestStagingCopyDeletesNothing(t *testing.T) {
	st := directory(t)
	original, staging := newSite(t, st, lab.Options{Nodes: 1}).started(), newSite(t, st, lab.Options{Nodes: 1})
	original.create()
	original.produce(1000)
	original.awaitTiers(800, 1000)
	original.stop()
	must.NoError(t, os.CopyFS(staging.Node(1).DataDir(), os.DirFS(original.Node(1).DataDir())))
	chunks := st.chunks(t)
	staging.started().produce(100)
	staging.awaitTiers(0, 1100)
	staging.wantRecords(1100)
	staging.run("topic", "delete", "t")
	st.awaitChunks(t, len(chunks))
	st.wantKept(t, chunks)

	original.started().produce(1000)
	original.awaitTiers(1800, 2000)
	staging.churn(st, "other")
	original.wantRecords(2000)

	t.Log("once the original is gone, the advice frees the store")
	original.stop()
	staging.follow(`broker config set remote.log.delete.inherited=\w+`)
	st.awaitChunks(t, 0)
}

//test:long
func TestOldNodesKeepTheObjectsOfAStoppedSuccessor(t *testing.T) {
	st := directory(t)
	old, moved := newSite(t, st, lab.Options{Nodes: 1}).started(), newSite(t, st, lab.Options{Nodes: 1})
	old.create()
	old.produce(1000)
	old.awaitTiers(800, 1000)
	old.stop()
	must.NoError(t, os.CopyFS(moved.Node(1).DataDir(), os.DirFS(old.Node(1).DataDir())))
	moved.started().churn(st, "other")
	moved.stop()

	old.started().run("topic", "delete", "t")
	old.awaitHealth("remote.log.delete.inherited")
	moved.started().wantRecords(1000)
	moved.stop()
	old.follow(`broker config set remote.log.delete.inherited=\w+`)
	st.awaitChunks(t, 0)
}

//test:long
func TestReadersLearnThatTheStoreIsAway(t *testing.T) {
	st := directory(t)
	s := newSite(t, st, onlyFullSegments).started()
	s.create()
	s.produce(500)
	s.awaitTiers(300, 450)
	st.kill()
	out, _ := s.try(step(t), "consume", "t", "-e", "--timeout", "3s")
	wantMatch(t, out, "cannot read offset 0 from the object store: .*mount the directory")
	wantMatch(t, s.page(s.Node(1), "/topics/t/records/0/0"), "cannot read offset 0 from the object store")
}
