package broker_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/test/must"
)

// refresh has everything copied once, and returns the warnings.
func (m mirrored) refresh() string {
	m.t.Helper()
	plan, err := mirrors.Create.Do(m.ctx, m.root.SeedBrokers()[0], mirrors.Order{Source: "old", Topics: []string{"*"}, ACLs: new(true)})
	must.NoError(m.t, err)
	return strings.Join(plan.Warnings, "\n")
}

func (m mirrored) wantHidden(topic, user string) {
	m.t.Helper()
	resp, err := (&kmsg.MetadataRequest{}).RequestWith(m.ctx, m.as(m.t, user).SeedBrokers()[0])
	must.NoError(m.t, err)
	if strings.Contains(shown(resp), topic) {
		m.t.Fatalf("%s sees %s", user, topic)
	}
}

func TestRevocationOnAPromotedTopicHolds(t *testing.T) {
	m := startMirrored(t, nil)
	m.old.write(t, "refunds")
	m.old.addACLs(t, rule(acl.Allow, acl.Read, acl.Topic, "orders"))
	m.refresh()
	must.NoError(t, order(m, mirrors.Promote, mirrors.Promotion{Topics: []string{"orders"}, Force: true}))
	m.setACLs(t)
	m.refresh()
	m.wantHidden("orders", "alice")
}

func TestPromotedTopicKeepsItsDenials(t *testing.T) {
	m := startMirrored(t, nil)
	m.old.write(t, "refunds")
	m.old.addACLs(t, rule(acl.Deny, acl.All, acl.Topic, "orders"))
	m.addACLs(t, rule(acl.Allow, acl.Read, acl.Topic, "*"))
	m.refresh()
	must.NoError(t, order(m, mirrors.Promote, mirrors.Promotion{Topics: []string{"orders"}, Force: true}))
	m.old.setACLs(t)
	m.refresh()
	m.wantHidden("orders", "alice")
}

func TestMirrorNamesGrantsThatItWillNotRevoke(t *testing.T) {
	m := startMirrored(t, nil)
	m.old.addACLs(t, rule(acl.Allow, acl.Read, acl.Topic, "orders"))
	m.refresh()
	if warnings := m.refresh(); strings.Contains(warnings, "revokes") {
		t.Errorf("the mirror warns of its own grant: %s", warnings)
	}
	must.NoError(t, order(m, mirrors.Delete, mirrors.Deletion{Source: "old", Topics: true}))
	if warnings := m.refresh(); !strings.Contains(warnings, "revokes") || !strings.Contains(warnings, "alice") {
		t.Errorf("the warnings omit the first mirror's grant: %s", warnings)
	}
}

func TestPromotionNeedsTheACLs(t *testing.T) {
	m := startMirrored(t, nil, rewriting(withGroups))
	denial := rule(acl.Deny, acl.Read, acl.Topic, "orders")
	denial.Principal = "User:@first"
	m.old.addACLs(t, denial)
	m.await(m.status, "Group:first")
	m.refused(order(m, mirrors.Promote, mirrors.Promotion{Topics: []string{"orders"}}), "Group:first")
}

func TestCreatingATopicKeepsItClosed(t *testing.T) {
	m := startMirrored(t, nil, func(c *broker.Config) { c.Static[settings.AllowIfNoACL] = "true" })
	m.old.addACLs(t, rule(acl.Allow, acl.All, acl.Topic, "payroll"))
	m.refresh()
	m.write(t, "payroll")
	m.refresh()
	m.wantHidden("payroll", "bob")
}

func TestOperatorsDenialOutlivesTheSources(t *testing.T) {
	m := startMirrored(t, nil)
	denial := rule(acl.Deny, acl.All, acl.Topic, "orders")
	m.old.addACLs(t, denial)
	m.refresh()
	m.addACLs(t, denial, rule(acl.Allow, acl.Read, acl.Topic, "*"))
	m.old.setACLs(t)
	m.refresh()
	m.wantHidden("orders", "alice")
}
