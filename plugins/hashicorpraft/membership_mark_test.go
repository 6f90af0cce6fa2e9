package hashicorpraft

import (
	"context"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
)

// A replica that joins a compacted log receives a snapshot that lists only the other members. It must not consider
// itself removed, and waits for the entry that adds it, even across a restart.
func TestJoinBySnapshotIsNotRemoved(t *testing.T) {
	onBothStores(t, func(t *testing.T, store string) {
		c := newCluster(t)
		c.store = store
		n := c.start(2, 2).open(consensus.OpenJoin)
		other := raft.Server{ID: "1", Address: "127.0.0.1:1"}
		sink, err := n.group.snapshots.Create(1, 100, 3, raft.Configuration{Servers: []raft.Server{other}}, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := writeContent(t.Context(), sink, "test", strings.NewReader(`{"Index": 100, "Term": 3}`)); err != nil {
			t.Fatal(err)
		}
		if err := sink.Close(); err != nil {
			t.Fatal(err)
		}
		if m := n.group.Members(); len(m.Members) != 1 || m.Members[0].ReplicaID != 1 {
			t.Fatalf("members after the snapshot: got %+v, want only replica 1", m)
		}
		if role := n.group.watcher.passiveRole(); role != consensus.Follower {
			t.Errorf("role after a snapshot that predates the join: got %s, want %s", role, consensus.Follower)
		}
		n = n.restart()
		if role := n.group.watcher.passiveRole(); role != consensus.Follower {
			t.Errorf("role after a restart: got %s, want follower", role)
		}
		n.end()
	})
}

// A removed replica remembers its removal after its log no longer shows that it was a member.
func TestRemovedIsRememberedWithoutTheLog(t *testing.T) {
	onBothStores(t, func(t *testing.T, store string) {
		c := newCluster(t)
		c.store, c.tuning.RetainEntries = store, 1
		c.bootstrap(2)
		stop := c.load(4)
		c.more(20)
		stop()
		old, _ := c.leader()
		c.remove(old)
		c.eventually("the leader learns of its removal", old.is(consensus.Removed))
		c.eventually("it has applied its removal", func() bool {
			old.mu.Lock()
			defer old.mu.Unlock()
			return old.state.Index >= old.group.Members().ConfigIndex
		})
		old.save()
		old = old.restart()
		if first, _ := old.group.store.firstReadable(); first < 3 {
			t.Fatalf("the log still begins at %d", first)
		}
		if role := old.group.watcher.passiveRole(); role != consensus.Removed {
			t.Errorf("role after compaction and a restart: got %s, want removed", role)
		}
		old.end()
	})
}

// restart restarts n on the same data.
func (n *node) restart() *node {
	n.c.t.Helper()
	n.end()
	next := &node{c: n.c, backend: newBackend(), member: n.member, state: state{Counts: map[string]int{}}}
	next.backend.fatal = n.backend.fatal
	if err := next.backend.Start(context.Background(), n.backend.cfg); err != nil {
		n.c.t.Fatal(err)
	}
	return next.open(consensus.OpenRecover)
}
