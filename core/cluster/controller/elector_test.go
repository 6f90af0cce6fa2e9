package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// ballot is a round with one partition on three brokers, which needs two replicas in sync.
type ballot struct {
	*trial
	test *testing.T
}

func newBallot(t *testing.T, leader int32, isr ...int32) ballot {
	return ballot{testRound(image(t, slices.Concat(brokerRecords(3), topicRecords("orders", orders, on(leader, isr, 1, 2, 3)), []metadata.Record{
		metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.TopicResource, "orders"), Name: "min.insync.replicas", Value: new("2")},
	})...)), t}
}

func (b ballot) partition() *metadata.Partition { return b.delta.Partition(orders, 0) }

func (b ballot) setFenced(fenced bool, ids ...int32) {
	for _, id := range ids {
		broker, _ := b.delta.Broker(id)
		b.must(metadata.BrokerChangeRecord{ID: id, Epoch: broker.Epoch, Fenced: &fenced})
		b.repairer.repairAll()
	}
}

func (b ballot) report(id int32, end int64, risk election.LossRisk) {
	b.t.polls.hear(election.Report{Broker: id, BrokerEpoch: int64(id), Entries: []election.Entry{
		{Topic: orders, LeaderEpoch: b.partition().LeaderEpoch, End: end, LossRisk: risk},
	}})
}

func (b ballot) want(leader int32, isr, elr []int32) {
	b.test.Helper()
	if b.t.polls.due(b.delta.Snapshot(), b.now) {
		b.t.repaired = repaired{}
	}
	b.repairer.repairAll()
	if p := b.partition(); p.Leader != leader || !slices.Equal(p.ISR, isr) || !slices.Equal(p.ELR, elr) {
		b.test.Fatalf("got leader %d, ISR %v and ELR %v, want %d, %v and %v", p.Leader, p.ISR, p.ELR, leader, isr, elr)
	}
}

func (b ballot) alter(isr ...int32) {
	p := b.partition()
	req := kmsg.AlterPartitionRequestTopicPartition{LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch}
	for _, id := range isr {
		req.NewEpochISR = append(req.NewEpochISR, kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: id, BrokerEpoch: int64(id)})
	}
	b.isrs.alterOne(p.Leader, orders, req)
}

func TestEligibleReplicaLeads(t *testing.T) {
	b := newBallot(t, 1, 1, 2, 3)
	b.setFenced(true, 1, 2, 3)
	b.want(metadata.NoLeader, []int32{3}, []int32{2})
	b.report(1, 5, election.None)
	b.report(2, 9, election.None)
	b.setFenced(false, 1, 2)
	b.want(metadata.NoLeader, []int32{3}, []int32{2})
	b.now = b.now.Add(b.cfg.SessionTimeout)
	b.want(2, []int32{2}, []int32{3})
	if b.partition().UncleanEpoch != 0 {
		t.Error("the election counts as unclean")
	}
	b.alter(2, 1)
	b.want(2, []int32{2, 1}, nil)
}

// All three brokers have crashed, and the third stays down. The first asks to register in the round in which the sessions end.
func TestTwoOfThreeCrashedBrokersElectALeader(t *testing.T) {
	b := newBallot(t, 3, 1, 2, 3)
	b.now = b.now.Add(b.cfg.SessionTimeout)
	register := func(id int32) {
		b.brokers.registerBroker(&kmsg.BrokerRegistrationRequest{BrokerID: id, ClusterID: "test", IncarnationID: metadata.UUID{9}, Features: features()})
		b.reconcile()
	}
	register(1)
	for _, id := range []int32{1, 2} {
		register(id)
		b.setFenced(false, id)
		broker, _ := b.delta.Broker(id)
		entry := election.Entry{Topic: orders, LeaderEpoch: b.partition().LeaderEpoch, End: 5, LossRisk: election.Crashed}
		b.t.polls.hear(election.Report{Broker: id, BrokerEpoch: broker.Epoch, Entries: []election.Entry{entry}})
	}
	b.want(1, []int32{1, 2}, nil)
}

func TestElectionThatIsOverIsForgotten(t *testing.T) {
	b := newBallot(t, 1, 1, 2, 3)
	b.setFenced(true, 1, 2, 3)
	for id := int32(1); id <= 3; id++ {
		b.report(id, 9, election.None)
	}
	b.want(metadata.NoLeader, []int32{3}, []int32{2})
	b.setFenced(false, 1, 2, 3)
	if due := b.t.polls.due(b.delta.Snapshot(), b.now); due || len(b.t.polls.open) > 0 {
		t.Errorf("broker %d leads, but %d polls are open; due: %v", b.partition().Leader, len(b.t.polls.open), due)
	}
}

func TestSidelinedLeaderMakesRoomForTheELR(t *testing.T) {
	for risk, want := range map[election.LossRisk]struct {
		leader   int32
		isr, elr []int32
	}{election.None: {2, []int32{1, 2}, nil}, election.Crashed: {1, []int32{1}, []int32{2}}} {
		b := newBallot(t, 1, 1, 2)
		b.alter(1)
		b.must(metadata.BrokerChangeRecord{ID: 1, Epoch: 1, Sidelined: new("its port is blocked"), Sidelinings: 1})
		b.t.probations.ill = map[int32]illness{1: illSlow}
		b.want(1, []int32{1}, []int32{2})
		b.t.probations.ill, b.t.repaired = map[int32]illness{1: illDown}, repaired{}
		b.want(metadata.NoLeader, []int32{1}, []int32{2})
		b.report(1, 9, election.None)
		b.now = b.now.Add(b.cfg.SessionTimeout) // the others report late
		b.want(metadata.NoLeader, []int32{1}, []int32{2})
		b.report(2, 8, risk)
		b.report(3, 5, election.None)
		b.want(want.leader, want.isr, want.elr)
		b.t.repaired = repaired{}
		b.want(want.leader, want.isr, want.elr) // a leader without a substitute is not deposed again
	}
}

func TestLeaderClearsAnELRThatItDoesNotNeed(t *testing.T) {
	b := newBallot(t, 1, 1, 2, 3)
	b.alter(1)
	b.want(1, []int32{1}, []int32{2, 3})
	b.alter(1)
	b.want(1, []int32{1}, nil)
}

func TestNothingBypassesThePoll(t *testing.T) {
	b := newBallot(t, metadata.NoLeader, 1, 2)
	b.setFenced(true, 2)
	b.report(1, 0, election.Truncated)
	b.report(3, 0, election.None)
	if b.elector.returnLeaders(1, new(probations).trusts) != 0 || b.elector.electOne("orders", 0, preferredElection, aliveBrokers(b.delta)) == nil {
		t.Error("the preferred replica was elected")
	}
	if err := b.reassigner.reassign("orders", kmsg.AlterPartitionAssignmentsRequestTopicPartition{Replicas: []int32{1, 3}}, true); err != nil {
		t.Fatal(err)
	}
	b.want(metadata.NoLeader, []int32{1, 2}, nil) // the move must not remove the only good copy

	b.report(2, 9, election.None)
	b.must(metadata.RegisterBrokerRecord{ID: 2, Epoch: 7}) // perhaps on another disk
	b.want(metadata.NoLeader, []int32{1, 2}, nil)
}

func TestUncleanElectionWaitsForTheReports(t *testing.T) {
	b := newBallot(t, 3, 3)
	b.setFenced(true, 3)
	b.report(1, 5, election.None)
	asks := b.decideAll([]*ask{{req: &kmsg.ElectLeadersRequest{ElectionType: uncleanElection}}})
	b.want(metadata.NoLeader, []int32{3}, nil)
	b.report(2, 9, election.None)
	b.decideAll(asks)
	b.want(2, []int32{2}, nil)
	if p := b.partition(); p.UncleanEpoch != p.LeaderEpoch {
		t.Errorf("the election does not count as unclean: %+v", p)
	}
}

func TestLostDiskLeavesTheELRAsCandidates(t *testing.T) {
	b := newBallot(t, 1, 1, 2, 3)
	b.setFenced(true, 1, 2, 3)
	if err := CheckDiskLoss(b.delta.Snapshot(), 3); err != nil {
		t.Fatal(err)
	}
	b.must(withoutReplica(orders, 0, b.partition(), 3))
	b.want(metadata.NoLeader, []int32{2}, nil)
	if CheckDiskLoss(b.delta.Snapshot(), 2) == nil {
		t.Error("the last candidate may lose its disk")
	}
}

func TestDiskEpochsAreRecordedAndKept(t *testing.T) {
	b := newBallot(t, 1, 1, 2, 3)
	beat := &kmsg.BrokerHeartbeatRequest{BrokerID: 2, BrokerEpoch: 2}
	setDiskEpoch(beat, 41)
	b.t.live.noteDiskEpoch(beat)
	b.setFenced(true, 2)
	b.t.live.restart(b.now)
	b.must(metadata.RegisterBrokerRecord{ID: 2, Epoch: 7})
	if broker, _ := b.delta.Broker(2); broker.DiskEpoch != 41 {
		t.Errorf("got disk epoch %d, want 41", broker.DiskEpoch)
	}
}

func TestElectionAwaitsASlowMemberOfTheISR(t *testing.T) {
	b := newBallot(t, 1, 1, 2, 3)
	b.setFenced(true, 1, 2, 3)
	b.must(metadata.BrokerChangeRecord{ID: 3, Epoch: 3, Sidelined: new("its disk is slow"), Sidelinings: 1})
	b.report(1, 5, election.None)
	b.report(2, 5, election.None)
	b.setFenced(false, 1, 2, 3)
	b.now = b.now.Add(time.Hour)
	b.want(metadata.NoLeader, []int32{3}, []int32{2})
	b.report(3, 9, election.None)
	b.want(3, []int32{3}, []int32{2})
}

func TestSlowLeaderStaysIfWritesNeedIt(t *testing.T) {
	b := newBallot(t, 1, 1, 2, 3)
	b.setFenced(true, 3)
	b.must(metadata.BrokerChangeRecord{ID: 1, Epoch: 1, Sidelined: new("its disk is slow"), Sidelinings: 1})
	b.t.probations.ill = map[int32]illness{1: illSlow}
	b.want(1, []int32{1, 2}, nil)
	b.t.probations.ill, b.t.repaired = map[int32]illness{1: illDown}, repaired{}
	b.want(2, []int32{1, 2}, nil)
}

func TestBrokerOnProbationIsTheLastSuccessor(t *testing.T) {
	b := newBallot(t, 1, 1, 2, 3)
	b.must(metadata.BrokerChangeRecord{ID: 2, Epoch: 2, Sidelined: new("its disk was slow"), Sidelinings: 1})
	b.setFenced(true, 1)
	b.want(3, []int32{2, 3}, nil)
	b.setFenced(true, 3)
	b.want(2, []int32{2}, []int32{3})
}

func TestNoDoubtfulReplicaLeadsAfterAWait(t *testing.T) {
	for name, lose := range map[string]func(ballot){
		"its partner is down": func(b ballot) {
			b.setFenced(true, 1, 3, 2)
			b.setFenced(false, 1, 2)
		},
		"the only member of the ISR hangs": func(b ballot) {
			b.alter(2, 3)
			b.alter(3)
			b.must(metadata.BrokerChangeRecord{ID: 3, Epoch: 3, Sidelined: new("its disk hangs"), Sidelinings: 1})
			b.t.probations.ill = map[int32]illness{3: illDown}
			b.repairer.repairAll()
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBallot(t, 3, 1, 2, 3)
			lose(b)
			isr, elr := b.partition().ISR, b.partition().ELR
			b.report(1, 5, election.None)
			b.report(2, 9, election.Crashed)
			for range 2 {
				b.want(metadata.NoLeader, isr, elr)
				b.now = b.now.Add(time.Hour)
			}
			b.decideAll([]*ask{{req: &kmsg.ElectLeadersRequest{ElectionType: uncleanElection}}})
			b.want(2, []int32{2}, nil)
			if p := b.partition(); p.UncleanEpoch != p.LeaderEpoch {
				t.Errorf("the election does not count as unclean: %+v", p)
			}
		})
	}
}

func TestRecoveryEndsTheWaitForOtherReplicas(t *testing.T) {
	b := newBallot(t, 3, 3)
	b.setFenced(true, 1, 2, 3)
	b.report(3, 9, election.Crashed)
	b.setFenced(false, 3)
	b.now = b.now.Add(time.Hour)
	b.want(metadata.NoLeader, []int32{3}, nil)
	b.must(metadata.BrokerEpochRecord{Next: 2 * metadata.EpochJump})
	b.t.repaired = repaired{}
	b.want(3, []int32{3}, nil)
}
