package backendswitch

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestNextBackendThatCannotStartEndsTheAttempt(t *testing.T) {
	for operation, actions := range map[string]string{"save 2": "", "launch 2": "save 0 before 1, save 0"} {
		t.Run(operation, func(t *testing.T) {
			inCluster(t, 3, func(c *cluster) {
				c.fail(operation, errBroken)
				c.wish("new")
				c.wantGivenUp("new on node 2: it does not start")
				equal(c, "actions", c.node(2).did(), actions)
				c.wantLogged("given up", 1)

				c.fail(operation, nil)
				pass(4 * time.Second)
				c.wantSettled(0)
				pass(2 * time.Second)
				c.wantSettled(2)
			})
		})
	}
}

func TestTroubleBeforeTheHandOverEndsTheAttempt(t *testing.T) {
	for reason, spoil := range map[string]func(*cluster){
		"node 2: it has failed: broken":            func(c *cluster) { close(c.node(2).backend(1).crash) },
		"node 2: its process exited":               func(c *cluster) { c.node(2).backend(1).SetDown(true) },
		"node 2: its process is in the state hung": func(c *cluster) { c.node(2).backend(1).state.Set("hung") },
		"node 2 stopped":                           func(c *cluster) { c.fail("session 2", errBroken) },
		"node 3: the proposal exceeds":             func(c *cluster) { c.fail(StepCopy, consensus.ErrTooLarge) },
		"of the new metadata log":                  func(c *cluster) { c.log(1).AppendRaw(consensus.Entry{Term: 1}) },
	} {
		t.Run(reason, func(t *testing.T) {
			inCluster(t, 3, func(c *cluster) {
				c.switchUntil(StepCopy)
				spoil(c)
				pass(heartbeat)
				c.wantGivenUp(reason)
			})
		})
	}
}

func TestSlowBackendMayTakeOver(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepCopy)
		c.node(2).backend(1).state.Set("slow")
		c.resume(StepCopy)
		c.wantSettled(1)
	})
}

// Invariant 2.
func TestEveryMemberComparesTheCopy(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepCopy)
		other := []byte("another image, with a correct checksum")
		log := &successor{Fake: c.log(1).Replica(3), t: c.T}
		for p := log.seen(); !p.copied; p = log.seen() {
			log.append(p.nextOfCopy(other))
		}
		pass(heartbeat)
		c.wantGivenUp("differs from this node's metadata")
	})
}

// Invariants 2 and 5.
func TestFreezeEndsIfAMemberCannotReadTheCopy(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepCopy)
		c.node(2).backend(1).SetPaused(true)
		c.fail(StepCopy, nil)
		pass(5*time.Second - 1)
		equal(c, "the step", c.node(1).image().Switch.Step, metadata.Frozen)
		pass(decisionInterval + 1)
		c.wantGivenUp("within 5s on node 2")
	})
}

func TestLogWithoutALeaderFreezesNothing(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepFreeze)
		c.log(1).Depose()
		pass(heartbeat)
		c.resume(StepFreeze)
		pass(20 * time.Second)
		c.wantGivenUp("can reach new1, new2, new3")
		equal(c, "the old log", c.steps(0), "[prepare abort]")
	})
}

func TestLearnersJoinBeforeTheProbe(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.ok(changeMember(c.Context(), c.node(1), consensus.Demote, 2))
		c.ok(changeMember(c.Context(), c.log(1).Replica(3), consensus.Remove, 2))
		c.fail("change", consensus.ErrConfigPending)
		c.wish("new")
		equal(c, "the learner's actions", c.node(2).did(), "save 0 before 1, join 1")
		equal(c, "the initial members", c.node(2).State().Next.Members, "[{1 1 new1 voter} {3 3 new3 voter}]")
		equal(c, "the new log", c.steps(1), "[]")
		c.resume("change")
		c.wantSettled(1)
		m, err := c.node(3).Members(c.Context(), consensus.Metadata)
		c.ok(err)
		equal(c, "the added members", m.Members[2:], "[{2 2 new2 learner}]")
	})
}

// missHandOver commits a hand-over that does not reach the new log's leader, which it returns.
func missHandOver(c *cluster) *node {
	c.switchUntil(StepHandOver)
	n := c.node(3)
	n.backend(0).SetDown(true)
	n.did()
	c.fail(StepHandOver, nil)
	return n
}

func TestLeaderThatMissesTheHandOverYields(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.fail("transfer", consensus.ErrTimeout)
		n := missHandOver(c)
		for _, want := range []string{"transfer to 1", "transfer to 2", "transfer to 1"} {
			pass(handOverPatience - 1)
			equal(c, "too early", n.did(), "")
			pass(1)
			equal(c, "actions", n.did(), want)
		}
		c.resume("transfer")
		pass(heartbeat)
		c.wantSettled(1)
	})
}

func TestSeatShowsTheNextBackendOnceItMayTakeOver(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.switchUntil(StepCopy)
		n := c.node(3)
		lead, changed := n.Seat().LeaderFor(consensus.Metadata)
		equal(c, "the role before the copy", lead.Role, consensus.Follower)

		c.fail(StepBegin, consensus.ErrOverloaded)
		c.resume(StepCopy)
		equal(c, "the step", n.image().Switch.Step, metadata.HandedOver)
		equal(c, "the change is signalled", closed(changed), true)
		equal(c, "the role in the log", leadership(n).Role, consensus.Follower)
		lead, changed = n.Seat().LeaderFor(consensus.Metadata)
		equal(c, "the role in the seat", lead.Role, consensus.LeaderReady)

		c.ok(n.Seat().TransferLeadership(c.Context(), consensus.Metadata, 2))
		pass(heartbeat)
		equal(c, "the transfer is signalled", closed(changed), true)
		lead, _ = n.Seat().LeaderFor(consensus.Metadata)
		equal(c, "the leader", lead.Leader, 2)
		c.resume(StepBegin)
		c.wantSettled(1)
	})
}

func TestLeaderYieldsOnlyToAnotherVoter(t *testing.T) {
	for size, want := range map[int]string{1: "", 2: "transfer to 1"} {
		inCluster(t, size, func(c *cluster) {
			c.switchUntil(StepHandOver)
			c.node(size).did()
			pass(handOverPatience)
			equal(c, "actions", c.node(size).did(), want)
		})
	}
}

func TestLeaderThatCannotYieldRestartsAfterTheFreeze(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.fail("transfer", consensus.ErrUnsupported)
		n := missHandOver(c)
		pass(n.cfg.FreezeTimeout)
		equal(c, "stopped within the freeze", strings.Contains(n.did(), "stop"), false)
		pass(handOverPatience)
		equal(c, "actions", n.did(), "transfer to 2, stop 1")
		c.elect(1, 2)
		pass(n.cfg.RetryPause - 1)
		equal(c, "actions in the pause", n.did(), "")
		pass(heartbeat)
		c.wantSettled(1)
	})
}
