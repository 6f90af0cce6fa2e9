package broker_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/protocol/adminrpc"
)

func TestScrubAndSkipFollowACLs(t *testing.T) {
	b := startSecured(t)
	cluster := func(o acl.Operation) acl.Binding { return rule(acl.Allow, o, acl.Cluster, acl.TheCluster.Name) }
	topic := func(o acl.Operation) acl.Binding { return rule(acl.Allow, o, acl.Topic, "orders") }
	noCluster, noTopic := kerr.ClusterAuthorizationFailed, kerr.TopicAuthorizationFailed
	alice := b.as(t, "alice").SeedBrokers()[0]
	for _, tt := range []struct {
		rules             []acl.Binding
		list, scrub, skip error
	}{
		{[]acl.Binding{topic(acl.Delete)}, noCluster, noCluster, noCluster},
		{[]acl.Binding{cluster(acl.Describe), topic(acl.Delete)}, nil, noCluster, noCluster},
		{[]acl.Binding{cluster(acl.Alter)}, noTopic, noTopic, noTopic},
		{[]acl.Binding{cluster(acl.Alter), topic(acl.Describe)}, nil, nil, noTopic},
		{[]acl.Binding{cluster(acl.Alter), topic(acl.Delete)}, nil, nil, nil},
	} {
		b.setACLs(t, tt.rules...)
		_, list := adminrpc.ListDamage.Do(b.ctx, alice, "orders")
		_, scrub := adminrpc.StartScrub.Do(b.ctx, alice, adminrpc.ScrubOrder{Topic: "orders"})
		if _, some := adminrpc.StartScrub.Do(b.ctx, alice, adminrpc.ScrubOrder{Partitions: map[string][]int32{"orders": {0}}}); !errors.Is(some, tt.scrub) {
			t.Errorf("with %v: scrub of a partition: %v", tt.rules, some)
		}
		_, skip := adminrpc.SkipDamage.Do(b.ctx, alice, adminrpc.PartitionRange{Topic: "orders"})
		if !errors.Is(list, tt.list) || !errors.Is(scrub, tt.scrub) || !errors.Is(skip, tt.skip) {
			t.Errorf("with %v: list: %v; scrub: %v; skip: %v", tt.rules, list, scrub, skip)
		}
	}
}
