package stored

import (
	"context"
	"errors"
	"maps"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
)

// ailing is a store whose calls first pass through a fault, if one is set. A read has no value.
type ailing struct {
	*memory
	fault *atomic.Pointer[fault]
}

type fault func(ctx context.Context, value []byte) error

func (s ailing) pass(ctx context.Context, value []byte) error {
	if f := s.fault.Load(); f != nil {
		return (*f)(ctx, value)
	}
	return nil
}

func (s ailing) Get(ctx context.Context, key string) ([]byte, string, error) {
	if err := s.pass(ctx, nil); err != nil {
		return nil, "", err
	}
	return s.memory.Get(ctx, key)
}

func (s ailing) Put(ctx context.Context, key string, value []byte, version string) (string, error) {
	if err := s.pass(ctx, value); err != nil {
		return "", err
	}
	return s.memory.Put(ctx, key, value, version)
}

// refuse fails the calls whose values have at least a size.
func refuse(size int, err error) fault {
	return func(_ context.Context, value []byte) error {
		if len(value) >= size {
			return err
		}
		return nil
	}
}

func slowWrites(ctx context.Context, value []byte) error {
	if value != nil && !pause(ctx, time.Second) {
		return errors.New("canceled") // not every driver returns the context's error
	}
	return nil
}

func (c *cluster) reports(kind consensus.StoreProblemKind, words string) bool {
	for _, r := range c.replicas {
		if err := r.storeProblem(); err != nil && consensus.StoreProblemKindOf(err) == kind && strings.Contains(err.Error(), words) {
			return true
		}
	}
	return false
}

func (c *cluster) awaitNoProblem() {
	c.t.Helper()
	for _, r := range c.replicas {
		c.await("the problem to end", func() bool { return r.storeProblem() == nil })
	}
}

func TestAProblemStaysVisibleUntilTheLogCommits(t *testing.T) {
	for name, tt := range map[string]struct {
		fault    fault
		proposal int // its size, if the log is not idle
		kind     consensus.StoreProblemKind
		words    string
	}{
		"no answer":            {refuse(0, errBroken), 0, consensus.StoreUnreachable, "connection broke"},
		"slow writes":          {slowWrites, 0, consensus.StoreSlow, "a write took more than 750ms"},
		"no writes":            {refuse(1, errors.New("disk full")), 0, consensus.StoreRefusing, "disk full"},
		"no large values":      {refuse(10_000, errors.New("too large")), 200_000, consensus.StoreRefusing, "too large"},
		"writes that hang up":  {refuse(1, &net.OpError{Op: "write", Err: errBroken}), 0, consensus.StoreUnreachable, "connection broke"},
		"the driver's verdict": {refuse(0, consensus.StoreRefusing.Wrap(errors.New("a standby"))), 0, consensus.StoreRefusing, "a standby"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 0, func(c *cluster) {
				var current atomic.Pointer[fault]
				c.wrap = func(m *memory) Store { return ailing{m, &current} }
				c.start(consensus.OpenBootstrap)
				c.commit(1, 10)
				current.Store(&tt.fault)
				for tick := range 400 {
					if leader, term := c.ready(); leader != nil && tt.proposal > 0 && tick%40 == 0 {
						leader.Propose(term, make([]byte, tt.proposal), func(consensus.Result) {})
					}
					time.Sleep(50 * time.Millisecond)
					if tick >= 40 && !c.reports(tt.kind, tt.words) {
						t.Fatalf("at tick %d, no replica reports the kind %q with %q; the first has: %v", tick, tt.kind, tt.words, c.replicas[0].storeProblem())
					}
				}
				current.Store(nil)
				c.awaitNoProblem()
			})
		})
	}
}

func TestALossHasItsKind(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		c.start(consensus.OpenBootstrap)
		c.commit(1, 10)
		old := c.store.backup()
		c.commit(1, 10)
		for _, data := range []map[string]versioned{nil, old} {
			c.store.restore(data)
			c.settle()
			if !c.reports(consensus.StoreLost, "") {
				t.Errorf("a store with %d keys: got %v", len(data), c.replicas[0].storeProblem())
			}
		}
		c.stop()
		if err := c.replicas[0].open(consensus.OpenRecover); consensus.StoreProblemKindOf(err) != consensus.StoreLost {
			t.Errorf("after a restart: got %v", err)
		}
	})
}

func TestMissingValuesAreReplaced(t *testing.T) {
	for name, tt := range map[string]struct {
		later   int    // entries after the snapshot, each in a chunk
		expired string // the beginning of the keys that disappear
	}{
		"the newest entry's snapshot": {0, "s-"},
		"the pointer":                 {0, snapshotName},
		"chunks":                      {3, "c-"},
		"a chunk in a list":           {2 * listLength, "c-20-"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 0, func(c *cluster) {
				c.start(consensus.OpenBootstrap)
				leader, term := c.leader()
				c.must(leader.save(c.commit(10, 5000), []byte("old")))
				c.commit(tt.later, 5000)
				time.Sleep(time.Minute)
				if wanted, _ := leader.SnapshotWanted(); wanted != 0 || leader.storeProblem() != nil {
					t.Fatalf("an intact log wants the snapshot %d, and reports %v", wanted, leader.storeProblem())
				}
				c.store.locked(func() {
					maps.DeleteFunc(c.store.data, func(key string, _ versioned) bool { return strings.HasPrefix(key, testPrefix+tt.expired) })
				})
				time.Sleep(11 * time.Second)
				wanted, _ := leader.SnapshotWanted()
				if wanted == 0 || !c.reports(consensus.StoreDamaged, testPrefix+tt.expired) {
					t.Fatalf("the leader wants the snapshot %d, and reports %v", wanted, leader.storeProblem())
				}

				c.must(leader.save(wanted, []byte("new")))
				c.must(leader.storeProblem())
				last := c.commit(1, 5000)
				time.Sleep(time.Minute)
				c.must(leader.storeProblem())
				if _, now := c.leader(); now != term {
					t.Errorf("the repair took %d elections", now-term)
				}
				c.stop()
				c.start(consensus.OpenRecover)
				m, content, err := readSnapshot(c.replicas[1].group)
				if err != nil || string(content) != "new" || m.Index != last-1 {
					t.Fatalf("got the snapshot %+v with %q (%v)", m, content, err)
				}
				_, _, _, err = c.replicas[1].Read(last, 1)
				c.must(err)
			})
		})
	}
}
