package hashicorpraft

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
)

// The exit of a leader's process is detected, and a new leader is elected.
func TestLeaderGone(t *testing.T) {
	for range 5 {
		c := bootstrap(t, 3)
		n, before := c.leader()
		for _, other := range c.all() {
			c.eventually("all replicas are connected to the leader", func() bool {
				l, _ := other.group.Leadership()
				return other == n || l.Term > before.Term || l.Leader == n.member.ReplicaID && other.group.transport.layer.connected(n.member.ReplicaID)
			})
		}
		n.end()
		next, l := c.leader()
		if next == n || l.Leader == n.member.ReplicaID {
			t.Errorf("the stopped replica is still the leader: %+v", l)
		}
		found := uint64(0)
		for _, other := range c.all() {
			found += other.group.failover.leadersGone.Load()
			c.eventually("the normal timeouts are restored", func() bool {
				return other.group.raft.ReloadableConfig() == other.group.failover.normal
			})
		}
		if found > 0 {
			return
		}
		t.Log("retrying: on a busy machine, an election may have preceded the stop")
	}
	t.Error("no replica detected the leader's exit")
}

// A live leader is not presumed dead just because a connection closes.
func TestLiveLeaderIsNotPresumedDead(t *testing.T) {
	c := bootstrap(t, 3)
	n, _ := c.leader()
	for _, other := range c.all() {
		for _, who := range []uint64{n.member.ReplicaID, other.member.ReplicaID, consensus.NoLeader, 99} {
			other.group.failover.forgetLeader(context.Background(), who)
			if got := other.group.failover.leadersGone.Load(); got != 0 {
				t.Errorf("replica %d wrongly considered replica %d dead", other.member.ReplicaID, who)
			}
		}
	}
}

// The only voter leads without waiting for a timeout, and then uses the normal timeouts.
func TestSoleVoterLeadsImmediately(t *testing.T) {
	c := newCluster(t)
	c.timing = consensus.Timing{Heartbeat: 20 * time.Millisecond, ElectionTimeout: 10 * time.Minute}
	n := c.start(1, 1)
	n.open(consensus.OpenBootstrap, n.member)
	c.leader()
	c.eventually("the normal timeouts are restored", func() bool {
		return n.group.raft.ReloadableConfig() == n.group.failover.normal
	})
}

// A voter campaigns as soon as it has refused the previous voter, without waiting for a heartbeat.
func TestRefusedPreVoteEndsTheWait(t *testing.T) {
	c := newCluster(t)
	c.timing = consensus.Timing{Heartbeat: time.Hour, ElectionTimeout: 10 * time.Hour}
	first, second, gone := c.start(1, 1), c.start(2, 2), c.start(3, 3)
	for _, n := range []*node{first, second, gone} {
		n.open(consensus.OpenBootstrap, first.member, second.member, gone.member)
	}
	turn := make(chan bool, 1)
	go func() { turn <- second.group.failover.awaitTurn(3, nil) }()
	ask := func(from *node) {
		req := &raft.RequestPreVoteRequest{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from.group.self), Addr: []byte(from.member.Address)}
		err := from.group.transport.NetworkTransport.RequestPreVote(second.group.self, raft.ServerAddress(second.member.Address), req, new(raft.RequestPreVoteResponse))
		if err != nil {
			t.Fatal(err)
		}
	}
	for range 20 {
		ask(gone)
	}
	if len(turn) > 0 {
		t.Fatal("the wait ended before the previous voter campaigned")
	}
	c.eventually("the second voter's turn", func() bool {
		ask(first)
		return len(turn) > 0 && <-turn
	})
}

// timelessFleet has timeouts that outlast any test, so only a probe can reveal that a leader has stopped.
func timelessFleet(t *testing.T) *fleet {
	return newFleet(t, 3, consensus.Timing{Heartbeat: 10 * time.Millisecond, ElectionTimeout: time.Hour}, nil)
}

func awaitNoticed(t *testing.T, followers ...*group) {
	t.Helper()
	for _, g := range followers {
		await(t, "a follower to notice that its leader has stopped", func() bool { return g.failover.leadersGone.Load() > 0 })
	}
}

// onClose is a connection that calls a function instead of closing.
type onClose struct {
	net.Conn
	do func()
}

func (c *onClose) Close() error {
	c.do()
	return nil
}

// A follower probes as soon as it loses its leader's connections, so by then the leader must have stopped answering.
func TestLeaderStopsAnsweringBeforeItDisconnects(t *testing.T) {
	t.Parallel()
	for _, id := range []consensus.GroupID{consensus.Metadata, 2} {
		f := timelessFleet(t)
		leader := f.open(0, id)
		answers := make(chan error, 8)
		leader.transport.layer.hold(&onClose{do: func() {
			conn, err := f.backends[1].streams.dial(t.Context(), f.members[0].Address, 1, id)
			if err == nil {
				conn.Close()
			}
			answers <- err
		}})
		stop, want := leader.Close, errNotOpen
		if id == consensus.Metadata { // its preamble gets no reply, so only the end of the process shows
			stop, want = func() error { return f.backends[0].Stop(t.Context()) }, syscall.ECONNREFUSED
		}
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		if err := <-answers; !errors.Is(err, want) {
			t.Errorf("group %d: a probe got %v, want %v", id, err, want)
		}
	}
}

// A leader of an earlier release closes its connections while it still answers for the group.
func TestFollowersProbeAgain(t *testing.T) {
	t.Parallel()
	f := timelessFleet(t)
	groups, data := f.openAll(2), []byte("x")
	index := commit(t, data, groups...)
	for _, g := range groups {
		expectEntry(t, g, index, data)
	}
	var before []uint64
	for _, g := range groups[1:] {
		before = append(before, g.b.streams.trafficWith(1).connections.Load())
	}
	l := groups[0].transport.layer
	l.cancel()
	l.mu.Lock()
	conns := slices.Collect(maps.Keys(l.conns))
	l.mu.Unlock()
	for _, conn := range conns {
		conn.Close()
	}
	for i, g := range groups[1:] {
		await(t, "a probe that finds the group open", func() bool { return g.b.streams.trafficWith(1).connections.Load() > before[i] })
		await(t, "the reply to the probe", func() bool { return len(g.b.streams.trafficWith(1).dials) == 0 })
	}
	if err := groups[0].Close(); err != nil {
		t.Fatal(err)
	}
	awaitNoticed(t, groups[1:]...)
}

// The library may have a leader that the group has not published yet when that leader's connections close.
func TestLeaderStopsBeforeItIsPublished(t *testing.T) {
	t.Parallel()
	f := timelessFleet(t)
	follower := f.open(1, 2)
	func() {
		follower.leadership.mu.Lock() // holds up poll
		defer follower.leadership.mu.Unlock()
		leader := f.open(0, 2)
		await(t, "the library to have a leader", func() bool { return follower.watcher.state().Leader == 1 })
		if err := leader.Close(); err != nil {
			t.Fatal(err)
		}
		await(t, "the disconnection to be handled", func() bool {
			return !follower.transport.layer.connected(1) && len(follower.failover.suspected) == 0
		})
	}()
	awaitNoticed(t, follower)
}
