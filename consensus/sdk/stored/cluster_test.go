package stored

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
)

const (
	testCluster = "test#1"
	testPrefix  = "test.231/1/"
)

// cluster is three replicas of one log, on the clock of synctest.
type cluster struct {
	t        *testing.T
	store    *memory
	wrap     func(*memory) Store // may be nil
	replicas []*replica
}

type replica struct {
	c       *cluster
	id      uint64
	dir     string
	backend consensus.Backend
	*group  // nil while it is down
}

func inBubble(t *testing.T, seed uint64, test func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, store: newMemory(seed)}
		for id := range uint64(3) {
			c.replicas = append(c.replicas, &replica{c: c, id: id + 1, dir: t.TempDir()})
		}
		defer time.Sleep(time.Minute) // for writes that linger or are late
		defer c.stop()
		test(c)
	})
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (r *replica) open(mode consensus.OpenMode) error {
	d := r.c.store.driver(minValueBytes)
	if r.c.wrap != nil {
		d.Connect = func(context.Context, struct{}) (Store, error) { return r.c.wrap(r.c.store), nil }
	}
	r.backend = New(d)
	if err := r.backend.Start(context.Background(), consensus.StartConfig{ClusterID: testCluster, ReplicaID: r.id, DataDir: r.dir}); err != nil {
		return err
	}
	spec := consensus.GroupSpec{ID: consensus.Metadata, Mode: mode, Tuning: consensus.GroupTuning{RetainEntries: 5, SnapshotRequestEntries: 100}}
	for _, m := range r.c.replicas {
		spec.Members = append(spec.Members, consensus.Member{ReplicaID: m.id, BrokerID: int32(m.id), Role: consensus.Voter})
	}
	g, err := r.backend.OpenGroup(context.Background(), spec)
	r.group, _ = g.(*group)
	return err
}

func (r *replica) stop() {
	if r.group != nil {
		_ = r.backend.Stop(context.Background())
		r.group = nil
	}
}

func (r *replica) storeProblem() error { return r.backend.(consensus.StoreReporter).StoreProblem() }

func (c *cluster) start(mode consensus.OpenMode) {
	c.t.Helper()
	for _, r := range c.replicas {
		c.must(r.open(mode))
	}
}

func (c *cluster) stop() {
	for _, r := range c.replicas {
		r.stop()
	}
}

func (c *cluster) await(what string, done func() bool) {
	c.t.Helper()
	for began := time.Now(); !done(); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			c.t.Fatalf("timed out waiting for %s; the store has %q", what, c.store.keys())
		}
	}
}

func (c *cluster) ready() (leader *replica, term uint64) {
	for _, r := range c.replicas {
		if r.group == nil {
			continue
		}
		if l, _ := r.Leadership(); l.Role == consensus.LeaderReady && l.Term > term {
			leader, term = r, l.Term
		}
	}
	return leader, term
}

func (c *cluster) leader() (leader *replica, term uint64) {
	c.t.Helper()
	c.await("a leader", func() bool {
		leader, term = c.ready()
		return leader != nil
	})
	return leader, term
}

// commit commits count entries of a size, one at a time, and returns the last one's index.
func (c *cluster) commit(count, size int) (index uint64) {
	c.t.Helper()
	leader, term := c.leader()
	results := make(chan consensus.Result, 1)
	for range count {
		leader.Propose(term, bytes.Repeat([]byte("e"), size), func(r consensus.Result) { results <- r })
		r := <-results
		if r.Outcome != consensus.Committed {
			c.t.Fatalf("a proposal is %s: %v", r.Outcome, r.Err)
		}
		index = r.Index
	}
	return index
}

// settle lets the replicas notice whatever has happened.
func (c *cluster) settle() { time.Sleep(5 * time.Second) }

func (r *replica) save(index uint64, content []byte) error {
	return r.SaveSnapshot(context.Background(), consensus.SnapshotMeta{Index: index, Term: 1, Format: "test"}, bytes.NewReader(content))
}

func readSnapshot(g *group) (consensus.SnapshotMeta, []byte, error) {
	m, r, err := g.Snapshot(context.Background())
	if err != nil {
		return m, nil, err
	}
	content, err := io.ReadAll(r)
	return m, content, errors.Join(err, r.Close())
}

func (c *cluster) wantError(err, kind error, words string) {
	c.t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) || (kind != nil && !errors.Is(err, kind)) {
		c.t.Fatalf("got the error %v, want %v with the words %q", err, kind, words)
	}
}

// wantHalted expects the running replicas to report a problem, and neither to lead nor to write.
func (c *cluster) wantHalted(words string) {
	c.t.Helper()
	c.settle()
	before := c.store.writes()
	for _, r := range c.replicas {
		if r.group != nil {
			c.wantError(r.storeProblem(), nil, words)
			_, _, err := r.ReadIndex(context.Background())
			c.wantError(err, nil, words)
			c.wantError(r.save(r.Status().LastIndex, nil), nil, words)
		}
	}
	time.Sleep(time.Minute)
	if leader, _ := c.ready(); leader != nil || c.store.writes() != before {
		c.t.Fatalf("a replica leads (%t), or has made %d writes", leader != nil, c.store.writes()-before)
	}
}
