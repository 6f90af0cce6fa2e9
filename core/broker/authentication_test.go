package broker

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/acl"
)

func TestStaleACLsAllowOnlyMonitoring(t *testing.T) {
	policy := acl.Policy{Enabled: true, AllowIfNoACL: true, SuperUsers: []string{"User:root"}}
	none, all := &acl.Set{}, &acl.Set{}
	all.Add(acl.Binding{
		Pattern:   acl.Pattern{Type: acl.Cluster, Kind: acl.Literal, Name: acl.TheCluster.Name},
		Principal: acl.Everyone, Host: acl.Wildcard, Operation: acl.All, Permission: acl.Allow,
	})
	for _, tt := range []struct {
		name, principal   string
		rules             *acl.Set
		alter, whileStale bool
	}{
		{"a super user alters", "User:root", none, true, true},
		{"a rule allows describing", "User:alice", all, false, true},
		{"a rule allows altering", "User:alice", all, true, false},
		{"no rules", "User:alice", none, false, false},
	} {
		for caughtUp, want := range map[bool]bool{true: true, false: tt.whileStale} {
			if got := mayAdminister(policy, caughtUp, tt.rules, acl.Client{Principal: tt.principal, Host: "127.0.0.1"}, tt.alter); got != want {
				t.Errorf("%s, caught up %v: got %v", tt.name, caughtUp, got)
			}
		}
	}
}
