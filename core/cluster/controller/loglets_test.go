package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// steering is a controller with four brokers that offer the backends a and b. The topic orders asks for a.
type steering struct {
	*trial
	test *testing.T
}

func newSteering(t *testing.T, partitions ...metadata.PartitionRecord) steering {
	records := []metadata.Record{metadata.ClusterRecord{ID: "test"}}
	for id := int32(1); id <= 4; id++ {
		records = append(records, metadata.RegisterBrokerRecord{ID: id, Epoch: int64(id), Replica: uint64(id)}, offersOf(id, ""))
	}
	if partitions == nil {
		partitions = append(partitions, on(1, []int32{1, 3, 2}, 1, 3, 2))
	}
	s := steering{testRound(image(t, append(records, topicRecords("orders", orders, partitions...)...)...)), t}
	s.set("quorate.replication", "a")
	return s
}

func offersOf(id int32, trouble string) metadata.Record {
	return metadata.OffersRecord{Broker: id, Offers: []metadata.Offer{
		{Backend: "a", Address: fmt.Sprint(id, ":1"), MaxGroups: 3, Trouble: trouble}, {Backend: "b", Address: fmt.Sprint(id, ":2"), MaxGroups: 3},
	}}
}

// commit stages records and reconciles until nothing changes.
func (s steering) commit(records ...metadata.Record) {
	s.test.Helper()
	if err := s.stage(records...); err != nil {
		s.test.Fatal(err)
	}
	for steps := -1; steps != len(s.steps); s.repairer.repairAll() {
		steps = len(s.steps)
	}
	if s.broken != nil {
		s.test.Fatal(s.broken)
	}
}

func (s steering) set(name, value string) {
	s.commit(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.TopicResource, Name: "orders"}, Name: name, Value: &value})
}

func (s steering) report(broker int32, report logletreport.Report) {
	s.test.Helper()
	b, _ := s.delta.Broker(broker)
	report.Broker, report.BrokerEpoch = broker, b.Epoch
	if err := s.loglets.takeReport(&report); err != nil {
		s.test.Fatal(err)
	}
	s.commit()
}

func (s steering) partition() *metadata.Partition { return s.delta.Partition(orders, 0) }

// reportState reports the state of the first partition's loglet.
func (s steering) reportState(broker int32, state logletreport.State) {
	s.test.Helper()
	state.Loglet = s.partition().Slot.Loglet
	s.report(broker, logletreport.Report{State: &state})
}

func (s steering) leads(broker, terms int32, inSync ...int32) {
	s.reportState(broker, logletreport.State{Terms: terms, Leads: true, InSync: inSync})
}

func (s steering) askToJoin() {
	s.report(s.partition().Leader, logletreport.Report{Joins: []logletreport.Join{{Topic: orders, PartitionEpoch: s.partition().PartitionEpoch, End: 42}}})
}

func (s steering) seal(broker, terms int32, holders ...int32) {
	s.reportState(broker, logletreport.State{Terms: terms, Leads: true, InSync: holders, Sealed: []logletreport.Sealed{{Topic: orders, Slot: s.partition().Slot.Number, Holders: holders}}})
}

// carriedSteering has put the partition on a, where broker 1 leads it in epoch 1.
func carriedSteering(t *testing.T) steering {
	s := newSteering(t)
	s.leads(1, 1, 1, 2, 3)
	s.askToJoin()
	s.want("a", "", "leader 1, epoch 1, ISR [1 2 3]")
	return s
}

func (s steering) want(now, why, state string) {
	s.test.Helper()
	p := s.partition()
	gotNow, gotWhy := s.delta.Snapshot().Replication(s.topicConfig("orders"), p)
	gotState := fmt.Sprintf("leader %d, epoch %d, ISR %v", p.Leader, p.LeaderEpoch, p.ISR)
	if gotNow != now || !strings.Contains(gotWhy, why) || (why == "") != (gotWhy == "") || gotState != state {
		s.test.Fatalf("on %s (%s) with %s; want %s (%s) with %s", gotNow, gotWhy, gotState, now, why, state)
	}
}

func TestPartitionMovesBetweenBackends(t *testing.T) {
	s := newSteering(t)
	s.want("isr", "waiting for a to elect a leader", "leader 1, epoch 0, ISR [1 3 2]")
	s.leads(2, 1, 2, 3)
	s.want("isr", "waiting for a to reach broker 1 at 1:1", "leader 1, epoch 0, ISR [1 3 2]")
	s.leads(1, 2, 1, 2, 3)
	s.askToJoin()
	s.want("a", "", "leader 1, epoch 1, ISR [1 2 3]")
	s.leads(3, 5, 2, 3)
	s.leads(1, 4, 1, 2, 3) // a deposed leader
	s.want("a", "", "leader 3, epoch 4, ISR [2 3]")

	s.set("quorate.replication", " B ")
	s.want("a", "leaving a", "leader 3, epoch 4, ISR [2 3]")
	s.seal(3, 6, 2, 3)
	s.want("isr", "broker 1 is not in sync", "leader 3, epoch 6, ISR [2 3]")
	if loglets := slices.Collect(s.delta.Loglets()); len(loglets) > 0 {
		t.Errorf("loglet %+v is left", loglets[0])
	}
	s.commit(metadata.PartitionChangeRecord{TopicID: orders, ISR: []int32{1, 2, 3}})
	s.leads(1, 1, 1, 2, 3)
	s.askToJoin()
	s.want("b", "", "leader 1, epoch 7, ISR [1 2 3]")
	if got, want := *s.partition().Slot, (metadata.Slot{Loglet: 3, Stage: metadata.Carried, Number: 1, Offset: 42}); got != want {
		t.Errorf("slot %+v, want %+v", got, want)
	}
}

// The leader releases its hold when the partition epoch changes, so no copy of the request may succeed afterwards.
func TestRefusedJoinChangesThePartitionEpoch(t *testing.T) {
	s := newSteering(t)
	early := logletreport.Report{Joins: []logletreport.Join{{Topic: orders, PartitionEpoch: s.partition().PartitionEpoch}}}
	s.report(1, early)
	if s.partition().PartitionEpoch == early.Joins[0].PartitionEpoch {
		t.Error("the partition epoch is unchanged")
	}
	s.leads(1, 1, 1, 2, 3)
	s.report(1, early)
	s.want("isr", "joining a", "leader 1, epoch 0, ISR [1 3 2]")
}

func TestReasonsToLeave(t *testing.T) {
	for why, cause := range map[string]func(steering){
		"leaving a":     func(s steering) { s.set("quorate.replication", "isr") },
		"it is leaving": func(s steering) { s.set("min.insync.replicas", "3") },
		"is leaving a": func(s steering) {
			s.commit(metadata.PartitionChangeRecord{TopicID: orders, Replicas: []int32{2, 1, 3}})
		},
		"broker 3 is far behind": func(s steering) {
			s.reportState(1, logletreport.State{Terms: 1, Leads: true, InSync: []int32{1, 2, 3}, Ending: "broker 3 is far behind"})
		},
		"broker 3 no longer has the ": func(s steering) { s.commit(metadata.OffersRecord{Broker: 3}) },
		"broker 3 has moved a to x:1": func(s steering) {
			s.commit(metadata.OffersRecord{Broker: 3, Offers: []metadata.Offer{{Backend: "a", Address: "x:1"}}})
		},
	} {
		s := carriedSteering(t)
		cause(s)
		s.want("a", why, "leader 1, epoch 1, ISR [1 2 3]")
	}
}

func TestReassignmentWaitsForTheSeal(t *testing.T) {
	s := carriedSteering(t)
	s.commit(metadata.PartitionChangeRecord{TopicID: orders, Replicas: []int32{2, 1, 3}, Reassignment: &metadata.Reassignment{Removing: []int32{1, 3}}})
	s.want("a", "leaving a", "leader 1, epoch 1, ISR [1 2 3]")
	s.seal(1, 1, 1, 2, 3)
	s.want("isr", "waiting for a to elect a leader among brokers [2]", "leader 2, epoch 2, ISR [2]")
}

func TestReassignmentKeepsAMajority(t *testing.T) {
	s := newSteering(t, on(1, []int32{1, 4}, 1, 2, 3, 4))
	s.commit(metadata.PartitionChangeRecord{TopicID: orders, Reassignment: &metadata.Reassignment{Removing: []int32{4}}})
	s.want("isr", "being reassigned", "leader 1, epoch 0, ISR [1 4]")
	s.commit(metadata.PartitionChangeRecord{TopicID: orders, Reassignment: &metadata.Reassignment{Adding: []int32{4}, Removing: []int32{1}}, ISR: []int32{4, 2}, Leader: new(int32(4))}, fence(4), fence(2))
	wantCode(t, "cancellation", protocol.CodeOf(s.reassigner.reassign("orders", kmsg.AlterPartitionAssignmentsRequestTopicPartition{}, true)), protocol.InvalidReplicaAssignment)
}

func TestLostDiskHoldsNoSeal(t *testing.T) {
	s := carriedSteering(t)
	lose := func(id int32) error {
		rec := metadata.RegisterBrokerRecord{ID: id, Epoch: s.delta.NextBrokerEpoch(), Replica: uint64(id) + 10}
		err := s.brokers.forgetLostDisk(rec)
		if err == nil {
			s.commit(rec)
		}
		return err
	}
	for _, id := range []int32{3, 2} {
		if err := lose(id); err != nil {
			t.Fatal(err)
		}
	}
	wantCode(t, "the last disk", protocol.CodeOf(lose(1)), protocol.IneligibleReplica)
	s.want("a", "broker 3 has lost its disk", "leader 1, epoch 1, ISR [1]")
	s.seal(1, 1, 1, 3)
	s.want("isr", "not in sync", "leader 1, epoch 2, ISR [1]")
}

func TestPartitionsShareLoglets(t *testing.T) {
	var partitions []metadata.PartitionRecord
	for range 100 {
		for _, replicas := range [][]int32{{1, 2, 3}, {1, 3, 2}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}} {
			partitions = append(partitions, on(replicas[0], replicas, replicas...))
		}
	}
	s := newSteering(t, append(partitions, on(4, []int32{4, 1, 2}, 4, 1, 2), on(4, []int32{4, 1}, 4, 1))...)
	if n := len(slices.Collect(s.delta.Loglets())); n != 3 {
		t.Errorf("%d loglets, want 3", n)
	}
	for n, want := range map[int32]string{500: "limit of 3 groups on broker 1", 501: "1, 3, 5 or 7 replicas, not 2"} {
		if _, why := s.delta.Snapshot().Replication(s.topicConfig("orders"), s.delta.Partition(orders, n)); !strings.Contains(why, want) {
			t.Errorf("partition %d: %q, want %q", n, why, want)
		}
	}
	s.commit(metadata.RemoveTopicRecord{ID: orders})
	if n := len(slices.Collect(s.delta.Loglets())); n != 0 || s.delta.NextLoglet() != 5 {
		t.Errorf("%d loglets are left, and the next is %d", n, s.delta.NextLoglet())
	}
}

func TestBackendWithTooFewMembers(t *testing.T) {
	s := newSteering(t)
	s.commit(metadata.OffersRecord{Broker: 2, Offers: []metadata.Offer{{Backend: "a", Address: "2:1", MaxGroups: 3, MaxMembers: 1}}})
	s.want("isr", "a supports at most 1 replicas", "leader 1, epoch 0, ISR [1 3 2]")
}

func TestFailingBackendIsTriedAgain(t *testing.T) {
	s := newSteering(t)
	s.commit(offersOf(2, "its port is in use"))
	s.want("isr", "a fails on broker 2: its port is in use", "leader 1, epoch 0, ISR [1 3 2]")
	s.commit(offersOf(2, ""))
	s.want("isr", "waiting for a to elect", "leader 1, epoch 0, ISR [1 3 2]")
}

func TestPreferredLeaderOfALoglet(t *testing.T) {
	s := carriedSteering(t)
	returning := func() bool {
		l, _ := s.delta.Loglet(s.partition().Slot.Loglet)
		return l.Returning
	}
	s.leads(2, 2, 2, 3)
	wantCode(t, "out of sync", protocol.CodeOf(s.elector.electOne("orders", 0, preferredElection, aliveBrokers(s.delta))), protocol.PreferredLeaderNotAvailable)
	s.leads(2, 2, 1, 2, 3)
	s.elector.returnLeaders(maxReturned, new(probations).trusts)
	if !returning() {
		t.Error("the leader is not asked to hand over")
	}
	s.reportState(2, logletreport.State{Terms: 2, Leads: true, InSync: []int32{1, 2, 3}, Stays: true})
	if returning() {
		t.Error("a leader that cannot hand over is still asked to")
	}
	if err := s.elector.electOne("orders", 0, preferredElection, aliveBrokers(s.delta)); err != nil || !returning() {
		t.Errorf("the election was not passed on: %v", err)
	}
	s.leads(1, 3, 1, 2, 3)
	if returning() {
		t.Error("the preferred leader is asked to hand over")
	}
}

func TestMovesRespectThePreferredLeader(t *testing.T) {
	s := carriedSteering(t)
	s.leads(2, 2, 1, 2, 3)
	s.commit(metadata.PartitionRecord{TopicID: orders, Partition: 1, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}, Leader: 1})
	if l, _ := s.delta.Loglet(s.partition().Slot.Loglet); l.Ready() {
		t.Error("the new partition may join while broker 2 leads")
	}
	s.commit(metadata.PartitionChangeRecord{TopicID: orders, Replicas: []int32{3, 1, 2}})
	wantCode(t, "while it leaves", protocol.CodeOf(s.elector.electOne("orders", 0, preferredElection, aliveBrokers(s.delta))), protocol.None)
	s.seal(2, 2, 1, 2, 3)
	s.want("isr", "waiting for a to elect", "leader 3, epoch 3, ISR [1 2 3]")
}

func TestUncleanElectionEndsALoglet(t *testing.T) {
	for _, automatic := range []bool{false, true} {
		s := carriedSteering(t)
		s.set("unclean.leader.election.enable", fmt.Sprint(automatic))
		elect := func() protocol.ErrorCode {
			return protocol.CodeOf(s.elector.electOne("orders", 0, uncleanElection, aliveBrokers(s.delta)))
		}
		s.commit(fence(1))
		s.reportState(3, logletreport.State{Terms: 1, Records: 200})
		s.now = s.now.Add(time.Minute)
		s.reportState(2, logletreport.State{Terms: 1, Records: 100, Abandoned: true})
		wantCode(t, "while broker 3 may have a leader", elect(), protocol.EligibleLeadersNotAvailable)
		s.want("a", "a has no leader; it needs 2 of brokers [1 2 3]", "leader -1, epoch 1, ISR [2 3]")
		s.reportState(3, logletreport.State{Terms: 1, Records: 200, Abandoned: true})
		if !automatic {
			wantCode(t, "election", elect(), protocol.None)
		}
		s.want("isr", "broker 1 is down", "leader 3, epoch 1002, ISR [3]")
		if p := s.partition(); p.UncleanEpoch != p.LeaderEpoch {
			t.Errorf("unclean epoch %d, want %d", p.UncleanEpoch, p.LeaderEpoch)
		}
	}
}
