package etcdraft

import (
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

func TestOnlyAReplicaWithALeaderSleepsThroughTicks(t *testing.T) {
	c := newCluster(t, 2, "")
	c.openAll()
	rests := func(i int) bool {
		answer := make(chan bool)
		c.groups[i].(*group).inbox.call(func(l *loop) { answer <- !l.restUntil(time.Now()).IsZero() })
		return <-answer
	}
	leader, _ := c.leader(c.groups)
	must.Eventually(t, "leader and follower to rest", func() bool { return rests(leader) && rests(1-leader) })
	c.stop(leader)
	must.Eventually(t, "the follower to watch its timeout", func() bool { return !rests(1 - leader) })
}
