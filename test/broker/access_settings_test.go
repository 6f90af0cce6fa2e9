package broker_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/test/must"
)

// The permission to change settings must not be a way to all other permissions.
func TestChangingAccessNeedsAlter(t *testing.T) {
	b := startSecured(t)
	alice := kadm.NewClient(b.as(t, "alice"))
	set := func(name, value string) error {
		altered, err := alice.AlterBrokerConfigs(b.ctx, []kadm.AlterConfig{{Name: name, Value: &value}})
		must.NoError(t, err)
		return altered[0].Err
	}
	b.setACLs(t, rule(acl.Allow, acl.AlterConfigs, acl.Cluster, acl.TheCluster.Name))
	must.NoError(t, set("log.retention.hours", "-1"))
	for name, value := range map[string]string{settings.SuperUsers: "User:alice", settings.Authorizer: "false", settings.MappingRules: "RULE:.*/root/"} {
		if err := set(name, value); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("%s: got %v, want a denial", name, err)
		}
	}
	b.addACLs(t, rule(acl.Allow, acl.Alter, acl.Cluster, acl.TheCluster.Name))
	must.NoError(t, set(settings.SuperUsers, "User:alice"))
	_, err := alice.CreateTopic(b.ctx, 1, 1, nil, "hers")
	must.NoError(t, err)
}
