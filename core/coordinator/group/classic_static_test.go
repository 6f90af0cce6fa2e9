package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

func TestAStaticMemberComesBack(t *testing.T) {
	tests := []struct {
		name    string
		leader  bool  // whether the restarted member is the leader
		version int16 // JoinGroup version
	}{
		{"follower", false, 7},
		{"follower, v9", false, 9},
		{"leader", true, 7},
		{"leader, v9", true, 9},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			scenario(t, nil, func(t *testing.T, b *broker) {
				first, second := b.static("one"), b.static("two")
				join(t, first, second)
				old, other := first, second
				if tt.leader != (first.leader == first.id) {
					old, other = second, first
				}
				restarted := b.static(*old.instance)
				restarted.version = tt.version
				resp := b.JoinGroup(t.Context(), restarted.joinRequest(), ClientInfo{ID: "c", Host: "h"})
				want(t, "join", protocol.ErrorCode(resp.ErrorCode), protocol.None)
				restarted.id, restarted.generation = resp.MemberID, resp.Generation
				b.wantState(stable)
				if restarted.id == old.id || restarted.generation != old.generation {
					t.Errorf("restarted as %s in generation %d, was %s in %d", restarted.id, restarted.generation, old.id, old.generation)
				}
				if skips := tt.leader && tt.version >= 9; resp.SkipAssignment != skips || (resp.LeaderID == restarted.id) != skips {
					t.Errorf("leader %s, skip %v: the member must not assign again", resp.LeaderID, resp.SkipAssignment)
				}
				want(t, "sync", restarted.sync(), protocol.None)
				if restarted.assignment != "for "+old.id {
					t.Errorf("assigned %q, want its predecessor's assignment", restarted.assignment)
				}
				want(t, "heartbeat from the other member", other.heartbeat(), protocol.None)
				want(t, "heartbeat from the predecessor", old.heartbeat(), protocol.FencedInstanceID)
				want(t, "commit from the predecessor", old.commit("orders", 0, 1), protocol.FencedInstanceID)
				want(t, "sync from the predecessor", old.sync(), protocol.FencedInstanceID)
				want(t, "rejoin from the predecessor", old.join(), protocol.FencedInstanceID)
				want(t, "commit", restarted.commit("orders", 0, 1), protocol.None)

				b.failover()
				want(t, "heartbeat after failover", restarted.heartbeat(), protocol.None)
				want(t, "heartbeat from the predecessor after failover", old.heartbeat(), protocol.FencedInstanceID)
			})
		})
	}
}

// If the newcomer changes the chosen protocol, the group must rebalance.
func TestAStaticMemberComesBackChanged(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		first, second := b.static("one"), b.static("two")
		first.protocols, second.protocols = []string{"a", "b"}, []string{"a", "b"}
		join(t, first, second)
		restarted := b.static("one")
		restarted.protocols = []string{"c"}
		want(t, "a protocol that not all members support", restarted.join(), protocol.InconsistentGroupProtocol)
		restarted.protocols = []string{"b"}
		joining := begin(restarted.join)
		waits(t, "join", joining)
		want(t, "rejoin", second.join(), protocol.None)
		want(t, "join", <-joining, protocol.None)
		if restarted.generation != 2 {
			t.Errorf("got generation %d, want 2", restarted.generation)
		}
		syncAll(t, restarted, second)
	})
}

func TestAStaticMemberFencesItsPredecessor(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		old := b.static("one")
		joining := begin(old.join)
		restarted := b.static("one")
		again := begin(restarted.join)
		want(t, "join from the predecessor", <-joining, protocol.FencedInstanceID)
		want(t, "join", <-again, protocol.None)
		syncAll(t, restarted)
	})
}

// A static member keeps its place while it is away, until its session ends.
func TestAStaticMemberMayBeAway(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		first, second := b.static("one"), b.static("two")
		join(t, first, second)
		time.Sleep(session - time.Second)
		want(t, "heartbeat", first.heartbeat(), protocol.None)
		want(t, "heartbeat", second.heartbeat(), protocol.None)
		time.Sleep(session - time.Second)
		want(t, "heartbeat", first.heartbeat(), protocol.None)
		time.Sleep(2 * time.Second)
		want(t, "heartbeat after the other member expired", first.heartbeat(), protocol.RebalanceInProgress)
	})
}

func TestLeave(t *testing.T) {
	tests := []struct {
		name     string
		member   string // "one" and "two" are replaced by the ids of these instances
		instance *string
		want     protocol.ErrorCode
	}{
		{"by member id", "one", nil, protocol.None},
		{"by both", "one", new("one"), protocol.None},
		{"by instance alone", "", new("one"), protocol.None},
		{"another member's instance id", "one", new("two"), protocol.FencedInstanceID},
		{"no such instance", "", new("three"), protocol.UnknownMemberID},
		{"no such member", "three", nil, protocol.UnknownMemberID},
		{"no member id", "", nil, protocol.UnknownMemberID},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			scenario(t, nil, func(t *testing.T, b *broker) {
				one, two := b.static("one"), b.static("two")
				join(t, one, two)
				ids := map[string]string{"one": one.id, "two": two.id, "three": "three"}
				req := kmsg.NewPtrLeaveGroupRequest()
				req.Version, req.Group = 3, "g"
				req.Members = []kmsg.LeaveGroupRequestMember{
					{MemberID: "stranger"},
					{MemberID: ids[tt.member], InstanceID: tt.instance},
				}
				resp := b.LeaveGroup(t.Context(), req)
				want(t, "stranger", protocol.ErrorCode(resp.Members[0].ErrorCode), protocol.UnknownMemberID)
				want(t, "member", protocol.ErrorCode(resp.Members[1].ErrorCode), tt.want)
				left := 2
				if tt.want == protocol.None {
					left = 1
				}
				if got := len(b.describe("g").Members); got != left {
					t.Errorf("%d members are left, want %d", got, left)
				}
			})
		})
	}
}

func TestLeaderChangesOnlyIfItIsAbsent(t *testing.T) {
	g := newClassicGroup(&env{}, "g")
	for _, id := range []string{"a", "b", "c"} {
		g.add(&classicMember{id: id, instance: &id})
	}
	wantLeader := func(when, id string) {
		t.Helper()
		if !g.elect() || g.leader != id {
			t.Errorf("%s: the leader is %q, want %q", when, g.leader, id)
		}
	}
	if g.elect() {
		t.Error("a leader was elected although no member has rejoined")
	}
	g.members["b"].join = &joinReply{}
	wantLeader("the leader is away", "b")
	g.members["a"].join = &joinReply{}
	wantLeader("the former leader is back", "b")
	g.drop(g.members["c"], protocol.UnknownMemberID)
	wantLeader("a follower has left", "b")
	g.succeed(g.members["b"], &classicMember{id: "b2", instance: new("b"), order: 2, join: &joinReply{}})
	wantLeader("the leader has restarted", "b2")
	_, code := g.check("c2", new("c"))
	want(t, "the instance id of the member that left", code, protocol.UnknownMemberID)
}
