package group

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// oldClient is a member of the classic protocol that consumes orders.
func (b *broker) oldClient() *classicClient {
	c := b.consumer()
	c.topics = []string{"orders"}
	return &classicClient{consumer: c, ledger: &ledger{t: b.t, of: map[partition]string{}}, topic: "orders", size: 3}
}

// until runs clients until their group reaches a wanted state.
func until(t *testing.T, what string, done func() bool, clients ...func()) {
	t.Helper()
	for range 100 {
		if done() {
			return
		}
		for _, step := range clients {
			step()
		}
		time.Sleep(time.Second)
	}
	t.Fatalf("timed out after 100 rounds waiting until %s", what)
}

// A live group changes to the new protocol member by member, and back, and keeps its offsets.
func TestUpgradeAndDowngrade(t *testing.T) {
	scenario(t, func(c *Config) { c.MaxGroupSize = 1 }, func(t *testing.T, b *broker) {
		old := b.oldClient()
		old.step()
		if !slices.Equal(old.owned, parts(1, 0, 1, 2)) {
			t.Fatalf("the classic member owns %v, want all three partitions", old.owned)
		}
		want(t, "commit", old.commit("orders", 0, 1), protocol.None)

		next := b.agent("orders")
		want(t, "join", next.join(), protocol.None)
		next.wantOwned(nil) // the classic member still owns every partition
		b.wantState(dead)
		until(t, "both members own partitions", func() bool { return len(next.owned) == 1 && len(old.owned) == 2 },
			func() { old.step() }, func() { want(t, "heartbeat", next.beat(), protocol.None) })
		b.wantConsumers("Stable")
		want(t, "commit by the classic member", old.commit("orders", 0, 2), protocol.None)
		want(t, "commit by the new member", next.commit("orders", 3), protocol.None)
		if g := b.describeConsumers("g"); g.Members[0].MemberType == g.Members[1].MemberType {
			t.Errorf("got members %+v, want one of each type", g.Members)
		}

		b.failover()
		want(t, "leave", next.leave(epochToLeave), protocol.None)
		until(t, "the classic member owns all partitions", func() bool { return len(old.owned) == 3 }, func() { old.step() })
		b.wantState(stable)
		if code := protocol.ErrorCode(b.describeConsumers("g").ErrorCode); code != protocol.GroupIDNotFound {
			t.Errorf("ConsumerGroupDescribe: got %v, want GROUP_ID_NOT_FOUND", code)
		}
		b.failover()
		b.wantState(stable)
		b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 3})
	})
}

// An empty group accepts either protocol.
func TestEmptyGroupsChangeTheirKind(t *testing.T) {
	scenario(t, func(c *Config) { c.Upgrade, c.Downgrade = false, false }, func(t *testing.T, b *broker) {
		a, old := b.agent("orders"), b.oldClient()
		want(t, "join", a.join(), protocol.None)
		want(t, "leave", a.leave(epochToLeave), protocol.None)
		old.step()
		b.wantState(stable)
		want(t, "join while the classic group has members", b.agent("orders").join(), protocol.GroupIDNotFound)
		want(t, "leave", old.leave(), protocol.None)
		want(t, "join", a.join(), protocol.None)
		a.wantOwned(parts(1, 0, 1, 2))
		b.wantConsumers("Stable")
	})
}

// Static members are replaced one by one by processes with the other protocol.
func TestStaticMembersChangeTheirProtocol(t *testing.T) {
	scenario(t, func(c *Config) { c.MaxConsumers = 1 }, func(t *testing.T, b *broker) {
		old := b.oldClient()
		old.instance = new("i")
		old.step()
		next := b.agent("orders")
		next.instance = old.instance
		want(t, "join", next.join(), protocol.None)
		next.wantOwned(parts(1, 0, 1, 2))
		want(t, "heartbeat from the predecessor", old.heartbeat(), protocol.FencedInstanceID)
		again := b.oldClient()
		again.instance = old.instance
		again.step()
		if !slices.Equal(again.owned, parts(1, 0, 1, 2)) {
			t.Errorf("the classic member owns %v, want all three partitions", again.owned)
		}
		want(t, "heartbeat from the predecessor", next.beat(), protocol.UnknownMemberID)
		b.wantState(stable)
	})
}

func TestClassicMembersOfConsumerGroups(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		want(t, "join", b.agent("orders").join(), protocol.None)
		other := b.oldClient()
		other.kind = "connect"
		want(t, "join with another protocol type", other.join(), protocol.InconsistentGroupProtocol)
		blind := b.consumer()
		want(t, "join with metadata that cannot be read", blind.join(), protocol.InconsistentGroupProtocol)
		old := b.oldClient()
		want(t, "join", old.join(), protocol.None)
		fine := old.generation
		old.generation = 99
		want(t, "sync", old.sync(), protocol.IllegalGeneration)
		want(t, "heartbeat", old.heartbeat(), protocol.IllegalGeneration)
		want(t, "commit", old.commit("orders", 0, 1), protocol.IllegalGeneration)
		old.generation = fine
		want(t, "sync", old.sync(), protocol.None)
		want(t, "heartbeat", old.heartbeat(), protocol.None)
		want(t, "join by a third member", b.agent("orders").join(), protocol.None)
		want(t, "heartbeat", old.heartbeat(), protocol.RebalanceInProgress)
		want(t, "leave", old.leave(), protocol.None)
		want(t, "heartbeat", old.heartbeat(), protocol.UnknownMemberID)
	})
}

// The coordinator moves before the remaining members hear of the downgrade.
func TestFailoverAfterDowngrade(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		old, next := b.oldClient(), b.agent("orders")
		old.step()
		want(t, "join", next.join(), protocol.None)
		until(t, "both members own partitions", func() bool { return len(next.owned) == 1 }, func() { old.step() }, func() { next.beat() })
		want(t, "leave", next.leave(epochToLeave), protocol.None)
		b.failover()
		until(t, "the classic member owns all partitions", func() bool { return len(old.owned) == 3 }, func() { old.step() })
	})
}

// A member joined with partitions that the leader then assigned to another.
func TestUpgradePrefersAssignments(t *testing.T) {
	imgs := &images{}
	g := newClassicGroup(&env{cfg: DefaultConfig(), images: imgs}, "g")
	imgs.apply(t, topicRecords(1, "orders", 3)...)
	g.protocolType = consumerProtocol
	md := kmsg.ConsumerMemberMetadata{Version: 1, OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "orders", Partitions: []int32{0, 1, 2}}}}
	for i, id := range []string{"first", "second"} {
		g.add(&classicMember{id: id, protocols: []protocolMetadata{{name: "range", metadata: md.AppendTo(nil)}}, assignment: writeAssignment(imgs.Current(), parts(1, int32(i)))})
	}
	members, err := upgraded(g)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(members[0].assigned, parts(1, 0, 2)) || !slices.Equal(members[1].assigned, parts(1, 1)) {
		t.Errorf("the members own %v and %v, want partitions [0 2] and [1]", members[0].assigned, members[1].assigned)
	}
}

// The retry of an empty classic group's record must not resurrect the group after an upgrade.
func TestUpgradeCancelsTheEmptyRecord(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		old := b.consumer()
		join(t, old)
		b.refuseNextWrite()
		want(t, "leave", old.leave(), protocol.None)
		want(t, "join", b.agent("orders").join(), protocol.None)
		time.Sleep(2 * writeRetry)
		if peek(t, b, func(m *machine) bool { return m.classic("g").recorded }) {
			t.Error("the consumer group also has a classic group's record")
		}
	})
}

// The only member of a classic group leaves during the first rebalance, which then outlives the group.
func TestCoveredClassicGroupWritesNoRecord(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		want(t, "commit", b.consumer().commit("orders", 0, 1), protocol.None)
		old := b.consumer()
		want(t, "first join", old.joinOnce(), protocol.MemberIDRequired)
		leaver := *old
		joining := begin(old.joinOnce)
		want(t, "leave", leaver.leave(), protocol.None)
		want(t, "join", <-joining, protocol.UnknownMemberID)
		want(t, "join with the consumer protocol", b.agent("orders").join(), protocol.None)
		time.Sleep(2 * rebalanceDelay)
		if peek(t, b, func(m *machine) bool { return m.classic("g").recorded }) {
			t.Error("the consumer group also has a classic group's record")
		}
	})
}
