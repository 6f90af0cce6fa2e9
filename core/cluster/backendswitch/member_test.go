package backendswitch

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/metadata"
)

var allSteps = []string{StepPrepare, StepFreeze, StepCopy, StepHandOver, StepBegin, StepRetire}

func TestSwitchAndSwitchBack(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		before := c.node(1).image()
		c.wish("new")
		equal(c, "the generation before any timer has fired", c.node(1).image().Switch.Generation, 1)
		pass(heartbeat)
		equal(c, "the old log", c.steps(0), "[prepare freeze hand-over]")
		equal(c, "the new log", c.steps(1), "[prepare copy copy begin retire]")
		for _, n := range c.nodes {
			equal(c, "actions", n.did(), "save 0 before 1, bootstrap 1, save 1 after 0, stop 0, save 1")
			if img := n.image(); !img.SameRecords(before) || img.Term <= before.Term {
				c.Errorf("node %d has other records, or term %d after %d", n.id, img.Term, before.Term)
			}
		}
		c.wantSettled(1)
		c.switchTo("old")
		c.wantSettled(2)
		c.wantLogged("level=WARN", 0)
		c.wantLogged("level=ERROR", 0)
	})
}

func TestOnlyTheOldLogStopsWithoutAHandover(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		n := c.node(1)
		previous := n.backend(0)
		c.switchTo("new")
		current := n.backend(1)
		n.stop()
		equal(c, "the old log is unused", previous.unused.Load(), true)
		equal(c, "the new log is unused", current.unused.Load(), false)
	})
}

// Invariant 4.
func TestRestartBeforeEveryStep(t *testing.T) {
	for _, step := range allSteps {
		t.Run(step, func(t *testing.T) {
			inCluster(t, 3, func(c *cluster) {
				c.switchUntil(step)
				for _, n := range c.nodes {
					running := n.roles()
					n.stop()
					n.start()
					equal(c, "running after the restart", n.roles(), running)
				}
				c.resume(step)
				c.wantSettled(1)
				c.wantLogged("level=WARN", 0)
			})
		})
	}
}

// Invariant 4.
func TestBeginProvesTheHandOver(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepHandOver)
		equal(c, "running", c.node(2).roles(), "[current 0 next 1]")
		c.node(2).backend(0).SetDown(true)
		c.resume(StepHandOver)
		c.wantSettled(1)
	})
}

// Invariant 4.
func TestOldBackendRunsUntilEveryMemberHasSaved(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepBegin)
		c.fail("save 2", errBroken)
		c.resume(StepBegin)
		is(c, c.node(2).failure(), errBroken)
		c.node(2).stop()
		pass(time.Minute)
		equal(c, "running", c.node(1).roles(), "[current 1 previous 0]")
		equal(c, "status", c.node(1).Switch(), Status{From: "old", To: "new", Step: StepRetire, WaitingFor: []int32{2}})
		c.wantLogged("is waiting", 3) // after 10, 20 and 40 s

		c.fail("save 2", nil)
		c.node(2).start()
		pass(heartbeat)
		c.wantSettled(1)
	})
}

// Invariant 4: the first log of that number may have voted.
func TestReplayDoesNotCreateADiscardedLogAgain(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		n := c.node(2)
		c.switchUntil(StepFreeze)
		prepared := n.image()
		c.switchTo("old")
		equal(c, "actions", n.did(), "save 0 before 1, bootstrap 1, stop 1, save 0")
		n.stop()
		n.backend(0).SetPaused(true)
		n.start()
		n.OnImage(n.image(), prepared)
		pass(heartbeat)
		equal(c, "actions", n.did(), "stop 0")
	})
}

func TestOnlyARecordDiscardsTheNextLog(t *testing.T) {
	for _, c := range []struct {
		name string
		s    metadata.Switch
		want bool
	}{
		{"an image from before the attempt", metadata.Switch{Highest: 1}, false},
		{"under way", metadata.Switch{Highest: 2, Step: metadata.Frozen}, false},
		{"given up", metadata.Switch{Highest: 2}, true},
		{"a later attempt", metadata.Switch{Highest: 3, Step: metadata.Prepared}, true},
		{"completed", metadata.Switch{Generation: 2, Highest: 2}, false},
	} {
		equal(t, c.name, givenUp(c.s, 2), c.want)
	}
}

func TestFailureOfTheLogInChargeStopsTheNode(t *testing.T) {
	for step, generation := range map[string]uint64{StepFreeze: 0, StepBegin: 1, StepRetire: 1} {
		t.Run(step, func(t *testing.T) {
			inCluster(t, 3, func(c *cluster) {
				c.switchUntil(step)
				close(c.node(2).backend(generation).crash)
				is(c, c.node(2).failure(), errBroken)
			})
		})
	}
}

func TestTroubleWithThePreviousLogStopsNothing(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepRetire)
		close(c.node(1).backend(0).crash)
		c.fail("launch 2", errBroken)
		c.fail("save 3", errBroken)
		c.node(2).stop()
		c.node(2).start()
		equal(c, "running after a crash", c.node(1).roles(), "[current 1]")
		equal(c, "running after a failed launch", c.node(2).roles(), "[current 1]")
		c.resume(StepRetire)
		c.wantSettled(1)
		c.wantLogged("does not start", 1)
		c.wantLogged("unused metadata log", 1)
	})
}

// A restarted node may follow a switch to its end before it has found the origin of the old log.
func TestRetiringAnUnreadLogStopsNothing(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchTo("new")
		c.fail(StepBegin, consensus.ErrOverloaded)
		c.wish("old")
		pass(heartbeat)
		n := c.node(2)
		n.stop()
		n.backend(1).SetPaused(true)
		n.start()
		c.resume(StepBegin)
		c.ok(n.failure())
		c.wantSettled(2)
	})
}

func TestObserverJoinsALaterGeneration(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchTo("new")
		n := c.node(2)
		g, _ := n.Generation()
		n.stop()
		n.saved = State{}
		n.start()
		for _, operation := range []string{"save 2", "launch 2"} {
			c.fail(operation, errBroken)
			is(c, n.Join(c.Context(), g), errBroken)
			equal(c, "running", n.roles(), "[]")
			c.fail(operation, nil)
		}
		n.did()
		c.ok(n.Join(c.Context(), g))
		if n.Join(c.Context(), g) == nil {
			c.Error("the node joined twice")
		}
		equal(c, "actions", n.did(), "save 1, join 1")
		pass(heartbeat)
		c.wantSettled(1)
	})
}

func TestRunFailsOnALogWithoutAPreamble(t *testing.T) {
	inCluster(t, 1, func(c *cluster) {
		g := Generation{Number: 1, Backend: "new"}
		backend := c.node(1).open(g)
		c.ok(propose(c.T, backend, consensus.Gate{Term: 1}, []byte("records")).Err)
		err := New(Config{Node: c.node(1), State: State{Current: g}, Current: backend}, slog.New(slog.DiscardHandler)).Run(c.Context())
		if err == nil || !strings.Contains(err.Error(), "read the start of the metadata log of new") {
			c.Errorf("got %v", err)
		}
	})
}

// Invariant 3.
func TestUncertainProposalsAreNotDoubled(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		for range 4 {
			c.log(1).NextOutcome(consensustest.RejectedOverloaded)
			c.log(1).NextOutcome(consensustest.UnknownCommitted)
		}
		c.switchTo("new")
		equal(c, "the new log", c.steps(1), "[prepare copy copy begin retire]")
		c.wantSettled(1)
	})
}
