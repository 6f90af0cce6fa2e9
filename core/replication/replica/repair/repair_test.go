package repair

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

const (
	batches    = 8
	valueBytes = 600 << 10 // two make a step of a scrub
)

// node is a broker with one replica. Node 0 leads.
type node struct {
	*Service
	t    *testing.T
	id   int32
	all  []*node
	fs   *disktest.FS
	log  *log.Log
	pace Pace
	stop func()

	beforeCall func()

	down, compacted   atomic.Bool
	behind            atomic.Bool // out of sync, as far as the node itself knows
	unreadable        atomic.Bool // the log's first bytes
	committed         atomic.Int64
	successor, asides atomic.Int32
}

func emptyNodes(t *testing.T, pace Pace) []*node {
	all := make([]*node, 3)
	for i := range all {
		n := &node{t: t, id: int32(i), all: all, fs: disktest.New(), pace: pace}
		all[i] = n
		n.committed.Store(batches)
		n.start()
		t.Cleanup(func() { n.stop() })
	}
	return all
}

func newNodes(t *testing.T, pace Pace) []*node {
	all := emptyNodes(t, pace)
	for _, n := range all {
		for range batches {
			b := record.NewBuilder()
			b.Add(1, nil, make([]byte, valueBytes))
			_, err := n.log.AppendAsLeader(0, b.Bytes(), log.AppendOptions{})
			must.NoError(t, err)
		}
	}
	return all
}

func (n *node) start() {
	logger := slog.New(slog.DiscardHandler)
	n.Service = New(Config{BrokerID: n.id, FS: n.fs, DataDir: "/data", Aside: quarantine.New(n.fs, "/data", logger)}, n, logger, nil)
	var err error
	n.log, err = log.Open("/data/t-0", log.DefaultConfig(), logger, log.WithFS(flakyDisk{n.fs, &n.unreadable}), log.WithWatcher(n), log.WithTolerance(log.Tolerance{}))
	must.NoError(n.t, err)
	ctx, cancel := context.WithCancel(n.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { n.Run(ctx) })
	n.stop = func() {
		cancel()
		wg.Wait()
		must.NoError(n.t, n.log.Close())
	}
}

func (*node) IDs() iter.Seq[ID]                { return slices.Values([]ID{{}}) }
func (*node) Assigned(ID) bool                 { return true }
func (n *node) Pace() Pace                     { return n.pace }
func (*node) InSync(ID) ([]int32, bool)        { return nil, false }
func (*node) MayStore() bool                   { return true }
func (n *node) LogDamaged()                    { n.Repairer.Notice(ID{}) }
func (*node) Rewritten()                       {}
func (n *node) Failed(doing string, err error) { n.t.Error(doing, err) }

func (n *node) SetAside(_, _ string) error {
	n.asides.Add(1)
	return nil
}

func (n *node) LinkAside(file, reason string) error {
	_, err := quarantine.New(n.fs, "/data", slog.New(slog.DiscardHandler)).LinkFile(quarantine.Origin{Topic: "t"}, reason, file)
	return err
}

func (n *node) Resign(_ context.Context, _, successor int32) error {
	n.successor.Store(successor)
	return nil
}

func (n *node) Replica(ID) (Replica, bool) {
	ids := []int32{0, 1, 2}
	inSync := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return id == n.id && n.behind.Load() })
	return Replica{Topic: "t", Log: n.log, Owner: n, Committed: n.committed.Load(), Brokers: ids, InSync: inSync, Leads: n.id == 0, Compacted: n.compacted.Load()}, true
}

func (n *node) Call(ctx context.Context, broker int32, _, _ string, args, result any) (bulk []byte, err error) {
	if n.beforeCall != nil {
		n.beforeCall()
	}
	if n.all[broker].down.Load() {
		return nil, errors.New("connection refused")
	}
	*result.(*PieceResponse), bulk, err = n.all[broker].Repairer.Serve(ctx, args.(PieceRequest))
	return bulk, err
}

func (n *node) rot(offset int64) {
	f, err := n.fs.OpenFile(logfile.Name("/data/t-0", 0, logfile.LogSuffix), os.O_RDWR)
	must.NoError(n.t, err)
	_, err = f.WriteAt([]byte{1}, offset*valueBytes+valueBytes/2)
	must.NoError(n.t, errors.Join(err, f.Close()))
}

func (n *node) stumble(offset int64) {
	if _, err := n.log.Read(offset, offset+1, 1, true); !errors.Is(err, log.ErrDamaged) {
		n.t.Fatalf("read of offset %d: %v", offset, err)
	}
}

// wantAfter compares the damage, as "first-last state", once some time has passed.
func (n *node) wantAfter(d time.Duration, want ...string) {
	n.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	var got []string
	for _, d := range n.Repairer.List("") {
		got = append(got, fmt.Sprintf("%d-%d %s", d.First, d.Last, d.State))
	}
	if !slices.Equal(got, want) {
		n.t.Fatalf("node %d has the damage %q, want %q", n.id, got, want)
	}
}

func TestOverlappingDamageHeals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newNodes(t, Pace{})
		for i, n := range nodes {
			n.rot(int64(i))
			n.rot(int64(i+1) % 3)
		}
		nodes[0].stumble(0)
		nodes[0].wantAfter(time.Minute)
	})
}

// A damaged leader hands over, and then cuts its uncommitted records while the repair runs.
func TestAnInterruptedRepairIsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, calm := newNodes(t, Pace{})[1], time.Now().Add(time.Minute)
		n.beforeCall = func() {
			if time.Now().Before(calm) {
				b := record.NewBuilder()
				b.Add(1, nil, nil)
				_, err := n.log.AppendAsLeader(0, b.Bytes(), log.AppendOptions{})
				if err = errors.Join(err, n.log.Truncate(batches)); err != nil {
					t.Error(err)
				}
			}
		}
		n.rot(2)
		n.stumble(2)
		n.wantAfter(0, "2-2 repairing")
		n.wantAfter(maxPause, "2-2 waiting")
		n.wantAfter(time.Minute + maxPause)
	})
}

func TestSkippingNeedsEveryReplicaAndTheWholeRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newNodes(t, Pace{})
		for _, n := range nodes {
			n.rot(2)
			n.rot(3)
		}
		leader, both := nodes[0], adminrpc.PartitionRange{Topic: "t", First: 2, Last: 3}
		nodes[2].down.Store(true)
		leader.stumble(2)
		leader.Repairer.Skip(both)
		leader.wantAfter(time.Second, "2-3 waiting")
		nodes[2].down.Store(false)
		leader.wantAfter(maxPause, "2-3 no-copy")
		leader.Repairer.Skip(adminrpc.PartitionRange{Topic: "t", First: 2, Last: 2})
		leader.wantAfter(time.Second, "2-3 no-copy")
		leader.Repairer.Skip(both)
		leader.wantAfter(time.Second)
		if leader.successor.Load() != 0 || leader.asides.Load() != 1 {
			t.Errorf("resigned to %d and set %d files aside, want no resignation and one file", leader.successor.Load(), leader.asides.Load())
		}
	})
}

func TestOnlyCommittedRecordsAreCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newNodes(t, Pace{})
		for _, n := range nodes {
			n.committed.Store(5)
		}
		nodes[0].rot(5)
		nodes[1].rot(5)
		nodes[0].stumble(5)
		nodes[0].wantAfter(time.Second, "5-5 waiting")
		if got := nodes[0].successor.Load(); got != 2 {
			t.Errorf("resigned to %d, want the intact replica 2", got)
		}
		nodes[2].committed.Store(6)
		nodes[0].wantAfter(maxPause)
	})
}

func TestScrubberKeepsItsPaceAndPlaceAcrossRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newNodes(t, Pace{Interval: time.Hour, BytesPerSecond: valueBytes / 10})
		n := nodes[0]
		nodes[1].down.Store(true)
		nodes[2].down.Store(true)
		n.rot(6)
		n.wantAfter(time.Hour + 30*time.Second) // it has read four batches
		n.stop()
		n.start()
		n.wantAfter(30*time.Second, "6-6 waiting")
		n.stop()
		n.start()
		n.wantAfter(time.Second, "6-6 waiting")
	})
}

func TestOrderForSomePartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		orders := newNodes(t, Pace{})[0].Orders
		own := orders.replicasOf(adminrpc.ScrubOrder{})[0]
		for partition, want := range map[int32]int{own.ID.Partition: 1, own.ID.Partition + 1: 0} {
			if s, err := orders.Start(adminrpc.ScrubOrder{Partitions: map[string][]int32{own.Topic: {partition}}}); err != nil || s.Replicas != want {
				t.Errorf("partition %d: got %+v, %v, want %d replicas", partition, s, err, want)
			}
		}
	})
}

func TestUnattendedOrdersEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		orders := newNodes(t, Pace{})[0].Orders
		for i := range maxRunning + 1 {
			if _, err := orders.Start(adminrpc.ScrubOrder{BytesPerSecond: 1}); (err == nil) != (i < maxRunning) {
				t.Fatalf("order %d: %v", i, err)
			}
		}
		time.Sleep(5 * orderLease)
		if s, err := orders.Describe(orders.lastID); err != nil || !s.Done || s.Error != errUnattended.Error() {
			t.Errorf("got %+v, %v", s, err)
		}
	})
}

func TestALeaderHandsOverDespiteUnrelatedDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newNodes(t, Pace{})
		for _, n := range nodes {
			n.rot(6)
		}
		nodes[0].stumble(6)
		nodes[0].wantAfter(time.Minute, "6-6 no-copy")
		nodes[0].rot(2)
		nodes[1].rot(2)
		nodes[0].stumble(2)
		nodes[0].wantAfter(time.Minute, "6-6 no-copy")
		if got := nodes[0].successor.Load(); got != 2 {
			t.Errorf("resigned to %d, want 2, which has the records", got)
		}
	})
}
