//go:build integration

package tiering

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/test/must"
)

func onBothKindsOfTopic(t *testing.T, test func(t *testing.T, opts lab.Options)) {
	t.Run("isr", func(t *testing.T) { test(t, lab.Options{Nodes: 3}) })
	for _, backend := range []string{"etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) { test(t, lab.Options{Nodes: 3, Backend: backend, Replication: backend}) })
	}
}

//test:long
//test:heavy
func TestClientsReadHistoryUnderFaults(t *testing.T) {
	t.Run("directory", func(t *testing.T) {
		onBothKindsOfTopic(t, func(t *testing.T, opts lab.Options) { readUnderFaults(t, directory(t), opts) })
	})
	t.Run("seaweedfs", func(t *testing.T) {
		onBothKindsOfTopic(t, func(t *testing.T, opts lab.Options) { readUnderFaults(t, seaweedFS(t), opts) })
	})
}

func readUnderFaults(t *testing.T, st store, opts lab.Options) {
	s := newSite(t, st, opts).started()
	s.createTiered("orders")
	l := s.ledger("orders")
	l.write(8)
	restart := s.killLeader("orders", 0)
	l.write(8) // more than the survivors keep
	restart()
	l.write(4)
	st.kill()
	l.write(8)
	st.revive()
	if size := s.awaitTiered("orders")[0].RemoteBytes; size < 20*localRetention {
		t.Fatalf("the store has only %d bytes of a partition", size)
	}

	readers := l.allClients()
	readTo := func(percent int) (wait func() error) {
		g, ctx := errgroup.WithContext(step(t))
		for _, r := range readers {
			g.Go(func() error { return r.readTo(ctx, percent) })
		}
		return g.Wait
	}
	must.NoError(t, readTo(10)())

	t.Log("a new leader has nothing cached, and no store")
	st.kill()
	restart = s.killLeader("orders", 0)
	const failedReads = `quorate_object_store_errors_total{operation="read"}`
	before, wait := s.metric(failedReads), readTo(60)
	await(t, "reads to fail", func(context.Context) (bool, any) { return s.metric(failedReads) >= before+4, nil })
	st.revive()
	must.NoError(t, wait())
	restart()

	wait = readTo(100)
	restart = s.killLeader("orders", 1)
	must.NoError(t, wait())
	restart()
	l.verify()
}

//test:long
func TestMovedReplicaCopiesOnlyTheTail(t *testing.T) {
	onBothKindsOfTopic(t, func(t *testing.T, opts lab.Options) {
		s := newSite(t, directory(t), opts).started()
		must.NoError(t, s.CreateTopicOn(step(t), "orders", partitions, s.Node(1)))
		// No replica deletes anything, so the disk of the new one shows what it has copied.
		s.alter("orders", "remote.storage.enable=true", "local.retention.bytes=-2", "min.insync.replicas=1")
		must.NoError(t, s.AwaitSettled(step(t), "orders"))
		l := s.ledger("orders")
		l.write(10)
		var move kadm.AlterPartitionAssignmentsReq
		for p := range int32(partitions) {
			await(t, "the upload", func(context.Context) (bool, any) { return l.listOffset(p, -6) == l.listOffset(p, -1), p })
			move.Assign("orders", p, []int32{2})
		}
		must.NoError(t, l.writers[0].BeginTransaction()) // it stays open during the move
		l.produce(l.writers[0], 10, false)

		moved, err := kadm.NewClient(s.client()).AlterPartitionAssignments(step(t), move)
		must.NoError(t, errors.Join(err, moved.Error()))
		must.NoError(t, s.AwaitPartitions(step(t), "the move", func(p lab.Partition) bool { return slices.Equal(p.Replicas, []int32{2}) }, "orders"))
		must.NoError(t, s.AwaitSettled(step(t), "orders"))
		if size := onDisk(s.Node(2), "orders", 0); size == 0 || size > segmentBytes {
			t.Errorf("the new replica has copied %d bytes", size)
		}
		must.NoError(t, l.writers[0].EndTransaction(step(t), kgo.TryAbort))
		l.write(2)
		l.verify()
	})
}

//test:long
func TestShareGroupsReadHistory(t *testing.T) {
	s := newSite(t, directory(t), lab.Options{Nodes: 1}).started()
	s.createTiered("orders")
	l := s.ledger("orders")
	l.write(12)
	s.awaitTiered("orders")
	for _, level := range []string{"read_committed", "read_uncommitted"} {
		set, err := (&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: level,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}, {Name: "share.isolation.level", Value: &level}},
		}}}).RequestWith(step(t), s.client())
		must.NoError(t, err)
		must.NoError(t, kerr.ErrorForCode(set.Resources[0].ErrorCode))
		must.NoError(t, l.polling(fmt.Sprint("a share group with ", level), level == "read_committed", kgo.ShareGroup(level)).readTo(step(t), 100))
	}
}

// An operator follows the manual: one object comes back from a backup, and another is given up.
//
//test:long
func TestDamagedAndMissingObjects(t *testing.T) {
	st := directory(t)
	s := newSite(t, st, lab.Options{Nodes: 1}).started()
	s.createTiered("orders")
	l := s.ledger("orders")
	l.write(4)
	s.awaitTiered("orders")
	sizes := st.chunks(t)
	l.write(4)
	s.awaitTiered("orders")
	name := slices.Min(slices.Collect(maps.Keys(sizes))) // the oldest of partition 0
	good := make([]byte, sizes[name])
	must.NoError(t, st.ReadAt(step(t), name, good, 0))
	bad := slices.Clone(good)
	bad[500] ^= 1
	must.NoError(t, st.Put(step(t), name, bytes.NewReader(bad)))

	var reading errgroup.Group
	r, ctx := l.franz(false), step(t)
	reading.Go(func() error { return r.readTo(ctx, 100) })
	s.awaitHealth(name + ".*damaged")
	must.NoError(t, st.Delete(step(t), name))
	s.awaitHealth(name + ".*no such object")
	must.NoError(t, st.Put(step(t), name, bytes.NewReader(good)))
	must.NoError(t, reading.Wait())

	t.Log("every object of a partition is lost, including the newest")
	s.stop()
	var end int64
	for other := range st.chunks(t) {
		if parsed, _ := remotelog.ParseName(path.Base(other)); path.Dir(other) == path.Dir(name) {
			must.NoError(t, st.Delete(step(t), other))
			end = max(end, parsed.End)
		}
	}
	s.started()
	l.write(4)
	s.awaitHealth("orders-0.*no such object")
	l.deleteBefore(0, end)
	s.awaitTiered("orders")
	l.verify()
}
