package etcdraft

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/test/must"
)

func TestGrowFromOneToThree(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.openAll()
	for n := range 20 {
		c.commit(fmt.Appendf(nil, "%d", n))
	}
	load := startLoad(c)
	for range 2 {
		i := c.join()
		if l, _ := c.groups[i].Leadership(); l.Role != consensus.Follower || l.Term != 0 {
			t.Errorf("leadership before joining: got %+v, want a follower in term 0", l)
		}
		c.grow(i)
		load.refresh()
	}
	for i := range 3 {
		c.wantAddresses(i)
		load.check(i)
	}
	c.stop(0)
	c.commit([]byte("without the first"))
	c.restart(2)
	c.commit([]byte("after the third has restarted"))
}

func TestReplaceEveryReplica(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.openAll()
	load := startLoad(c)
	for old := range 3 {
		i := c.join()
		c.grow(i)
		load.refresh()
		c.remove(old)
		c.awaitRole(old, consensus.Removed)
		load.refresh()
	}
	for i := 3; i < 6; i++ {
		c.wantAddresses(i)
		load.check(i)
	}
	for old := range 3 {
		c.stop(old)
	}
	c.commit([]byte("the old ones are gone"))
	c.restart(4)
	c.restart(5)
	c.commit([]byte("the new ones have started again"))
	for _, m := range c.membership().Members {
		if m.ReplicaID < 4 {
			t.Errorf("replaced replica is still a member: %+v", m)
		}
	}
}

func TestRemoveTheLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.openAll()
	c.commit([]byte("x"))
	i, _ := c.leader(c.groups)
	c.remove(i)
	c.awaitRole(i, consensus.Removed)
	c.commit([]byte("y"))
	if l, _ := c.leader(c.groups); l == i {
		t.Errorf("replica %d leads after its removal", i+1)
	}
	c.restart(i)
	c.awaitRole(i, consensus.Removed)
	if r := propose(c.groups[i], 1, nil); r.Outcome != consensus.Rejected {
		t.Errorf("proposal on a removed replica: got %+v, want Rejected", r)
	}
}

func TestRemoveAFollowerThatIsDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.openAll()
	c.commit([]byte("x"))
	leader, _ := c.leader(c.groups)
	down := (leader + 1) % 3
	c.stop(down)
	c.remove(down)
	for i, b := range c.backends {
		if b == nil {
			continue
		}
		must.Eventually(t, fmt.Sprintf("replica %d to drop its sender", i+1), func() bool {
			return !slices.ContainsFunc(b.transport.Metrics(), func(m consensus.Metric) bool { return m.Labels["peer"] == fmt.Sprint(down+1) })
		})
	}
	_, before := c.leader(c.groups)
	c.restart(down) // it knows nothing of its removal
	for range 50 {
		c.commit([]byte("y"))
	}
	c.awaitRole(down, consensus.Removed) // the others notify it
	c.groups[down] = nil
	if _, after := c.leader(c.groups); after.Term != before.Term {
		t.Logf("the term went from %d to %d", before.Term, after.Term)
	}
	c.commit(bytes.Repeat([]byte("z"), 10))
	if _, err := c.groups[leader].(consensus.MembershipChanger).ChangeMembers(t.Context(), c.membership().ConfigIndex,
		[]consensus.Change{{Op: consensus.AddLearner, Member: c.member(down)}}); !errors.Is(err, consensus.ErrInvalidArgument) && !errors.Is(err, consensus.ErrNotLeader) {
		t.Errorf("reuse a removed replica's id: got %v, want ErrInvalidArgument", err)
	}
}

func TestSetAddress(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "")
	c.openAll()
	leader, _ := c.leader(c.groups)
	moved := (leader + 1) % 3
	c.stop(moved)
	c.listen[moved] = "" // another port
	c.bind(moved)
	c.members[moved].Address = "127.0.0.1:1" // its host's view of it does not matter
	c.groups[moved] = c.open(moved, consensus.Metadata)
	before := c.membership()
	m := c.change(consensus.Change{Op: consensus.SetAddress, Member: consensus.Member{ReplicaID: uint64(moved + 1), Address: c.listen[moved]}})
	if len(m.Members) != 3 || m.ConfigIndex <= before.ConfigIndex {
		t.Errorf("got %+v, want 3 members and a higher index than %+v", m, before)
	}
	for i := range 3 {
		c.wantAddresses(i)
		c.awaitCaughtUp(i)
	}
}
