//go:build integration

package crash

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/executable"
)

var (
	points  = flag.Int("crash.points", 5, "how many times the power is cut")
	seed    = flag.Uint64("crash.seed", 1, "seed for the number of changes before each power cut")
	backend = flag.String("crash.backend", "solo", "the consensus backend")
)

// TestPowerCuts produces to a node, cuts its power after a random number of changes to its files, restarts it, and
// expects every acknowledged record exactly once and in order. Unless the backend is solo, the topic begins on the
// backend, and is moving between the mechanisms during every other cut.
//
//test:gate
//test:gate -crash.backend=etcd-raft
//test:gate -crash.backend=hashicorp-raft
//test:long -crash.backend=etcd-raft -crash.points=12
//test:long -crash.backend=hashicorp-raft -crash.points=12
//test:stress -crash.backend=${BACKEND} -crash.points=24 -crash.seed=${SEED}
func TestPowerCuts(t *testing.T) {
	w := newWorld(t, *backend)
	defer func() {
		if t.Failed() {
			t.Logf("the seed fixes the number of changes before each power cut, but not the node's actions or the lost pages; reproducing this may take many runs of: make crash BACKEND=%s POINTS=%d SEED=%d", *backend, *points, *seed)
		}
	}()
	moves := *backend != "solo"
	if moves {
		w.settle(t.Context(), *backend)
	}
	for cut := range *points {
		var to string
		if moves && cut%2 == 1 {
			to = route(*backend, cut/2)
		}
		w.produceUntilCut(t.Context(), cut, to)
		w.restart(t.Context(), cut)
		if moves {
			w.settle(t.Context(), to)
		}
		w.check(t.Context())
		if t.Failed() {
			t.Fatalf("after %d power cuts\n%s", cut+1, w.cluster.Logs(40))
		}
	}
	t.Logf("%d power cuts, %d pages lost, %d records acknowledged", *points, w.lost, w.ackedRecords())
}

const (
	topic      = "orders"
	partitions = 6
)

// world is a node on a lossy file system and what it has acknowledged.
type world struct {
	t       *testing.T
	plan    *rand.Rand // picks when the power is cut; reproducible from the seed
	rnd     *rand.Rand // for timing-dependent choices: the number of records, and which pages are lost
	fs      *lossyFS
	cluster *lab.Cluster
	node    *lab.Node
	made    [partitions]int           // records that were produced
	acked   [partitions]map[int]int64 // those acknowledged, and their offsets
	lost    int                       // number of pages lost
	copied  uint64                    // the last entry in the node's copy of the metadata, as of the last cut
	large   bool                      // some records are large enough to be written once
	burst   bool                      // the power is cut only while the pool is in use
}

func newWorld(t *testing.T, backend string) *world {
	t.Helper()
	return newWorldWith(t, backend, smallFiles())
}

func newWorldWith(t *testing.T, backend string, settings map[string]any) *world {
	t.Helper()
	dir := t.TempDir()
	w := &world{t: t, plan: rand.New(rand.NewPCG(*seed, 17)), rnd: rand.New(rand.NewPCG(*seed, 18))}
	for p := range w.acked {
		w.acked[p] = map[int]int64{}
	}
	var err error
	w.cluster, err = lab.New(lab.Options{Binary: binary, Dir: dir, Backend: backend, Nodes: 1, Kafka: settings, TopicLimits: frequentCheckpoints()})
	if err != nil {
		t.Fatal(err)
	}
	w.node = w.cluster.Node(1)
	w.fs = mount(t, filepath.Join(dir, "disk"), w.node.DataDir())
	t.Cleanup(func() {
		w.fs.cut()
		if err := errors.Join(w.kill(context.Background()), w.fs.server.Unmount()); err != nil {
			t.Error(err)
		}
	})
	w.start(t.Context())
	if err := w.cluster.CreateTopic(t.Context(), w.node, topic, partitions, 1, nil); err != nil {
		t.Fatal(err)
	}
	if err := w.node.AwaitTopic(t.Context(), topic, 1); err != nil {
		t.Fatal(err)
	}
	return w
}

// smallFiles returns settings with which segments and files of the commit log are created and reused constantly.
func smallFiles() map[string]any {
	return map[string]any{"log.segment.bytes": 1 << 20, "wal.segment.bytes": 1 << 20, "wal.size.bytes": 4 << 20}
}

// frequentCheckpoints returns limits with which a backend trims its log between most cuts.
func frequentCheckpoints() map[string]any {
	return map[string]any{"checkpoint_bytes": 1 << 20, "checkpoint_interval": "100ms"}
}

var binary string

func TestMain(m *testing.M) { executable.Main(&binary, m.Run) }

func (w *world) start(ctx context.Context) {
	w.t.Helper()
	if err := w.node.Start(); err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(ctx, 60*time.Second)
	defer cancel()
	if err := w.node.AwaitReady(ctx); err != nil {
		w.t.Fatalf("%v\n%s", err, w.cluster.Logs(40))
	}
}

// route returns the mechanism of a topic's nth move, counted from 0. A topic that begins on the backend takes all six
// routes between the mechanisms in turn.
func route(backend string, n int) string {
	other := "etcd-raft"
	if backend == other {
		other = "hashicorp-raft"
	}
	stops := []string{lab.ISR, backend, other, lab.ISR, other, backend}
	return stops[n%len(stops)]
}

// settle waits until the topic is on its mechanism. If one is given it is set first, because a cut may have lost the
// setting.
func (w *world) settle(ctx context.Context, mechanism string) {
	ctx, cancel := context.WithTimeout(ctx, lab.Slack*30*time.Second)
	defer cancel()
	var err error
	if mechanism != "" {
		err = w.cluster.Move(ctx, mechanism, topic)
	} else {
		err = w.cluster.AwaitSettled(ctx, topic)
	}
	if err != nil {
		w.t.Fatalf("%v\n%s", err, w.cluster.Logs(40))
	}
}

// produceUntilCut produces until the power is cut, and remembers what was acknowledged. Meanwhile it moves the topic to
// a mechanism, unless that is empty.
func (w *world) produceUntilCut(ctx context.Context, cut int, moveTo string) {
	buffered, codec, size := 200, kgo.SnappyCompression(), func(rnd *rand.Rand) int { return rnd.IntN(3000) }
	if w.large {
		buffered, codec, size = 10, kgo.NoCompression(), mixedSize
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(w.node.Client), kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordRetries(1), kgo.ProducerLinger(0),
		kgo.RecordDeliveryTimeout(5*time.Second), kgo.MaxBufferedRecords(buffered), kgo.ProducerBatchCompression(codec))
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	type ack struct {
		partition int32
		n         int
		offset    int64
	}
	acks := make(chan ack, 1<<20)
	changes := w.plan.IntN(400)
	if w.burst {
		defer w.cutInBurst(ctx, changes)()
	} else {
		w.fs.allow(changes)
	}
	// Produce blocks while the client's buffer is full, which may be permanent once the power is off.
	producing, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		defer stop()
		_ = lab.Await(producing, "the cut", func(context.Context) (bool, string) { return w.fs.isOff(), "" }) // a timeout is reported below
	}()
	var moving sync.WaitGroup
	defer moving.Wait()
	if moveTo != "" {
		moving.Go(func() { _ = w.cluster.SetReplication(producing, moveTo, topic) }) // the cut may come first
	}
	for !w.fs.isOff() && ctx.Err() == nil {
		p := int32(w.rnd.IntN(partitions))
		n := w.made[p]
		w.made[p]++
		value := fmt.Appendf(nil, "%d/%d/%0*d", cut, n, size(w.rnd), 0)
		client.Produce(producing, &kgo.Record{Topic: topic, Partition: p, Value: value}, func(r *kgo.Record, err error) {
			if err == nil {
				acks <- ack{r.Partition, n, r.Offset}
			}
		})
	}
	if ctx.Err() != nil {
		w.t.Errorf("nothing was written for 30 s\n%s", w.cluster.Logs(30))
	}
	if err := w.kill(ctx); err != nil {
		w.t.Fatal(err)
	}
	cancel()
	client.Close()
	close(acks)
	for a := range acks {
		w.acked[a.partition][a.n] = a.offset
	}
}

// kill kills the node's processes at once. A node that has lost its disk may be about to exit on its own.
func (w *world) kill(ctx context.Context) error {
	if err := w.node.End(); err != nil {
		return err
	}
	return lab.Await(ctx, "the plugin to end", func(context.Context) (bool, string) {
		pids, err := w.cluster.Plugins()
		return err == nil && len(pids) == 0, fmt.Sprint(pids, err)
	})
}

// restart restores the power, sometimes only briefly.
func (w *world) restart(ctx context.Context, cut int) {
	again := 0
	if w.plan.IntN(3) == 0 {
		again = 1
	}
	for ; again >= 0; again-- {
		lost, err := w.fs.lose(w.rnd)
		if err != nil {
			w.t.Fatal(err)
		}
		w.lost += lost
		if again == 0 {
			break
		}
		w.fs.allow(w.plan.IntN(60))
		if err := w.node.Start(); err != nil {
			w.t.Fatal(err)
		}
		waiting, cancel := context.WithTimeout(ctx, 20*time.Second)
		_ = lab.Await(waiting, "the power cut", func(ctx context.Context) (bool, string) {
			ready, _ := w.node.Ready(ctx)
			return ready || w.fs.isOff() || !w.node.Running(), ""
		})
		cancel()
		w.fs.cut()
		if err := w.kill(ctx); err != nil {
			w.t.Fatal(err)
		}
	}
	w.fs.allow(-1)
	w.checkCopy()
	w.start(ctx)
}

// check reads everything and compares.
func (w *world) check(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 60*time.Second)
	defer cancel()
	assigned := map[int32]kgo.Offset{}
	for p := range int32(partitions) {
		assigned[p] = kgo.NewOffset().AtStart()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(w.node.Client), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: assigned}))
	if err != nil {
		w.t.Fatal(err)
	}
	defer client.Close()
	ends, err := w.ends(ctx, client)
	if err != nil {
		w.t.Fatal(err)
	}
	var seen [partitions]map[int]int64
	var last [partitions]int
	left := 0
	for p := range seen {
		seen[p], last[p] = map[int]int64{}, -1
		if ends[int32(p)] > 0 {
			left++
		}
	}
	for left > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			w.t.Fatalf("consume: %v", err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			var cut, n int
			if _, err := fmt.Sscanf(string(r.Value), "%d/%d/", &cut, &n); err != nil {
				w.t.Errorf("partition %d offset %d: %q", r.Partition, r.Offset, r.Value)
			}
			if n <= last[r.Partition] {
				w.t.Errorf("partition %d offset %d: record %d after %d", r.Partition, r.Offset, n, last[r.Partition])
			}
			last[r.Partition] = n
			seen[r.Partition][n] = r.Offset
			if r.Offset == ends[r.Partition]-1 {
				left--
			}
		})
	}
	for p, acked := range w.acked {
		for n, offset := range acked {
			if got, ok := seen[p][n]; !ok || got != offset {
				w.t.Errorf("partition %d: record %d was acknowledged at offset %d, but is at %d (found: %v)", p, n, offset, got, ok)
			}
		}
	}
}

func (w *world) ackedRecords() (n int) {
	for _, acked := range w.acked {
		n += len(acked)
	}
	return n
}
