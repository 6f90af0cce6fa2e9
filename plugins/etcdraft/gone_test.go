package etcdraft

import (
	"context"
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/test/must"
)

// patientCluster holds its first election on request. Its election timeout is longer than any test, so it never
// triggers another. The heartbeat interval is also the length of each voter's turn to campaign.
func patientCluster(t *testing.T, n int, more ...func(*cluster)) *cluster {
	t.Helper()
	c := newBoundCluster(t, n, nil, append(more, func(c *cluster) {
		c.timing = consensus.Timing{Heartbeat: 200 * time.Millisecond, ElectionTimeout: 30 * time.Minute}
	})...)
	c.openAll()
	first := c.groups[0].(*group)
	first.inbox.call(func(l *loop) {
		if err := l.node.Campaign(); err != nil {
			t.Error(err)
		}
	})
	c.leader(c.groups)
	return c
}

// A leader whose process has exited is replaced immediately, without waiting for an election timeout.
func TestLeaderGone(t *testing.T) {
	for _, n := range []int{3, 5} {
		c := patientCluster(t, n)
		before := c.commit([]byte("before"))
		// All replicas know the leader, so an election requires a majority to forget it.
		for _, g := range c.groups {
			must.Eventually(t, "all replicas to catch up", func() bool {
				commit, _ := g.(*group).stored.Delivered()
				l, _ := g.Leadership()
				return commit >= before.Index && l.Leader == 1
			})
		}
		c.stop(0)
		if _, l := c.leader(c.groups); l.Leader == 1 {
			t.Errorf("%d replicas: got %+v, want a new leader", n, l)
		}
		if r := c.commit([]byte("after")); r.Index <= before.Index {
			t.Errorf("%d replicas: got index %d, want more than %d", n, r.Index, before.Index)
		}
	}
}

func TestReplicaYieldsToAnElectionInProgress(t *testing.T) {
	t.Parallel()
	c := patientCluster(t, 3)
	g := c.groups[2].(*group)
	must.Eventually(t, "replica 3 to follow", func() bool { l, _ := g.Leadership(); return l.Leader == 1 })
	done := make(chan struct{})
	g.inbox.call(func(l *loop) {
		defer close(done)
		l.candidacy.forgetLeader(l.node, 1)
		term := l.node.BasicStatus().GetTerm()
		l.node.stepLocal(&raftpb.Message{
			Type: raftpb.MsgVote.Enum(), From: new(uint64(2)), To: new(uint64(3)), Term: new(term + 1), LogTerm: new(term), Index: new(uint64(100)),
		})
		for turn, want := range []raft.StateType{raft.StateFollower, raft.StatePreCandidate} {
			l.candidacy.campaignIfDue(l.node, l.candidacy.at)
			if got := l.node.BasicStatus().RaftState; got != want {
				t.Errorf("turn %d after voting: got %v, want %v", turn+1, got, want)
			}
		}
	})
	<-done
}

// A leader that has only lost its connections stays the leader.
func TestLeaderOnlyDisconnected(t *testing.T) {
	c := patientCluster(t, 3, proxied)
	_, before := c.leader(c.groups)
	for _, p := range c.proxies[1:] {
		p.cut()
	}
	c.commit([]byte("after"))
	if _, l := c.leader(c.groups); l.Term != before.Term {
		t.Errorf("got term %d, want %d", l.Term, before.Term)
	}
	for i, g := range c.groups {
		if n := g.(*group).view.leadersGone.Load(); n != 0 {
			t.Errorf("replica %d considered its leader dead %d times, want 0", i+1, n)
		}
	}
}

// A follower's loop may not have seen its leader's first message when that leader's process ends.
func TestLeaderGoneBeforeItIsKnown(t *testing.T) {
	t.Parallel()
	c := newBoundCluster(t, 3, nil, func(c *cluster) { c.timing = patientTiming })
	slow := c.open(2, 2).(*group)
	waiting := func(what string, found func(inboxItems) bool) {
		must.Eventually(t, what, func() bool {
			slow.inbox.mu.Lock()
			defer slow.inbox.mu.Unlock()
			return found(slow.inbox.items)
		})
	}
	busy, release := context.WithCancel(t.Context())
	defer release()
	slow.inbox.call(func(*loop) { <-busy.Done() })
	waiting("the loop to be busy", func(i inboxItems) bool { return len(i.calls) == 0 })
	c.open(1, 2)
	c.open(0, 2)
	waiting("the leader's heartbeat", func(i inboxItems) bool {
		return slices.ContainsFunc(i.messages, func(r receivedMessage) bool { return r.m.GetType() == raftpb.MsgHeartbeat })
	})
	c.stop(1) // so that no other leader is elected
	c.stop(0)
	waiting("the report", func(i inboxItems) bool { return len(i.calls) > 0 })
	release()
	must.Eventually(t, "the follower to forget its leader", func() bool { return slow.view.leadersGone.Load() > 0 })
}
