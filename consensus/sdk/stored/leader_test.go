package stored

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
)

// stubborn is a driver that ignores its context. While the store is silent, its writes wait for a limit of their own.
type stubborn struct {
	*memory
	silent *atomic.Bool
}

func (s stubborn) Put(ctx context.Context, key string, value []byte, version string) (string, error) {
	if s.silent.Load() {
		time.Sleep(5 * time.Second)
		return "", errBroken
	}
	return s.memory.Put(ctx, key, value, version)
}

func TestALeaderResignsInTimeThoughItsDriverIgnoresTheContext(t *testing.T) {
	inBubble(t, 1, func(c *cluster) {
		var silent atomic.Bool
		c.wrap = func(m *memory) Store { return stubborn{m, &silent} }
		c.start(consensus.OpenBootstrap)
		c.commit(1, 10)
		leader, term := c.leader()
		silent.Store(true)
		results := make(chan consensus.Result, 1)
		leader.Propose(term, []byte("e"), func(r consensus.Result) { results <- r })

		time.Sleep(2 * leader.log.timing.lease)
		if l, _ := leader.Leadership(); l.Role == consensus.LeaderReady || len(results) == 0 {
			c.t.Fatalf("after two election timeouts, the replica is %s and its proposal has %d outcomes", l.Role, len(results))
		}
		if r := <-results; r.Outcome != consensus.Unknown {
			c.t.Errorf("the proposal is %s, but its write may still take effect", r.Outcome)
		}
		c.wantError(leader.storeProblem(), nil, "Put has not returned")

		silent.Store(false)
		c.commit(1, 10)
	})
}
