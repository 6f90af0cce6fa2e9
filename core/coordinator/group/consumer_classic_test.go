package group

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// mixedGroup runs f on a consumer group whose first member never expires and consumes another topic.
// The classic member has not joined yet.
func mixedGroup(t *testing.T, f func(t *testing.T, b *broker, old *classicClient)) {
	t.Helper()
	scenario(t, func(c *Config) { c.ConsumerSessionTimeout = time.Hour }, func(t *testing.T, b *broker) {
		want(t, "join", b.agent("clicks").join(), protocol.None)
		f(t, b, b.oldClient())
	})
}

func TestDynamicMembersNeedAnIDFromVersion4(t *testing.T) {
	for _, tt := range []struct {
		version  int16
		instance *string
		want     protocol.ErrorCode
	}{{3, nil, protocol.None}, {4, nil, protocol.MemberIDRequired}, {5, new("i"), protocol.None}} {
		for _, group := range []string{"g", "classic"} {
			mixedGroup(t, func(t *testing.T, _ *broker, old *classicClient) {
				old.group, old.version, old.instance = group, tt.version, tt.instance
				want(t, fmt.Sprintf("join of %s, v%d", group, tt.version), old.joinOnce(), tt.want)
			})
		}
	}
}

func TestMemberMustSyncWithinItsRebalanceTimeout(t *testing.T) {
	for millis, limit := range map[int32]time.Duration{20_000: 20 * time.Second, 0: 0, -1: session} {
		for _, group := range []string{"g", "classic"} {
			mixedGroup(t, func(t *testing.T, b *broker, old *classicClient) {
				old.group, old.version = group, 3
				req := old.joinRequest()
				req.RebalanceTimeoutMillis = millis
				resp := b.JoinGroup(t.Context(), req, ClientInfo{})
				want(t, "join", protocol.ErrorCode(resp.ErrorCode), protocol.None)
				old.id, old.generation = resp.MemberID, resp.Generation
				wantRemovedAfter(t, limit, old.heartbeat)
			})
		}
	}
}

func TestSyncMustNameTheGroupsProtocol(t *testing.T) {
	for _, group := range []string{"g", "classic"} {
		mixedGroup(t, func(t *testing.T, b *broker, old *classicClient) {
			old.group = group
			want(t, "join", old.join(), protocol.None)
			for name, code := range map[string]protocol.ErrorCode{"range": protocol.None, "sticky": protocol.InconsistentGroupProtocol} {
				req := &kmsg.SyncGroupRequest{Version: 5, Group: group, MemberID: old.id, Generation: old.generation, Protocol: &name}
				want(t, group+" with "+name, protocol.ErrorCode(b.SyncGroup(t.Context(), req).ErrorCode), code)
			}
		})
	}
}

func TestClassicMembersNeedACommonProtocol(t *testing.T) {
	mixedGroup(t, func(t *testing.T, b *broker, old *classicClient) {
		want(t, "join", old.join(), protocol.None)
		other := b.oldClient()
		other.protocols = []string{"sticky"}
		want(t, "another protocol", other.join(), protocol.InconsistentGroupProtocol)
		want(t, "the same protocol", b.oldClient().join(), protocol.None)
		want(t, "sync of an outdated assignment", old.sync(), protocol.RebalanceInProgress)
	})
}

func TestClassicMemberRejoinsOnceItsPartitionIsFree(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		owner, old := b.agent("orders"), b.oldClient()
		want(t, "join", owner.join(), protocol.None)
		old.step()
		want(t, "heartbeat that starts the revocation", owner.beat(), protocol.None)
		want(t, "classic heartbeat", old.heartbeat(), protocol.None)
		want(t, "heartbeat that confirms it", owner.beat(), protocol.None)
		want(t, "classic heartbeat", old.heartbeat(), protocol.RebalanceInProgress)
	})
}

func TestCommitsExtendAClassicSession(t *testing.T) {
	mixedGroup(t, func(t *testing.T, b *broker, old *classicClient) {
		old.step()
		time.Sleep(session - time.Second)
		want(t, "commit", old.commit("orders", 0, 1), protocol.None)
		time.Sleep(session - time.Second)
		req := &kmsg.TxnOffsetCommitRequest{Version: 3, Group: "g", MemberID: old.id, Generation: old.generation}
		want(t, "commit in a transaction", b.txnCommitAs(req, 0, 2), protocol.None)
		time.Sleep(session - time.Second)
		want(t, "heartbeat", old.heartbeat(), protocol.None)
	})
}

func TestRemovalByInstanceID(t *testing.T) {
	mixedGroup(t, func(t *testing.T, b *broker, old *classicClient) {
		old.instance = new("i")
		old.step()
		req := &kmsg.LeaveGroupRequest{Version: 3, Group: "g", Members: []kmsg.LeaveGroupRequestMember{{InstanceID: old.instance}}}
		for _, code := range []protocol.ErrorCode{protocol.None, protocol.UnknownMemberID} {
			want(t, "leave", protocol.ErrorCode(b.LeaveGroup(t.Context(), req).Members[0].ErrorCode), code)
		}
		if got := b.describeConsumers("g").Epoch; got != old.generation+1 {
			t.Errorf("got epoch %d, want %d", got, old.generation+1)
		}
	})
}

func TestSilentMemberExpiresAfterAnUpgrade(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		old := b.oldClient()
		old.step()
		want(t, "join", b.agent("orders").join(), protocol.None)
		time.Sleep(session + time.Second)
		want(t, "heartbeat", old.heartbeat(), protocol.UnknownMemberID)
	})
}
