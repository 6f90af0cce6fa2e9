package group

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// A partition moves to another member only after its owner has revoked it.
func TestConsumersHandOver(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		first, second := b.agent("orders"), b.agent("orders")
		want(t, "join", first.join(), protocol.None)
		first.wantOwned(parts(1, 0, 1, 2))
		want(t, "join", second.join(), protocol.None)
		second.wantOwned(nil)
		b.wantConsumers("Reconciling")

		before := first.owned
		want(t, "heartbeat", first.take(first.request()), protocol.None)
		lost := before.without(first.owned)
		if len(lost) != 1 {
			t.Fatalf("to be revoked: %v, want one partition", lost)
		}
		want(t, "heartbeat", second.beat(), protocol.None)
		second.wantOwned(nil) // the first has not confirmed the revocation
		want(t, "heartbeat", first.beat(), protocol.None)
		want(t, "heartbeat", second.beat(), protocol.None)
		second.wantOwned(lost)
		b.wantConsumers("Stable")

		want(t, "leave", first.leave(epochToLeave), protocol.None)
		want(t, "heartbeat", second.beat(), protocol.None)
		second.wantOwned(parts(1, 0, 1, 2))
	})
}

func TestInvalidHeartbeatsAreRejected(t *testing.T) {
	tests := []struct {
		name   string
		change func(*kmsg.ConsumerGroupHeartbeatRequest)
		want   protocol.ErrorCode
	}{
		{"no group", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.Group = "" }, protocol.InvalidGroupID},
		{"no member id", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberID = "" }, protocol.InvalidRequest},
		{"empty instance id", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.InstanceID = new("") }, protocol.InvalidRequest},
		{"no timeout", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.RebalanceTimeoutMillis = -1 }, protocol.InvalidRequest},
		{"no topics", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicNames = nil }, protocol.InvalidRequest},
		{"joins with owned partitions", func(r *kmsg.ConsumerGroupHeartbeatRequest) {
			r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{{}}
		}, protocol.InvalidRequest},
		{"invalid epoch", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -3 }, protocol.InvalidRequest},
		{"static leave without an instance id", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -2 }, protocol.InvalidRequest},
		{"unknown assignor", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.ServerAssignor = new("sticky") }, protocol.UnsupportedAssignor},
		{"invalid regular expression", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicRegex = new("(") }, protocol.InvalidRegularExpression},
		{"unbalanced parentheses", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.SubscribedTopicRegex = new("a)|(b") }, protocol.InvalidRegularExpression},
		{"unknown member", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = 4 }, protocol.UnknownMemberID},
		{"leave by an unknown member", func(r *kmsg.ConsumerGroupHeartbeatRequest) { r.MemberEpoch = -1 }, protocol.UnknownMemberID},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			scenario(t, nil, func(t *testing.T, b *broker) {
				a := b.agent("orders")
				req := a.full()
				tt.change(req)
				_, code := a.send(req)
				want(t, "heartbeat", code, tt.want)
				if a.message == "" {
					t.Error("the response has no error message")
				}
				if n := peek(t, b, func(m *machine) int { return len(m.groups.byID) }); n != 0 {
					t.Errorf("got %d groups, want 0", n)
				}
			})
		})
	}
}

// A member needs a valid epoch to send heartbeats and to commit.
func TestMemberEpochs(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		first, second := b.agent("orders"), b.agent("orders")
		want(t, "join", first.join(), protocol.None)
		want(t, "commit", first.commit("orders", 1), protocol.None)
		want(t, "fetch", first.fetch(), protocol.None)
		stale := *first
		want(t, "join", second.join(), protocol.None)
		settleAgents(t, first, second)

		b.failover()
		want(t, "commit in an old epoch", stale.commit("orders", 1), protocol.None) // it kept the partition
		want(t, "commit of an unowned partition in an old epoch", stale.commit("clicks", 2), protocol.StaleMemberEpoch)
		want(t, "fetch in an old epoch", stale.fetch(), protocol.StaleMemberEpoch)
		for _, tt := range []struct {
			epoch int32
			want  protocol.ErrorCode
		}{{stale.epoch - 1, protocol.IllegalGeneration}, {stale.epoch, protocol.None}, {first.epoch + 1, protocol.IllegalGeneration}, {first.epoch, protocol.None}} {
			req := kmsg.NewPtrTxnOffsetCommitRequest()
			req.Version, req.TransactionalID, req.Group, req.ProducerID, req.MemberID, req.Generation = 3, "t", "g", 7, first.id, tt.epoch
			want(t, "commit in a transaction", b.txnCommitAs(req, 1, 2), tt.want)
		}
		old := *first
		old.epoch = stale.epoch
		want(t, "heartbeat from a member that missed the last answer", old.beat(), protocol.None)
		want(t, "heartbeat with another member's partitions", stale.beat(), protocol.FencedMemberEpoch)
		stale.epoch += 10
		want(t, "heartbeat from the future", stale.beat(), protocol.FencedMemberEpoch)
		want(t, "join again", stale.join(), protocol.None)
		stale.wantOwned(first.owned)
		stranger := b.agent("orders")
		want(t, "commit by a non-member", stranger.commit("orders", 3), protocol.UnknownMemberID)
		want(t, "commit without a member", b.consumer().commit("orders", 0, 4), protocol.UnknownMemberID)
		b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 1})
	})
}

// A member is removed if its session expires, or if it does not revoke partitions in time.
func TestConsumersExpire(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		silent, other := b.agent("orders"), b.agent("orders")
		want(t, "join", silent.join(), protocol.None)
		time.Sleep(30 * time.Second)
		want(t, "join", other.join(), protocol.None)
		time.Sleep(20 * time.Second)
		want(t, "heartbeat", other.beat(), protocol.None)
		other.wantOwned(parts(1, 0, 1, 2))

		greedy := b.agent("orders")
		want(t, "join", greedy.join(), protocol.None)
		for range 10 {
			want(t, "heartbeat", greedy.beat(), protocol.None)
			_, code := other.send(other.request()) // never confirms the revocation
			if code != protocol.None {
				want(t, "heartbeat", code, protocol.UnknownMemberID)
				break
			}
			time.Sleep(10 * time.Second)
		}
		want(t, "heartbeat", greedy.beat(), protocol.None)
		greedy.wantOwned(parts(1, 0, 1, 2))
	})
}

// A static member keeps its partitions across a restart, and its instance id until it leaves.
func TestStaticConsumers(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		other, first, next := b.agent("orders"), b.agent("orders"), b.agent("orders")
		first.instance, next.instance = new("i"), new("i")
		want(t, "join", other.join(), protocol.None)
		want(t, "join", first.join(), protocol.None)
		settleAgents(t, other, first)
		epoch := b.describeConsumers("g").Epoch
		want(t, "join while the instance id is in use", next.join(), protocol.UnreleasedInstanceID)
		want(t, "temporary leave", first.leave(epochStaticLeave), protocol.None)
		b.failover()
		want(t, "join", next.join(), protocol.None)
		next.wantOwned(first.owned)
		if got := b.describeConsumers("g").Epoch; got != epoch {
			t.Errorf("got epoch %d, want %d as before: nothing has changed", got, epoch)
		}
		first.epoch = epoch
		want(t, "heartbeat from the predecessor", first.beat(), protocol.FencedInstanceID)
		want(t, "heartbeat", other.beat(), protocol.None)
		b.wantConsumers("Stable")
	})
}

// Creating or deleting a topic changes the assignment.
func TestConsumersFollowTopics(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		named, matching := b.agent("later"), b.agent()
		matching.group, matching.regex, matching.topics = "h", new("(orders|lat).*"), []string{}
		want(t, "join", named.join(), protocol.None)
		want(t, "join", matching.join(), protocol.None)
		named.wantOwned(nil)
		matching.wantOwned(parts(1, 0, 1, 2))
		b.images.apply(t, topicRecords(5, "later", 2)...)
		b.images.apply(t, topicRecords(6, "not later", 2)...)
		want(t, "heartbeat", named.take(named.request()), protocol.None)
		want(t, "heartbeat", matching.take(matching.request()), protocol.None)
		named.wantOwned(parts(5, 0, 1))
		matching.wantOwned(parts(1, 0, 1, 2).with(parts(5, 0, 1)))
		b.images.apply(t, metadata.RemoveTopicRecord{ID: metadata.UUID{1}})
		want(t, "heartbeat", matching.take(matching.request()), protocol.None)
		matching.wantOwned(parts(5, 0, 1))
	})
}

// Committed changes survive a failover, and refused ones have no effect.
func TestConsumersFailover(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		first, second := b.agent("orders"), b.agent("orders")
		want(t, "join", first.join(), protocol.None)
		b.log.FailAppend(protocol.Errorf(protocol.NotEnoughReplicas, "one of two"), false)
		want(t, "join that is not written", second.join(), protocol.CoordinatorNotAvailable)
		b.log.FailAppend(errors.New("input/output error"), true)
		second.join()
		time.Sleep(2 * DefaultConfig().Shard.LoadBackoff) // the shard reloads the log
		want(t, "join", second.join(), protocol.None)
		settleAgents(t, first, second)
		before := b.describeConsumers("g")
		b.failover()
		after := b.describeConsumers("g")
		if !slices.EqualFunc(before.Members, after.Members, func(a, b kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
			return a.MemberID == b.MemberID && a.MemberEpoch == b.MemberEpoch && len(a.Assignment.TopicPartitions) == len(b.Assignment.TopicPartitions)
		}) || before.Epoch != after.Epoch || after.State != "Stable" {
			t.Errorf("after the failover %+v, want %+v", after, before)
		}
		want(t, "heartbeat", first.beat(), protocol.None)
		time.Sleep(time.Minute)
		want(t, "heartbeat after the session expired", first.beat(), protocol.UnknownMemberID)
	})
}

func TestConsumerGroupAdmin(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		a := b.agent("orders")
		a.assignor = new("range")
		want(t, "join", a.join(), protocol.None)
		want(t, "commit", a.commit("orders", 1), protocol.None)
		g := b.describeConsumers("g")
		if g.AssignorName != "range" || len(g.Members) != 1 || g.Members[0].MemberType != speaksConsumer || g.Members[0].Assignment.TopicPartitions[0].Topic != "orders" {
			t.Errorf("got %+v, want the range assignor and one consumer of orders", g)
		}
		b.wantState(dead) // to clients that ask for classic groups
		list := kmsg.NewPtrListGroupsRequest()
		list.Version, list.TypesFilter = 5, []string{"Consumer"}
		listed := b.ListGroups(t.Context(), list).Groups
		if len(listed) != 1 || listed[0].GroupType != "consumer" || listed[0].GroupState != "Stable" {
			t.Errorf("got groups %+v, want one stable consumer group", listed)
		}
		remove := func() protocol.ErrorCode {
			req := kmsg.NewPtrDeleteGroupsRequest()
			req.Groups = []string{"g"}
			return protocol.ErrorCode(b.DeleteGroups(t.Context(), req).Groups[0].ErrorCode)
		}
		want(t, "delete", remove(), protocol.NonEmptyGroup)
		want(t, "leave", a.leave(epochToLeave), protocol.None)
		b.wantConsumers("Empty")
		want(t, "delete", remove(), protocol.None)
		b.failover()
		want(t, "describe", protocol.ErrorCode(b.describeConsumers("g").ErrorCode), protocol.GroupIDNotFound)
		b.wantOffsets("g", nil)
	})
}

// A delayed commit must not overwrite the offset of a member that owned the partition in between.
func TestCommitFromAnEarlierOwnership(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		a := b.agent("orders")
		want(t, "join", a.join(), protocol.None)
		late := *a
		for _, topic := range []string{"clicks", "orders"} {
			a.topics = []string{topic}
			settleAgents(t, a)
			want(t, "late commit", late.commit("orders", 1), protocol.StaleMemberEpoch)
		}
		want(t, "commit", a.commit("orders", 1), protocol.None)
	})
}

func TestAdministratorRemovesAConsumer(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		a, admin := b.agent("orders"), b.consumer()
		want(t, "join", a.join(), protocol.None)
		admin.id = a.id
		b.refuseNextWrite()
		want(t, "removal that the log refuses", admin.leave(), protocol.CoordinatorNotAvailable)
		b.wantConsumers("Stable")
		want(t, "remove", admin.leave(), protocol.None)
		b.wantConsumers("Empty")
	})
}

// A static member restarts with different settings, which replace the old ones entirely.
func TestStaticConsumerIsReconfigured(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		a := b.agent("orders")
		a.instance, a.regex = new("i"), new("cl.*")
		want(t, "join", a.join(), protocol.None)
		restart := func() {
			want(t, "leave", a.leave(epochStaticLeave), protocol.None)
			a.id += "'"
			want(t, "join", a.join(), protocol.None)
		}
		a.regex = nil
		restart()
		a.wantOwned(parts(1, 0, 1, 2))
		before := a.epoch
		a.assignor = new("range")
		restart()
		if a.epoch == before {
			t.Error("the new assignor has not run")
		}
	})
}

func TestLargeGroupsBatchAssignments(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		const members = 3 * largeGroup
		b.images.apply(t, topicRecords(7, "many", members)...)
		agents := make([]*agent, members)
		for i := range agents {
			agents[i] = b.agent("many")
			want(t, "join", agents[i].join(), protocol.None)
		}
		if got := b.describeConsumers("g").AssignmentEpoch; got != 100 {
			t.Errorf("got %d assignments at one instant, want 100", got)
		}
		time.Sleep(time.Second)
		settleAgents(t, agents...)
		for _, a := range agents {
			if len(a.owned) != 1 {
				t.Fatalf("member %s owns %v, want one partition", a.id, a.owned)
			}
		}
	})
}
