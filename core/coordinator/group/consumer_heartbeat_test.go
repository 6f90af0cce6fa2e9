package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// A client sends all fields after an error, when it may have missed its assignment.
func TestOnlyAFullHeartbeatRepeatsTheAssignment(t *testing.T) {
	type request = kmsg.ConsumerGroupHeartbeatRequest
	scenario(t, nil, func(t *testing.T, b *broker) {
		a := b.agent("orders")
		want(t, "join", a.join(), protocol.None)
		for _, tt := range []struct {
			name   string
			change func(*request)
			full   bool
		}{
			{"all fields", func(*request) {}, true},
			{"a timeout of 0", func(r *request) { r.RebalanceTimeoutMillis = 0 }, true},
			{"a regular expression", func(r *request) { r.SubscribedTopicNames, r.SubscribedTopicRegex = nil, new("") }, true},
			{"no timeout", func(r *request) { r.RebalanceTimeoutMillis = -1 }, false},
			{"no partitions", func(r *request) { r.Topics = nil }, false},
			{"no subscription", func(r *request) { r.SubscribedTopicNames = nil }, false},
		} {
			req := a.full()
			tt.change(req)
			if assigned, code := a.send(req); code != protocol.None || (assigned != nil) != tt.full {
				t.Errorf("%s: got assignment %v, %v; want an assignment: %v", tt.name, assigned, code, tt.full)
			}
		}
	})
}

func TestOmittedFieldsKeepTheirValues(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		a := b.agent("orders")
		req := a.full()
		req.RackID, req.RebalanceTimeoutMillis = new("east"), 0
		want(t, "join", a.take(req), protocol.None)
		for _, step := range []struct {
			millis int32
			want   time.Duration
		}{{1000, time.Second}, {-1, time.Second}, {0, 0}} {
			req = a.request()
			req.RebalanceTimeoutMillis = step.millis
			want(t, "heartbeat", a.take(req), protocol.None)
			if s := b.subscriptionOf(a.id); deref(s.rack) != "east" || s.rebalanceTimeout != step.want {
				t.Errorf("after a timeout of %d: rack %q, timeout %v; want east, %v", step.millis, deref(s.rack), s.rebalanceTimeout, step.want)
			}
		}
	})
}

func (b *broker) subscriptionOf(id string) subscription {
	return peek(b.t, b, func(m *machine) subscription { return m.consumer("g").members[id].subscription })
}

func TestRegularExpressionUsesTheMembersPrincipal(t *testing.T) {
	policy := acl.Policy{Enabled: true, SuperUsers: []string{"User:root"}}
	for principal, topics := range map[string]int{"User:root": 1, "User:alice": 0} {
		scenario(t, func(c *Config) { c.Authorization = func(*metadata.Image) *acl.Policy { return &policy } }, func(t *testing.T, b *broker) {
			a := b.agent()
			a.regex = new("ord.*")
			resp := b.ConsumerGroupHeartbeat(t.Context(), a.full(), ClientInfo{Principal: principal})
			if got := len(resp.Assignment.Topics); got != topics {
				t.Errorf("%s is assigned %d topics, want %d", principal, got, topics)
			}
		})
	}
}

func TestNewTopicIsAssignedAfterARefusedWrite(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		a := b.agent("later")
		want(t, "join", a.join(), protocol.None)
		b.images.apply(t, topicRecords(5, "later", 1)...)
		b.refuseNextWrite()
		want(t, "heartbeat", a.beat(), protocol.CoordinatorNotAvailable)
		want(t, "heartbeat", a.beat(), protocol.None)
		a.wantOwned(parts(5, 0))
	})
}

func TestRefusedExpiryIsRetried(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		a := b.agent("orders")
		a.instance = new("i")
		want(t, "join", a.join(), protocol.None)
		b.refuseNextWrite()
		time.Sleep(b.cfg.ConsumerSessionTimeout + 2*writeRetry)
		if g := b.describeConsumers("g"); len(g.Members) != 0 || g.Epoch != a.epoch+1 {
			t.Errorf("got %d members in epoch %d, want none in %d", len(g.Members), g.Epoch, a.epoch+1)
		}
		if n := peek(t, b, func(m *machine) int { return len(m.consumer("g").instances) }); n != 0 {
			t.Error("the instance id is still reserved")
		}
	})
}

func TestRevocationTimeoutStartsWithTheRevocation(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		slow := b.agent("orders")
		want(t, "join", slow.join(), protocol.None)
		time.Sleep(session)
		want(t, "join", b.agent("orders").join(), protocol.None)
		wantRemovedAfter(t, rebalanceTimeout, func() protocol.ErrorCode { return slow.take(slow.request()) })
	})
}

// A member may regain a partition in the step in which it confirms the revocation.
func TestRegainedPartitionHasANewAssignmentEpoch(t *testing.T) {
	both := parts(1, 0, 1)
	from := currentAssignment{epoch: 1, state: revoking, assigned: both[:1], revoked: both[1:], since: map[partition]int32{both[0]: 1, both[1]: 1}}
	got := reconcile(from, target{3, both}, &from.assigned, func(partition) bool { return true })
	if kept, regained := got.assignedIn(both[0]), got.assignedIn(both[1]); kept != 1 || regained != 3 {
		t.Errorf("assignment epochs are %d and %d, want 1 and 3", kept, regained)
	}
}
