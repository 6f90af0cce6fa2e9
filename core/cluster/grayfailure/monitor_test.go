package grayfailure

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/slow"
)

// A fault returns how long a call of that size is delayed, and its error.
type fault func(from, to int32, bytes int) (time.Duration, error)

// trio is three monitors on a network that the test controls.
type trio struct {
	monitors map[int32]*Monitor
	calls    map[int32]interbroker.Calls
	fault    atomic.Pointer[fault]
	bytes    atomic.Int64
	syncTime atomic.Int64 // of every disk
	probes   atomic.Int64
}

func (c *trio) probe() error {
	c.probes.Add(1)
	time.Sleep(time.Duration(c.syncTime.Load()))
	return nil
}

type caller struct {
	*trio
	from int32
}

func (c caller) Call(ctx context.Context, to int32, _, name string, args, result any) ([]byte, error) {
	req, err := interbroker.SealCall(name, args)
	if err != nil {
		return nil, err
	}
	c.bytes.Add(int64(len(req.RequestData)))
	if f := c.fault.Load(); f != nil {
		delay, err := (*f)(c.from, to, len(req.RequestData))
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return nil, interbroker.ErrUncertain
		}
		if err != nil {
			return nil, err
		}
	}
	return interbroker.OpenCall(c.calls[to].Answer(ctx, req), result)
}

func imageAt(t *testing.T, index uint64) *metadata.Image {
	d := metadata.NewDelta(metadata.Empty())
	for id := int32(1); id <= 3; id++ {
		if err := d.ReplayAll([]metadata.Record{metadata.RegisterBrokerRecord{ID: id, Epoch: d.NextBrokerEpoch()}}); err != nil {
			t.Fatal(err)
		}
	}
	return d.Image(index, 1, consensus.Gate{})
}

// inTrio runs f once the monitors have settled. Broker 1 is the controller.
func inTrio(t *testing.T, f func(*testing.T, *trio)) {
	synctest.Test(t, func(t *testing.T) {
		c, img := &trio{monitors: map[int32]*Monitor{}, calls: map[int32]interbroker.Calls{}}, imageAt(t, 1)
		for id := int32(1); id <= 3; id++ {
			cfg := DefaultConfig()
			cfg.BrokerID = id
			m := New(cfg, Node{
				Peers: caller{c, id}, Address: func(id int32) string { return fmt.Sprint("h", id) }, Image: func() *metadata.Image { return img },
				Voters: func() []int32 { return ids(1, 2, 3) }, Controller: func() (int32, bool) { return 1, true }, Probe: c.probe,
				Answered: func() time.Time { return time.Time{} }, Work: func() uint64 { return 0 }, SidelinedAt: func() uint64 { return 0 },
			}, slog.New(slog.DiscardHandler))
			m.AfterImage(nil, img)
			c.monitors[id], c.calls[id] = m, interbroker.Calls{}
			interbroker.Handle(c.calls[id], ExchangeCall, m.Answer)
		}
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		for _, m := range c.monitors {
			running.Go(func() { m.Run(t.Context()) })
		}
		time.Sleep(10 * time.Second)
		f(t, c)
	})
}

// expect lets d pass, and then checks the findings of some brokers.
func (c *trio) expect(t *testing.T, d time.Duration, want string, judges ...int32) {
	t.Helper()
	time.Sleep(d)
	for _, id := range judges {
		if got := summary(c.monitors[id].Status().Findings); got != want {
			t.Fatalf("broker %d finds %q, want %q; its status is %+v", id, got, want, c.monitors[id].Status())
		}
	}
}

//test:omit race:gate
func TestMonitorsFindTheIllBroker(t *testing.T) {
	slow.Test(t)
	when := func(delay time.Duration, err error, hit func(from, to int32, bytes int) bool) fault {
		return func(from, to int32, bytes int) (time.Duration, error) {
			if hit(from, to, bytes) {
				return delay, err
			}
			return 0, nil
		}
	}
	inbound := func(_, to int32, _ int) bool { return to == 2 }
	either := func(from, to int32, _ int) bool { return from == 2 || to == 2 }
	var calls [4][4]atomic.Int32
	mostly := func(from, to int32, _ int) bool { return either(from, to, 0) && calls[from][to].Add(1)%5 > 0 }
	for _, c := range []struct {
		name   string
		fault  fault
		within time.Duration
		want   string
		judges []int32
		lost   bool
	}{
		{"a blocked port", when(time.Second, interbroker.ErrUnreachable, inbound), 3 * time.Second, "2 unreachable", ids(1, 2, 3), false},
		{"cut off", when(time.Hour, nil, either), 3 * time.Second, "2 unreachable", ids(1, 3), true},
		{"jumbo frames are lost while idle", when(time.Hour, nil, func(from, to int32, bytes int) bool { return either(from, to, 0) && bytes > 9000 }), 8 * time.Second, "2 unreachable", ids(1, 3), true},
		{"lost packets", when(400*time.Millisecond, nil, mostly), 3 * time.Second, "2 lossy", ids(1, 2, 3), false},
		{"a longer route", when(400*time.Millisecond, nil, either), 65 * time.Second, "", ids(1, 2, 3), false},
		{"one link", when(time.Hour, nil, func(from, to int32, _ int) bool { return from+to == 5 }), 5 * time.Second, "3 link", ids(1, 2, 3), false},
		{"every link is slow", when(400*time.Millisecond, nil, func(_, _ int32, _ int) bool { return true }), time.Minute, "", ids(1, 2, 3), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			inTrio(t, func(t *testing.T, cluster *trio) {
				cluster.fault.Store(&c.fault)
				cluster.expect(t, c.within, c.want, c.judges...)
				cluster.expect(t, time.Minute, c.want, c.judges...)
				if why, _ := cluster.monitors[2].Lost(); (why != "") != c.lost {
					t.Errorf("got lost %q, want %v", why, c.lost)
				}
				cluster.fault.Store(nil)
				cluster.expect(t, 4*time.Second, "", 1, 2, 3)
				for id, m := range cluster.monitors {
					if err := m.Check(t.Context()); err != nil || len(m.Verdict().Well) != 3 {
						t.Errorf("after the fault, broker %d has %v and finds %v well", id, err, m.Verdict().Well)
					}
				}
			})
		})
	}
}

// A fifth of the packets lost in each direction delays about one exchange in three.
func TestMonitorsNoticeEveryThirdExchange(t *testing.T) {
	inTrio(t, func(t *testing.T, c *trio) {
		var calls [4][4]atomic.Int32
		c.fault.Store(new(fault(func(from, to int32, _ int) (time.Duration, error) {
			if (from == 2 || to == 2) && calls[from][to].Add(1)%3 == 0 {
				return 200 * time.Millisecond, nil
			}
			return 0, nil
		})))
		c.expect(t, 4*time.Second, "2 lossy", 1, 2, 3)
		if c.monitors[2].Check(t.Context()) == nil {
			t.Error("the broker that loses packets is ready")
		}
	})
}

func TestMonitorsFindAStalledJob(t *testing.T) {
	inTrio(t, func(t *testing.T, c *trio) {
		var step Step
		stop := c.monitors[2].Watch("test", step.Age)
		step.Begin()
		c.expect(t, 4*time.Second, "", 1, 2, 3)
		c.expect(t, 2500*time.Millisecond, "2 stalled", 1, 2, 3)
		if c.monitors[2].Check(t.Context()) == nil {
			t.Error("the stalled broker is ready")
		}
		stop()
		c.expect(t, 2*time.Second, "", 1, 2, 3)
	})
}

func TestIdleDisksAreNotTakenForFastOnes(t *testing.T) {
	inTrio(t, func(t *testing.T, c *trio) {
		const syncTime = 2 * time.Second
		c.syncTime.Store(int64(syncTime))
		var step Step
		stop := c.monitors[2].Watch("test", step.Age)
		for range 30 {
			step.Begin()
			c.expect(t, syncTime, "", 1, 2, 3)
		}
		stop()
		c.expect(t, 2*syncTime, "", 1, 2, 3)
		c.probes.Store(0)
		time.Sleep(time.Minute)
		if c.probes.Load() != 0 {
			t.Errorf("an idle cluster has probed its disks %d times", c.probes.Load())
		}
	})
}

// A controller's step takes several syncs, so it is slow before any disk is.
func TestDisksThatAreAlmostSlowDoNoBetter(t *testing.T) {
	inTrio(t, func(t *testing.T, c *trio) {
		c.syncTime.Store(int64(900 * time.Millisecond))
		var step Step
		c.monitors[2].Watch(JobController, step.Age)
		for range 30 {
			step.Begin()
			c.expect(t, 1800*time.Millisecond, "", 1, 2, 3)
		}
	})
}

func TestOneStuckStepAmongManyIsAStall(t *testing.T) {
	inTrio(t, func(t *testing.T, c *trio) {
		var steps Steps
		c.monitors[2].Watch("test", steps.Age)
		current := steps.Begin()
		overlap := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				next := steps.Begin()
				steps.End(current)
				current = next
			}
		}
		overlap(time.Minute)
		c.expect(t, 0, "", 1, 2, 3)
		stuck := steps.Begin()
		overlap(7 * time.Second)
		c.expect(t, 0, "2 stalled", 1, 2, 3)
		steps.End(stuck)
		overlap(3 * time.Second)
		c.expect(t, 0, "", 1, 2, 3)
	})
}

func TestMonitorsFindStaleMetadata(t *testing.T) {
	inTrio(t, func(t *testing.T, c *trio) {
		c.monitors[1].AfterImage(nil, imageAt(t, 2))
		c.monitors[3].AfterImage(nil, imageAt(t, 2))
		c.expect(t, 7*time.Second, "2 stalled", 1, 2, 3)
		c.monitors[2].AfterImage(nil, imageAt(t, 2))
		c.expect(t, 3*time.Second, "", 1, 2, 3)
	})
}

func TestIdleLinksAreCheap(t *testing.T) {
	inTrio(t, func(t *testing.T, c *trio) {
		c.bytes.Store(0)
		time.Sleep(time.Minute)
		if perLink := c.bytes.Load() / 60 / 6; perLink > 2500 {
			t.Errorf("an idle link carries requests of %d bytes a second", perLink)
		}
	})
}
