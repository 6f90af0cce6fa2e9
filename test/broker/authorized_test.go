package broker_test

import (
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// Without an authorizer a client may do everything, and is told so if it asks.
func TestAuthorizedOperations(t *testing.T) {
	b := startBroker(t, nil)
	ctx, client := within(t, 30*time.Second), b.client(t)
	adm := kadm.NewClient(client)
	_, err := adm.CreateTopic(ctx, 1, 1, nil, "orders")
	must.NoError(t, err)
	_, err = adm.CommitOffsets(ctx, "billing", kadm.Offsets{"orders": {0: {Topic: "orders", At: 0, LeaderEpoch: -1}}})
	must.NoError(t, err)
	for _, asked := range []bool{true, false} {
		want := []int32{8096, 3576, 3576, 3400}
		if !asked {
			want = []int32{math.MinInt32, math.MinInt32, math.MinInt32, math.MinInt32}
		}
		cluster := kmsg.NewPtrDescribeClusterRequest()
		cluster.IncludeClusterAuthorizedOperations = asked
		described, err := cluster.RequestWith(ctx, client)
		must.NoError(t, err)
		topics := kmsg.NewPtrMetadataRequest()
		topics.IncludeTopicAuthorizedOperations = asked
		topics.Topics = []kmsg.MetadataRequestTopic{{Topic: new("orders")}, {Topic: new("unknown")}}
		listed, err := topics.RequestWith(ctx, client)
		must.NoError(t, err)
		groups := kmsg.NewPtrDescribeGroupsRequest()
		groups.IncludeAuthorizedOperations, groups.Groups = asked, []string{"billing"}
		members, err := groups.RequestWith(ctx, client)
		must.NoError(t, err)
		got := []int32{
			described.ClusterAuthorizedOperations, listed.Topics[0].AuthorizedOperations,
			listed.Topics[1].AuthorizedOperations, members.Groups[0].AuthorizedOperations,
		}
		for i := range want {
			if got[i] != want[i] {
				t.Errorf("asked %v: got %v, want %v", asked, got, want)
				break
			}
		}
	}
}

// ACL requests get the same responses as from Kafka without an authorizer.
func TestNoAuthorizer(t *testing.T) {
	b := startBroker(t, nil)
	ctx, client := within(t, 30*time.Second), b.client(t)
	described, err := kmsg.NewPtrDescribeACLsRequest().RequestWith(ctx, client)
	must.NoError(t, err)
	create := kmsg.NewPtrCreateACLsRequest()
	create.Creations = make([]kmsg.CreateACLsRequestCreation, 2)
	created, err := create.RequestWith(ctx, client)
	must.NoError(t, err)
	remove := kmsg.NewPtrDeleteACLsRequest()
	remove.Filters = make([]kmsg.DeleteACLsRequestFilter, 1)
	removed, err := remove.RequestWith(ctx, client)
	must.NoError(t, err)
	if len(created.Results) != 2 || len(removed.Results) != 1 {
		t.Fatalf("got %+v and %+v", created, removed)
	}
	for _, code := range []int16{described.ErrorCode, created.Results[1].ErrorCode, removed.Results[0].ErrorCode} {
		if protocol.ErrorCode(code) != protocol.SecurityDisabled {
			t.Errorf("got %v, want SECURITY_DISABLED", protocol.ErrorCode(code))
		}
	}
}
