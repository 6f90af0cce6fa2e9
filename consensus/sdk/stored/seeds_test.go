package stored

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
)

var (
	firstSeed = flag.Uint64("from", 1, "the first seed of TestSeeds")
	seeds     = flag.Uint64("seeds", 8, "the number of seeds of TestSeeds")
)

// Hosts propose, read and save snapshots on a store that fails, while replicas restart. The store then goes back, and returns.
// A seed repeats the choices, but not the order of the goroutines.
//
//test:quick
//test:stress -from=${SEED} -seeds=1000
func TestSeeds(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { inBubble(t, seed, func(c *cluster) { runSeed(c, seed) }) })
	}
}

func runSeed(c *cluster, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 2))
	h := &history{t: c.t, entries: map[uint64]consensus.Entry{}, leaders: map[uint64]*group{}, results: map[string]consensus.Result{}}
	hosts := map[*replica]func(){}
	defer func() {
		for _, stop := range hosts {
			stop()
		}
	}()
	restart := func(r *replica, mode consensus.OpenMode) {
		if stop := hosts[r]; stop != nil {
			stop()
		}
		r.stop()
		c.await("a start", func() bool {
			err := r.open(mode)
			if !errors.Is(err, consensus.ErrStoreUnreachable) {
				c.must(err)
			}
			return err == nil
		})
		hosts[r] = h.host(r, random.Uint64())
	}

	c.store.setFaultRate([]float64{0.002, 0.01, 0.05, 0.15}[random.IntN(4)])
	for _, r := range c.replicas {
		restart(r, consensus.OpenBootstrap)
	}
	for range 8 {
		time.Sleep(time.Duration(random.IntN(4000)) * time.Millisecond)
		restart(c.replicas[random.IntN(3)], consensus.OpenRecover)
	}
	c.store.setFaultRate(0)
	old := c.store.backup()
	committed := h.highest()
	c.await("commits without faults", func() bool { return h.highest() > committed+50 })
	for _, stop := range hosts {
		stop()
	}
	time.Sleep(15 * time.Second) // until no call is left that had a fault

	newest := c.store.backup()
	c.store.restore(old)
	c.wantHalted("has lost the entries")
	c.store.restore(newest)
	c.leader()
	c.settle()
	for _, r := range c.replicas {
		c.must(r.storeProblem())
		h.readAll(r.group)
	}
	h.checkOutcomes()

	// The sweeps of a new term and of a snapshot must leave only what the log refers to.
	c.stop()
	c.start(consensus.OpenRecover)
	leader, _ := c.leader()
	c.settle()
	c.wantNoOrphans(leader, false)
	c.must(leader.save(leader.Status().LastIndex, nil))
	c.settle()
	c.wantNoOrphans(leader, true)

	c.store.setFaultRate(0.05)
	for _, r := range c.replicas {
		c.await("a replica to destroy the log", func() bool {
			return (r.group != nil || r.open(consensus.OpenJoin) == nil) && r.destroy() == nil
		})
	}
	if left := c.store.keys(); len(left) > 0 {
		c.t.Errorf("the ended log has left %q", left)
	}
}

func (r *replica) destroy() error {
	err := r.Destroy()
	r.c.store.late.Wait() // nothing can remove a write that arrives after the last replica has left
	r.group = nil
	return err
}

// wantNoOrphans compares the store's keys with those that the head and the pointer refer to.
func (c *cluster) wantNoOrphans(r *replica, snapshotsToo bool) {
	c.t.Helper()
	ctx, h := context.Background(), r.view.seen()
	p, err := r.log.readPointer(ctx)
	c.must(err)
	used := append(p.keys(testPrefix), testPrefix+headName, testPrefix+snapshotName)
	for chunks := slices.Clone(h.chunks); len(chunks) > 0; chunks = chunks[1:] {
		if chunks[0].index >= h.first {
			content, err := r.log.readChunk(ctx, chunks[0])
			c.must(err)
			used, chunks = append(used, chunks[0].keys(testPrefix)...), append(chunks, content.chunks...)
		}
	}
	for _, key := range c.store.keys() {
		if !slices.Contains(used, key) && (snapshotsToo || strings.HasPrefix(key, testPrefix+"c-")) {
			c.t.Errorf("nothing refers to %s", key)
		}
	}
}

// history checks what the hosts see against the contract.
type history struct {
	t         *testing.T
	mu        sync.Mutex
	entries   map[uint64]consensus.Entry  // as first delivered
	leaders   map[uint64]*group           // by term
	results   map[string]consensus.Result // by the name of the proposal
	committed uint64
	proposals int
}

func (h *history) highest() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.committed
}

func nameOf(data []byte) string {
	name, _, _ := bytes.Cut(data, []byte(" "))
	return string(name)
}

func snapshotAt(index uint64) []byte {
	return bytes.Repeat(fmt.Append(nil, index, " "), int(index%9000))
}

// host uses a replica as a broker does, until stop is called.
func (h *history) host(r *replica, seed uint64) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	g := r.group
	var running sync.WaitGroup
	running.Go(func() {
		random := rand.New(rand.NewPCG(seed, 3))
		for pause(ctx, time.Duration(random.IntN(60))*time.Millisecond) {
			h.propose(g, random)
		}
	})
	running.Go(func() {
		for next := uint64(1); pause(ctx, 20*time.Millisecond); {
			next = h.read(g, next)
			if wanted, _ := g.SnapshotWanted(); wanted > 0 && wanted < next && seed%3 > 0 {
				err := g.SaveSnapshot(ctx, consensus.SnapshotMeta{Index: next - 1, Term: 1}, bytes.NewReader(snapshotAt(next-1)))
				h.wantOneOf("SaveSnapshot", err, consensus.ErrSnapshotStale)
			}
		}
	})
	running.Go(func() {
		for pause(ctx, 200*time.Millisecond) {
			before := h.highest()
			index, _, err := g.ReadIndex(ctx)
			h.wantOneOf("ReadIndex", err)
			if err == nil && index < before {
				h.t.Errorf("R1: the read index is %d after %d was committed", index, before)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// wantOneOf accepts an outage too, but no claim that the store has lost anything.
func (h *history) wantOneOf(call string, err error, allowed ...error) {
	outage := errors.Is(err, consensus.ErrStoreUnreachable) && !strings.Contains(err.Error(), "has lost")
	if err != nil && !outage && !slices.Contains(allowed, err) {
		h.t.Errorf("%s: %v", call, err)
	}
}

func (h *history) propose(g *group, random *rand.Rand) {
	l, _ := g.Leadership()
	if l.Role != consensus.LeaderReady {
		return
	}
	h.mu.Lock()
	if other := h.leaders[l.Term]; other != nil && other != g {
		h.t.Errorf("T2, T3: term %d has two leaders", l.Term)
	}
	h.leaders[l.Term] = g
	h.proposals++
	first := h.proposals
	h.mu.Unlock()
	for i := range 1 + random.IntN(4) {
		name := fmt.Sprintf("%d.%d.%d", l.Term, first, i)
		size := []int{0, 10, 300, 3000, 20_000}[random.IntN(5)]
		g.Propose(l.Term, []byte(name+strings.Repeat(" ", size)), func(r consensus.Result) {
			h.mu.Lock()
			defer h.mu.Unlock()
			if _, twice := h.results[name]; twice {
				h.t.Errorf("P3: %s has two outcomes", name)
			}
			h.results[name] = r
			h.committed = max(h.committed, r.Index)
		})
	}
}

// read delivers what g has from next on, and returns where to continue.
func (h *history) read(g *group, next uint64) uint64 {
	for {
		entries, _, _, err := g.Read(next, 30_000)
		h.wantOneOf("Read", err, consensus.ErrCompacted)
		if errors.Is(err, consensus.ErrCompacted) {
			m, content, err := readSnapshot(g)
			h.wantOneOf("Snapshot", err)
			if err == nil && (m.Index < next || !bytes.Equal(content, snapshotAt(m.Index))) {
				h.t.Errorf("S4, S5: entry %d is compacted, and the snapshot is at %d with %d bytes", next, m.Index, len(content))
			}
			return max(next, m.Index+1)
		}
		if len(entries) == 0 {
			return next
		}
		for _, e := range entries {
			h.deliver(next, e)
			next++
		}
	}
}

func (h *history) readAll(g *group) {
	next := h.read(g, h.read(g, 1)) // the first may stop after a snapshot
	if next <= h.highest() {
		h.t.Errorf("a replica delivers up to %d, but %d is committed", next-1, h.highest())
	}
}

func (h *history) deliver(index uint64, e consensus.Entry) {
	h.mu.Lock()
	defer h.mu.Unlock()
	first, seen := h.entries[index]
	switch {
	case e.Index != index || e.Term < h.entries[index-1].Term:
		h.t.Errorf("D2: entry %d of term %d is delivered at %d", e.Index, e.Term, index)
	case !e.Internal && !strings.HasPrefix(nameOf(e.Data), fmt.Sprint(e.Term, ".")):
		h.t.Errorf("P1: %s is delivered in term %d", nameOf(e.Data), e.Term)
	case !seen:
		h.entries[index] = e
	case first.Term != e.Term || first.Internal != e.Internal || !bytes.Equal(first.Data, e.Data):
		h.t.Errorf("D3: entry %d was %s, and is %s", index, nameOf(first.Data), nameOf(e.Data))
	}
}

func (h *history) checkOutcomes() {
	h.mu.Lock()
	defer h.mu.Unlock()
	delivered := map[string]uint64{}
	for index, e := range h.entries {
		if e.Internal {
			continue
		}
		name := nameOf(e.Data)
		if _, answered := h.results[name]; !answered || delivered[name] != 0 {
			h.t.Errorf("P3, P4: %s has no outcome, or is delivered twice", name)
		}
		delivered[name] = index
	}
	for name, r := range h.results {
		if (r.Outcome == consensus.Committed && delivered[name] != r.Index) || (r.Outcome == consensus.Rejected && delivered[name] != 0) {
			h.t.Errorf("P3: %s is %s at %d, but delivered at %d", name, r.Outcome, r.Index, delivered[name])
		}
	}
}
