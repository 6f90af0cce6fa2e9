package etcdraft

import (
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/test/must"
)

// patientTiming rules out an election by timeout while a test runs.
var patientTiming = consensus.Timing{Heartbeat: 50 * time.Millisecond, ElectionTimeout: time.Hour}

func TestFirstMemberLeadsANewGroupAtOnce(t *testing.T) {
	t.Parallel()
	c := newBoundCluster(t, 3, nil, func(c *cluster) { c.timing = patientTiming })
	c.members[0], c.members[1] = c.members[1], c.members[0]
	c.groups[1] = c.open(1, 2)
	must.Eventually(t, "a campaign that finds no other member", func() bool {
		l, _ := c.groups[1].Leadership()
		return l.Role == consensus.Candidate
	})
	c.groups[0] = c.open(0, 2)
	if i, _ := c.leader(c.groups); i != 1 {
		t.Errorf("replica %d leads, want 2", i+1)
	}
}

func TestEveryGroupReplacesADeadLeader(t *testing.T) {
	t.Parallel()
	c := newBoundCluster(t, 3, nil, func(c *cluster) { c.timing = patientTiming })
	var survivors [][]consensus.Group
	for id := range consensus.GroupID(20) {
		first, others := c.open(0, 2+id), []consensus.Group{c.open(1, 2+id), c.open(2, 2+id)}
		survivors = append(survivors, others)
		c.leader([]consensus.Group{first})
	}
	for _, others := range survivors {
		for _, g := range others {
			must.Eventually(t, "a follower to know its leader", func() bool { l, _ := g.Leadership(); return l.Leader == 1 })
		}
	}
	c.stop(0)
	for _, others := range survivors {
		c.leader(others)
	}
}

func TestCommitIndexCostsNoSync(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, "")
	c.openAll()
	settle := func() (syncs int64) {
		index := c.commit([]byte("a")).Index
		for i, g := range c.groups {
			must.Eventually(t, "the commit index to be stored", func() bool { return g.(*group).store.info().State.Commit >= index })
			_, n := c.backends[i].disk.Log().Counters()
			syncs += n
		}
		return syncs
	}
	before := settle()
	const entries = 20
	for range entries - 1 {
		settle()
	}
	if syncs := settle() - before; syncs > 2*entries+entries/2 { // an election may add a few
		t.Errorf("%d syncs for %d entries on two replicas", syncs, entries)
	}
}

func TestRestartSkipsWhatWasCommitted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	c.openAll()
	c.commit([]byte("a"))
	index := c.commit([]byte("b")).Index
	g := c.groups[0].(*group)
	must.Eventually(t, "the commit index to be stored", func() bool { return g.store.info().State.Commit == index })
	g.stop()
	n, err := recoverNode(g)
	if err != nil {
		t.Fatal(err)
	}
	if applied := n.BasicStatus().Applied; applied != index {
		t.Errorf("raft would read the log again from %d to %d", applied+1, index)
	}
}
