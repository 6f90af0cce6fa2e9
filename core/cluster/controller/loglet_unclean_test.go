package controller

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// orphanWith returns the state of a member without a leader whose slots have these ends.
func orphanWith(risk election.LossRisk, ends ...int64) logletreport.State {
	s := logletreport.State{Terms: 1}
	for n, end := range ends {
		s.Records += end
		s.Copies = append(s.Copies, logletreport.SlotCopy{Slot: uint32(n + 1), LastEpoch: 1, End: end, LossRisk: risk})
	}
	return s
}

// restart registers a broker again, with this replica id.
func (s steering) restart(id int32, replica uint64) {
	s.commit(metadata.RegisterBrokerRecord{ID: id, Epoch: s.delta.NextBrokerEpoch(), Replica: replica})
}

func TestUncleanElectionComparesThePartitionsOwnCopies(t *testing.T) {
	s := carriedSteering(t)
	elect := func() protocol.ErrorCode {
		return protocol.CodeOf(s.elector.electOne("orders", 0, uncleanElection, aliveBrokers(s.delta)))
	}
	s.commit(fence(1))
	s.reportState(2, orphanWith(election.None, 50, 900))
	unread := orphanWith(election.Crashed, 42, 0)
	unread.Unread = true
	s.reportState(3, unread)
	wantCode(t, "before the backend's log is read", elect(), protocol.EligibleLeadersNotAvailable)
	s.reportState(3, orphanWith(election.Crashed, 60, 0))
	wantCode(t, "afterwards", elect(), protocol.None)
	s.want("isr", "broker 1 is down", "leader 3, epoch 1002, ISR [3]")
}

func TestLogletWithoutAVoterEndsByItself(t *testing.T) {
	s := carriedSteering(t)
	s.leads(1, 1, 1, 2) // the member that can still vote is out of sync
	s.restart(1, 11)
	s.restart(2, 12)
	s.reportState(1, orphanWith(election.RolledBack, 50))
	s.reportState(2, orphanWith(election.RolledBack, 70))
	s.reportState(3, orphanWith(election.None, 60))
	if !s.partition().OnLoglet() {
		t.Fatal("an unclean election was held without consent")
	}
	s.reportState(3, orphanWith(election.RolledBack, 60))
	s.want("isr", "not in sync", "leader 2, epoch 1002, ISR [2]")
}

func TestLogletDoesNotWaitForAMajorityThatIsGone(t *testing.T) {
	s := carriedSteering(t)
	s.restart(1, 11)
	s.reportState(1, orphanWith(election.RolledBack, 0))
	s.reportState(2, orphanWith(election.None, 50))
	s.reportState(3, orphanWith(election.None, 60))
	s.want("a", "a has no leader", "leader -1, epoch 1, ISR [2 3]") // two voters are a majority
	s.restart(2, 12)
	s.reportState(3, orphanWith(election.None, 60))
	s.want("a", "a has no leader", "leader -1, epoch 1, ISR [3]") // broker 2 may still have its partitions
	s.reportState(2, orphanWith(election.RolledBack, 70))
	s.want("isr", "not in sync", "leader 2, epoch 1002, ISR [2]")
}

func TestOperatorMayElectAFormerMemberOfALoglet(t *testing.T) {
	s := carriedSteering(t)
	s.set("unclean.leader.election.enable", "true")
	s.commit(fence(1))
	s.restart(2, 12)
	s.restart(3, 13)
	s.reportState(2, orphanWith(election.RolledBack, 50))
	s.reportState(3, orphanWith(election.RolledBack, 0))
	s.want("a", "a has no leader", "leader -1, epoch 1, ISR [3]")
	wantCode(t, "election", protocol.CodeOf(s.elector.electOne("orders", 0, uncleanElection, aliveBrokers(s.delta))), protocol.None)
	s.want("isr", "broker 1 is down", "leader 2, epoch 1002, ISR [2]")
}

func TestSealFromBeforeARestartDoesNotCount(t *testing.T) {
	s := carriedSteering(t)
	s.set("quorate.replication", "isr")
	s.restart(2, 2)
	seal := func(holders ...int32) {
		s.reportState(1, logletreport.State{
			Terms: 1, Leads: true, InSync: holders, Epochs: map[int32]int64{1: 1, 2: 2, 3: 3}, Sealed: []logletreport.Sealed{{Topic: orders, Slot: 1, Holders: holders}},
		})
	}
	seal(1, 2)
	s.want("a", "leaving a", "leader 1, epoch 1, ISR [1 2]")
	seal(1, 3)
	s.want("isr", "", "leader 1, epoch 2, ISR [1 3]")
}
