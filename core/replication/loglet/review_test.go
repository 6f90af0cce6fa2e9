package loglet

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestSilentMemberFallsOutOfSyncAndEndsTheLoglet(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		b.followers = []int32{2}
		b.pass(4 * interval)
		equal(b, "state", b.state(), logletreport.State{})
		b.pass(interval)
		equal(b, "in sync", b.state().InSync, "[2 1]")
		equal(b, "lag", b.set.Status()[0].Members[2], Lag{Broker: 3, Bytes: -1, Time: 5 * interval, Silent: 5 * interval})
		b.change(func(l *metadata.Loglet) { l.InSync = []int32{2, 1} })
		b.pass(b.cfg.MaxLagTime - 5*interval)
		equal(b, "state", b.state(), logletreport.State{})
		b.pass(interval)
		contains(b, b.state().Ending, "broker 3 has been silent")
	})
}

func TestBackendLogStaysBoundedWithoutAController(t *testing.T) {
	onBroker(t, func(b *broker) {
		b.cfg.CheckpointBytes, b.cfg.MaxLagBytes = 500, 1000
		b.startUnder(1)
		b.followers = []int32{2}
		checkpointed := len(entry(0, 0, 0, appendOf(1, "")).Data) + len(entry(0, 0, 0, op{kind: opCheckpoint}).Data)
		for n := 1; n <= 3; n++ {
			b.produce(1, strings.Repeat("x", 1000-checkpointed))
			b.pass(interval)
			equal(b, "ending", b.state().Ending == "broker 3 is more than 1000 bytes behind", n > 1)
			equal(b, "producers wait", b.view(1).Pipeline.Full() != nil, n > 2)
		}
		is(b, b.hear(b.level(3)), nil)
		equal(b, "producers wait", b.view(1).Pipeline.Full() != nil, false)
	})
}

func TestOnlyTheLeaderHearsAndOnlyOtherMembers(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		for _, p := range []Progress{b.level(1), b.level(4), {Loglet: 9, Broker: 2, Replica: 2}} {
			contains(b, b.hear(p), "does not lead")
		}
		b.elect(3)
		contains(b, b.hear(b.level(2)), "does not lead")
	})
}

func TestFollowerTellsALeaderThatItIsFenced(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.fence(2)
		b.pass(interval)
		equal(b, "fenced", b.reported().Fenced, b.img.Index)
	})
}

func returning(b *broker) { b.change(func(l *metadata.Loglet) { l.Returning = true }) }

func failCommit(b *broker, err error) {
	b.fail("commit 1", err)
	b.produce(1, "a")
}

func TestLeaderHandsOver(t *testing.T) {
	seenFenced := func(b *broker, index uint64) {
		p := b.level(3)
		p.Fenced = index
		is(b, b.hear(p), nil)
	}
	slowDisks := func(b *broker, ids ...int32) {
		for _, id := range ids {
			p := b.level(id)
			p.SlowSync = 3 * interval
			is(b, b.hear(p), nil)
		}
	}
	for name, tt := range map[string]struct {
		cause func(*broker)
		want  []string // replica 0 is any
	}{
		"to the preferred leader":      {returning, []string{"transfer 2"}},
		"not if that is fenced":        {func(b *broker) { b.fence(2); returning(b) }, nil},
		"despite one slow disk":        {func(b *broker) { slowDisks(b, 3); returning(b) }, []string{"transfer 2"}},
		"not if most are slow":         {func(b *broker) { slowDisks(b, 2, 3); returning(b) }, nil},
		"not if a slow one must vote":  {func(b *broker) { b.fence(3); slowDisks(b, 2); returning(b) }, nil},
		"if it is fenced":              {func(b *broker) { b.fence(2, 1) }, []string{"transfer 3"}},
		"not if all are":               {func(b *broker) { b.fence(2, 3, 1) }, nil},
		"if a follower sees it fenced": {func(b *broker) { seenFenced(b, b.img.Index+1) }, []string{"transfer 2"}},
		"not if that is old news":      {func(b *broker) { seenFenced(b, b.img.Index) }, nil},
		"if it cannot apply":           {func(b *broker) { failCommit(b, errBroken) }, []string{"transfer 0"}},
		"if it lacks a partition":      {func(b *broker) { failCommit(b, ErrIncomplete) }, []string{"transfer 2"}},
		"not if it is alone then":      {func(b *broker) { b.fence(2, 3); failCommit(b, ErrIncomplete) }, nil},
		"if it resigns":                {func(b *broker) { b.set.Resign(theLoglet, 3) }, []string{"transfer 3"}},
		"not to a member out of sync":  {func(b *broker) { b.fence(3); b.set.Resign(theLoglet, 3) }, nil},
		"not in a later term":          {func(b *broker) { b.elect(2); b.set.Resign(theLoglet, 3); b.elect(1) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			ledBy(t, 1, func(b *broker) {
				tt.cause(b)
				synctest.Wait()
				b.want("leadership", tt.want...)
				b.wantLogged("reason=", len(tt.want))
			})
		})
	}
}

func TestPreferredLeaderDoesNotGetALostLogletBackAtOnce(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.elect(1)
		returning(b)
		b.pass(7 * interval)
		b.want("leadership")
		b.pass(interval)
		b.want("leadership", "transfer 2")
	})
}

func TestLeaderThatCommitsNothingHandsOver(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		b.pass(interval)
		b.replica().SetPaused(true)
		b.produce(1, "a")
		b.pass(10 * interval)
		b.want("leadership")
		b.pass(interval)
		b.want("leadership", "transfer 0")
	})
}

func TestLeaderThatNeverBecomesReadyHandsOver(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.replica().SetPaused(true)
		b.elect(1)
		b.pass(4 * interval)
		b.want("leadership")
		b.pass(interval)
		b.want("leadership", "transfer 0")
	})
}

func TestLeaderStaysIfItCannotReturnTheLoglet(t *testing.T) {
	for err, attempts := range map[error]int{consensus.ErrTimeout: maxHandOvers, consensus.ErrUnsupported: 1} {
		ledBy(t, 1, func(b *broker) {
			b.fail("transfer", err)
			returning(b)
			for range attempts - 1 {
				equal(b, "stays", b.state().Stays, false)
				b.pass(interval)
			}
			equal(b, "stays", b.state().Stays, true)
			equal(b, "attempts", len(b.took("leadership")), attempts)
			b.want("process")
		})
	}
}

func TestBackendWithoutTransfersIsRestartedOnlyIfItBlocks(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		b.fail("transfer", consensus.ErrUnsupported)
		failCommit(b, errBroken)
		b.want("process", "stop")
	})
	ledBy(t, 1, func(b *broker) {
		b.fail("transfer", consensus.ErrUnsupported)
		b.fence(1)
		b.pass(4 * interval)
		b.want("process")
		b.pass(2 * interval)
		b.want("process", "stop", "launch")
	})
	ledBy(t, 1, func(b *broker) {
		b.fail("transfer", consensus.ErrUnsupported)
		b.record(metadata.BrokerChangeRecord{ID: 1, Epoch: 1, InControlledShutdown: new(true)})
		b.pass(10 * interval)
		b.want("process")
	})
}

func TestAppendsCauseNoReports(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.elect(1)
		equal(b, "leads", b.state().Leads, true)
		b.produce(1, "a")
		equal(b, "state", b.state(), logletreport.State{})
	})
}

func TestOnlyMemberDoesNotHandOver(t *testing.T) {
	onBroker(t, func(b *broker) {
		alone := metadata.Loglet{ID: theLoglet + 1, Backend: "raft", Leader: metadata.NoLeader, Members: b.loglet().Members[1:2]}
		b.dissolve(false)
		b.record(metadata.LogletRecord{Loglet: alone})
		b.start()
		b.elect(1)
		b.commit(op{kind: 9})
		contains(b, b.set.Status()[0].Broken, "unknown")
		b.want("leadership")
	})
}
