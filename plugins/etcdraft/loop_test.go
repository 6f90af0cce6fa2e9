package etcdraft

import (
	"testing"

	"github.com/quorate/quorate/consensus"
)

func TestOnlyALeaderWithoutPeersWakesLessOften(t *testing.T) {
	c := newCluster(t, 1, "", nil)
	c.openAll()
	expect := func(what string, i int, wantSlow bool) {
		t.Helper()
		slow := make(chan bool)
		c.groups[i].(*group).inbox.call(func(l *loop) { slow <- l.pace() > l.node.timing.tick })
		if got := <-slow; got != wantSlow {
			t.Errorf("%s: slow is %v, want %v", what, got, wantSlow)
		}
	}
	c.commit([]byte("a"))
	expect("a lone leader", 0, true)
	learner := c.join()
	c.change(consensus.Change{Op: consensus.AddLearner, Member: c.member(learner)})
	c.awaitCaughtUp(learner)
	expect("a leader with a learner", 0, false)
	c.remove(learner)
	expect("a leader that is alone again", 0, true)
	expect("a removed replica", learner, false)
}
