package backendswitch

import (
	"context"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
)

func (b *fakeBackend) RetireGroup(context.Context, consensus.GroupID) error {
	b.n.note("retire", b.generation)
	return nil
}

// onStores puts every generation but the first on an external store.
func (c *cluster) onStores() { c.fail("store", errBroken) }

func TestALogLeavesItsStoreOnceNoMemberNeedsIt(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.onStores()
		c.switchTo("new")
		equal(c, "after a switch to the store", c.node(1).did(), "save 0 before 1, bootstrap 1, save 1 after 0, stop 0, save 1")
		c.fail(StepRetire, consensus.ErrOverloaded)
		c.switchTo("old")
		equal(c, "before all are known to have left it", c.node(1).did(), "save 1 before 2, bootstrap 2, save 2 after 1")
		c.resume(StepRetire)
		equal(c, "afterwards", c.node(1).did(), "retire 1, stop 1, save 2")
		c.wantSettled(2)
	})
}

func TestARestartDuringASwitchWaitsForTheStore(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.onStores()
		c.switchUntil(StepBegin) // the log has been handed over
		c.fail("launch 2", consensus.ErrStoreUnreachable)
		c.node(2).stop()
		c.node(2).start()
		pass(c.node(2).cfg.RetryPause * 2)
		c.fail("launch 2", nil)
		pass(c.node(2).cfg.RetryPause)
		c.resume(StepBegin)
		c.wantSettled(1)
	})
}

// After all disks have gone back, a store may hold a complete log under the next number.
func TestALogThatIsLeftInAStoreDoesNotTakeOver(t *testing.T) {
	var left []consensus.Entry
	inCluster(t, 3, func(c *cluster) {
		c.switchTo("new")
		left = c.log(1).Entries()
	})
	inCluster(t, 3, func(c *cluster) {
		c.onStores()
		for i, e := range left[1:] {
			c.ok(c.log(1).Replica(3).Propose(c.Context(), consensus.Proposal{Group: consensus.Metadata, Term: 1, Sequence: uint64(i + 1), Data: e.Data}).Err)
		}
		c.switchTo("new")
		if s := c.node(1).image().Switch; s.Generation != 0 || !strings.Contains(s.GivenUp, "already holds a log") {
			c.Fatalf("got %+v, want the attempt given up", s)
		}
		pass(2 * c.node(1).cfg.RetryPause)
		c.wantSettled(2)
	})
}
