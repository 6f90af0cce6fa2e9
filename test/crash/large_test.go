//go:build integration

package crash

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/core/storage/wal/ring"
	"github.com/quorate/quorate/core/storage/wal/waltest"
	"github.com/quorate/quorate/test/must"
)

// largeValue is a size at which a record is written once. Three of them fill a segment.
const largeValue = 270_000

// mixedSize returns the size of a value, which is large one time in five.
func mixedSize(rnd *rand.Rand) int {
	if rnd.IntN(5) == 0 {
		return largeValue + rnd.IntN(3*page)
	}
	return rnd.IntN(3000)
}

// TestLargeAppendsLosePower is TestPowerCuts with appends that are written once, on a disk that tears blocks. At the end,
// the sync of such an append fails.
//
//test:long -crash.points=10
//test:stress -crash.points=24 -crash.seed=${SEED}
func TestLargeAppendsLosePower(t *testing.T) {
	w := newWorld(t, "solo")
	w.large, w.fs.tears = true, true
	for cut := range *points {
		w.produceUntilCut(t.Context(), cut, "")
		w.restart(t.Context(), cut)
		wantNoDamage(t, w.node)
		w.check(t.Context())
	}
	w.fs.wantRanges(t)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	w.fs.failNext(opSync, logfile.LogSuffix)
	client, result := producer(t, w.cluster, kgo.RecordPartitioner(kgo.ManualPartitioner())), make(chan error, 1)
	value := fmt.Appendf(nil, "0/%d/%0*d", w.made[0], largeValue, 0)
	w.made[0]++ // the record may survive
	client.Produce(ctx, &kgo.Record{Topic: topic, Value: value}, func(_ *kgo.Record, err error) { result <- err })
	code, err := w.node.AwaitEnd(ctx)
	must.NoError(t, err)
	client.Close()
	if err := <-result; err == nil || code != consensus.ExitStorage {
		t.Fatalf("after a failed sync the producer got %v, and the node ended with exit code %d; want an error and %d", err, code, consensus.ExitStorage)
	}
	must.NoError(t, w.kill(ctx))
	w.start(ctx)
	w.produceUntilCut(t.Context(), *points, "")
	w.restart(t.Context(), *points)
	wantNoDamage(t, w.node)
	w.check(t.Context())
}

// TestLargeAppendsOnReplicas cuts the power of one to three replicas under large and small appends. Before every other
// cut, a former leader has to truncate records that it has synced in place.
//
//test:long -crash.backend=etcd-raft -crash.points=6
//test:stress -crash.backend=${BACKEND} -crash.points=12 -crash.seed=${SEED}
func TestLargeAppendsOnReplicas(t *testing.T) {
	if *backend == "solo" {
		t.Skip("three nodes need -crash.backend etcd-raft or hashicorp-raft")
	}
	r := newRack(t)
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*time.Duration(*points+4)*15*time.Second)
	defer cancel()
	c := r.cluster
	for _, d := range r.disks {
		d.tears = true
	}
	r.changes = 150
	r.must(c.Start(ctx))
	r.must(c.CreateTopic(ctx, c.Node(1), topic, 1, 3, nil))
	var acked []*kgo.Record
	for cut := range *points {
		r.awaitInSync(ctx)
		if cut%2 == 1 {
			r.diverge(ctx)
		}
		stop := r.produceMixed(ctx, cut)
		r.cutPower(ctx, r.plan.Perm(3)[:3-cut%3])
		acked = append(acked, stop()...)
		wantNoDamage(t, c.Nodes()...)
	}
	r.awaitInSync(ctx)
	r.must(c.AwaitSameLogs(ctx, topic))
	r.must(lab.Await(ctx, "the acknowledged records", func(ctx context.Context) (bool, string) {
		got, err := lab.ReadPartition(ctx, c.Bootstrap(), topic, 0)
		for _, want := range acked {
			if want.Offset >= int64(len(got)) || !bytes.Equal(got[want.Offset].Value, want.Value) {
				return false, fmt.Sprintf("offset %d of %d is missing or differs: %v", want.Offset, len(got), err)
			}
		}
		return true, ""
	}))
	truncations := 0
	for i, n := range c.Nodes() {
		r.disks[i].wantRanges(t)
		log, err := n.Log()
		r.must(err)
		truncations += strings.Count(log, "truncated log")
	}
	if truncations == 0 && *points > 1 {
		t.Error("no replica has truncated its log")
	}
	t.Logf("%d power cuts, %d truncations, %d records acknowledged", *points, truncations, len(acked))
}

func (r *rack) awaitInSync(ctx context.Context) {
	r.t.Helper()
	r.must(r.cluster.AwaitPartitions(ctx, "in sync", func(p lab.Partition) bool { return len(p.ISR) == 3 }, topic))
}

// produceMixed produces up to 200 records, one at a time. stop returns those that were acknowledged.
func (r *rack) produceMixed(ctx context.Context, cut int) (stop func() []*kgo.Record) {
	client, rnd := producer(r.t, r.cluster, kgo.ProducerLinger(0)), rand.New(rand.NewPCG(*seed, uint64(cut)))
	var acked []*kgo.Record
	produce := func(size int) error {
		record := &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "%d/%d/%0*d", cut, len(acked), size, 0)}
		err := client.ProduceSync(ctx, record).FirstErr()
		if err == nil {
			acked = append(acked, record)
		}
		return err
	}
	r.must(produce(largeValue))
	var producing sync.WaitGroup
	producing.Go(func() {
		for range 200 {
			if err := produce(mixedSize(rnd)); err != nil {
				return
			}
		}
	})
	return func() []*kgo.Record {
		client.Close()
		producing.Wait()
		return acked
	}
}

// diverge lets the leader take large records that its followers never get, and replaces it.
func (r *rack) diverge(ctx context.Context) {
	client := producer(r.t, r.cluster, leaderAck...)
	r.must(client.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr())
	leader, err := r.cluster.Leader(ctx, r.cluster.Node(1), topic, 0)
	r.must(err)
	for _, n := range leader.Others() {
		r.must(n.Pause())
	}
	producing, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	for range 4 { // the first still answers the followers' waiting fetches
		_ = client.ProduceSync(producing, &kgo.Record{Topic: topic, Value: make([]byte, largeValue)}) // the leader may have stepped down
	}
	client.Close()
	r.must(leader.End())
	for _, n := range leader.Others() {
		r.must(n.Resume())
	}
	r.must(producer(r.t, r.cluster).ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr())
	r.must(lab.StartNodes(ctx, leader))
	r.awaitInSync(ctx)
}

// wantNoDamage fails on a loss that a repair from other replicas would hide.
func wantNoDamage(t *testing.T, nodes ...*lab.Node) {
	t.Helper()
	for _, n := range nodes {
		log, err := n.Log()
		must.NoError(t, err)
		for line := range strings.Lines(log) {
			if strings.Contains(line, "records are damaged") || strings.Contains(line, "log is damaged") {
				t.Fatalf("a power cut has damaged node %d: %s", n.ID, line)
			}
		}
	}
}

// tear destroys the blocks of the topic's segments that had unsynced writes. mu is held.
func (l *lossyFS) tear() error {
	dir := filepath.Join(l.dir, "wal")
	_, err := ring.Inspect(disk.OS{}, dir, func(ring.Inspection) {}, func(f ring.Inspected) error {
		if f.Type == ring.InPlace {
			l.ranges++
		}
		return nil
	})
	if err != nil {
		return err
	}
	torn, err := waltest.Tear(disk.OS{}, dir, func(o wal.Owner, base int64) (path string, blocks []int64) {
		path = logfile.Name(filepath.Join(l.dir, fmt.Sprint(topic, "-", o.Partition)), base, logfile.LogSuffix)
		if info, err := os.Stat(path); err == nil {
			if u := l.files[info.Sys().(*syscall.Stat_t).Ino]; u != nil {
				blocks = slices.Sorted(maps.Keys(u.pages))
			}
		}
		return path, blocks
	})
	l.torn += torn
	return err
}

func (l *lossyFS) wantRanges(t *testing.T) {
	t.Helper()
	if l.ranges == 0 {
		t.Error("no append was written once")
	}
	t.Logf("the cuts found %d frames of appends that were written once, and tore %d committed bytes", l.ranges, l.torn)
}
