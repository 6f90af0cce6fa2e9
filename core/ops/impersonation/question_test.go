package impersonation

import (
	"errors"
	"testing"
	"time"
)

func TestAskExplainsFailures(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.expect(c.ask(other, -1), 0, "broker 1: INVALID_REQUEST")
		c.become(crashing)
		c.expect(c.ask(other, 0), 0, "broker 1 is unreachable: it did not answer")
		c.become(down)
		c.expect(c.ask(other, 0), 0, "broker 1 is unreachable: cannot connect to it")
		c.expect(c.ask(self, 0), 0, success)
	})
}

func TestAskAll(t *testing.T) {
	withCluster(t, func(c *cluster) {
		began := time.Now()
		c.want("replies", c.sleep.AskAll(c.t.Context(), time.Second), "[{1 rested <nil>} {2 rested <nil>} {3 rested <nil>}]")
		c.want("the wait", time.Since(began), time.Second)
		c.become(frozen)
		var unreachable []bool
		for _, r := range c.sleep.AskAll(c.t.Context(), 0) {
			unreachable = append(unreachable, errors.Is(r.Err, ErrUnreachable))
		}
		c.want("unreachable", unreachable, "[true false true]")
		c.register(0)
		c.want("before this node has registered", c.sleep.AskAll(c.t.Context(), 0), "[{2 rested <nil>}]")
	})
}
