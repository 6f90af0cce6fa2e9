package backendswitch

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
)

// Invariant 3.
func TestElectionsBeforeEveryStep(t *testing.T) {
	for _, step := range allSteps {
		t.Run(step, func(t *testing.T) {
			inCluster(t, 3, func(c *cluster) {
				c.switchUntil(step)
				c.elect(0, 2)
				c.elect(1, 1)
				pass(3 * heartbeat)
				equal(c, "the step that operators see", c.node(3).Switch().Step, step)
				c.resume(step)
				c.wantSettled(1)
				equal(c, "the new log", c.steps(1), "[prepare copy copy begin retire]")
			})
		})
	}
}

func TestReportsOfAnEarlierTermDoNotCount(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepHandOver)
		c.node(2).stop()
		c.elect(0, 1)
		c.resume(StepHandOver)
		equal(c, "the old log", c.steps(0), "[prepare freeze]")
		equal(c, "waiting for", c.node(1).Switch().WaitingFor, "[2]")
	})
}

func TestMalformedReportReplacesTheLastOne(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepFreeze)
		c.node(2).stop()
		c.node(1).Heard(2, []byte("{"))
		c.resume(StepFreeze)
		c.node(1).Told([]byte("{"))
		equal(c, "waiting for", c.node(1).Switch().WaitingFor, "[2]")
	})
}

func TestEveryNodeSaysWhyNoSwitchStarts(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.node(2).wished.Set("new")
		equal(c, "the node's own wish", c.node(2).Switch().Wishes, "map[2:new]")
		pass(time.Second)
		for _, n := range c.nodes {
			s := n.Switch()
			equal(c, "status", []any{s.Wishes, s.From, s.To, s.WaitingFor, s.Blocked != ""}, "[map[2:new] old new [1 3] true]")
		}
		c.wantLogged("reason=", 1)
		c.wantLogged("step=", 0)
	})
}

func TestEveryNodeKnowsOfARefusedReload(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		refuse := func(why string) {
			c.node(3).refused.Set(why)
			c.node(3).reported.Wake() // stands for the next regular heartbeat
			pass(time.Second)
		}
		refuse("a typing error")
		for _, n := range c.nodes {
			equal(c, "refused reloads", n.RefusedReloads(), "map[3:a typing error]")
			equal(c, "status", n.Switch(), Status{})
		}
		c.node(1).wished.Set("new")
		c.node(2).wished.Set("new")
		pass(time.Second)
		equal(c, "obstacle", c.node(2).Switch().Blocked, "new is not in effect on every member yet, because node 3 refused the last reload")
		refuse("")
		for _, n := range c.nodes {
			equal(c, "refused reloads", n.RefusedReloads(), "map[]")
		}
	})
}

func TestHeartbeatsAreEmptyWithoutASwitch(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchTo("new")
		for _, n := range c.nodes {
			report, _ := n.Report()
			if status := n.Heard(n.id, report); report != nil || status != nil || n.Switch().Wishes != nil {
				c.Errorf("node %d reports %q and answers %q", n.id, report, status)
			}
			equal(c, "status", n.Switch(), Status{})
		}
		c.wantLogged("step=freeze", 1)
	})
}

func TestSwitchEndsOnlyWithItsRecord(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepRetire)
		pass(3 * heartbeat)
		n, retiring := c.node(1), Status{From: "old", To: "new", Step: StepRetire}
		late := n.encode(retiring)
		for _, told := range [][]byte{nil, n.encode(Status{From: "old", To: "new", Step: StepHandOver}), late} {
			n.Told(told)
			equal(c, "the status after being told "+string(told), n.Switch(), retiring)
		}
		c.resume(StepRetire)
		c.wantSettled(1)
		n.Told(late)
		equal(c, "the status after a late response", n.Switch(), Status{})
	})
}

func TestLateResponseShowsNoStepOfAnEndedAttempt(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		n := c.node(1)
		late := func(step string) Status {
			n.Told(n.encode(Status{Wishes: map[int32]string{2: "new"}, From: "old", To: "new", Step: step, WaitingFor: []int32{3}}))
			return n.Switch()
		}
		c.switchUntil(StepFreeze)
		equal(c, "a step of an earlier attempt", late(StepCopy).Step, StepPrepare)
		c.node(3).wished.Set("old")
		pass(3 * heartbeat)
		c.resume(StepFreeze)
		pass(3 * heartbeat)
		for _, step := range allSteps {
			s := late(step)
			equal(c, "given up, and told "+step, []any{s.Step, s.WaitingFor, s.GivenUp}, "[ [] node 3 is no longer configured for new]")
		}
		c.node(3).wished.Set("new")
		pass(time.Minute)
		for _, step := range allSteps {
			equal(c, "completed, and told "+step, late(step), Status{})
		}
	})
}

func TestSwitchWaitsForAnEarlierChangeOfMembers(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.fail("change", consensus.ErrTimeout)
		ctx, cancel := context.WithCancel(c.Context())
		defer cancel()
		result := make(chan error, 1)
		go func() { result <- changeMember(ctx, c.node(1), consensus.Demote, 2) }()
		synctest.Wait()
		c.switchTo("new")
		equal(c, "the old log", c.steps(0), "[]")
		cancel()
		is(c, <-result, consensus.ErrTimeout)
		pass(time.Second)
		c.wantSettled(1)
	})
}

func TestProblemsAreShortValidText(t *testing.T) {
	full := strings.Repeat("x", maxProblemBytes)
	equal(t, "at the limit", shorten(full), full)
	equal(t, "cut within a character", shorten(full[1:]+"é"), full[1:]+"?…")
}

// Invariant 5.
func TestFreezeEndsUnderAControllerThatHearsNothing(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepCopy)
		c.fail("heartbeat", errBroken)
		c.elect(0, 2)
		pass(6 * time.Second)
		c.wantGivenUp("within 5s on nodes 1, 2, 3")
	})
}

func TestOrdinaryRecordWakesNoHeartbeat(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		_, changed := c.node(1).Report()
		c.wantSettled(0)
		equal(c, "woken", closed(changed), false)
	})
}

func TestWishThatChangesWithAnImageIsReportedAtOnce(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		n := c.node(2)
		for _, backend := range slices.Repeat([]string{"new", "old"}, 20) {
			_, changed := n.Report()
			n.Log.image.Wake()
			n.wished.Set(backend)
			synctest.Wait()
			equal(c, "the heartbeat was woken", closed(changed), true)
		}
	})
}
