package controller

import (
	"cmp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/protocol"
)

// denyBob returns a rule that is accepted.
func denyBob() acl.Binding {
	return acl.Binding{Pattern: acl.Pattern{Type: acl.Topic, Kind: acl.Literal, Name: "t"}, Principal: "User:bob", Host: "*", Operation: acl.All, Permission: acl.Deny}
}

// createACL returns the error message, or "" if the rule is accepted.
func createACL(r *trial, b acl.Binding) string {
	result := r.security.createACLs(&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceType(b.Pattern.Type), ResourcePatternType: kmsg.ACLResourcePatternType(b.Pattern.Kind), ResourceName: b.Pattern.Name,
		Principal: b.Principal, Host: b.Host, Operation: kmsg.ACLOperation(b.Operation), PermissionType: kmsg.ACLPermissionType(b.Permission),
	}}}).Results[0]
	return *cmp.Or(result.ErrorMessage, new(""))
}

func wantRefusal(t *testing.T, what any, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%q: got the error %q, want %q", what, got, want)
	}
}

func TestMistypedUsersAreRefused(t *testing.T) {
	const shorten, lower = `RULE:^CN=([^,]+),O=Example$/$1/,DEFAULT`, `RULE:^(.*)$/$1/L`
	for _, tt := range []struct{ name, rules, want string }{
		{name: "bob"},
		{name: "ANONYMOUS"},
		{name: "Zoë van Dijk"},
		{name: "bob@example.com"},
		{name: "system:serviceaccount:shop:bob"},
		{name: "q83v/o=="},
		{name: "CN=*.example.com"},
		{name: `CN=bob\ ,O=Acme\, Inc+OU=a\=b,2.5.4.5=#130137`},
		{name: "user:bob", want: "principal type"},
		{name: "User:bob", want: "principal type"},
		{name: "CN=a,User:CN=b", want: "principal type"},
		{name: "Group:ops", want: "only users"},
		{name: "role:admin", want: "only users"},
		{name: "system:serviceaccount:group:bob"},
		{name: "b*b", want: "not patterns"},
		{name: "CN=*,O=Example", want: "not patterns"},
		{name: "alice,bob", want: "is a list"},
		{name: " bob", want: "spaces"},
		{name: "bob\r", want: "invisible"},
		{name: "\ufeffbob", want: "invisible"},
		{name: `"bob"`, want: "quotes"},
		{name: "CN%3Dbob", want: "percent-encoded"},
		{name: "anonymous", want: "ANONYMOUS"},
		{name: "CN=bob, O=Example", want: "written as CN=bob,O=Example,"},
		{name: "cn = bob,o=Example", want: "written as CN=bob,O=Example,"},
		{name: `CN=Zo\C3\AB,O="Acme, Inc"`, want: `written as CN=Zoë,O=Acme\, Inc,`},
		{name: "/O=Example/CN=bob", want: "RFC 2253"},
		{name: "CN=bob,O=Acme, Inc", want: "RFC 2253"},
		{name: "CN=a;CN=b", want: "RFC 2253"},
		{name: "emailAddress=bob@example.com,CN=bob", want: "OID=#hex"},
		{name: "CN=bob,O=Example", rules: shorten, want: `into the user "bob"`},
		{name: "CN=bob,O=Other", rules: shorten},
		{name: "cn=bob,o=example", rules: lower},
		{name: "CN=bob,O=Example", rules: lower, want: `into the user "cn=bob,o=example"`},
	} {
		r, rule := emptyRound(t), denyBob()
		r.static, rule.Principal = metadata.Static{"ssl.principal.mapping.rules": tt.rules}, acl.UserPrefix+tt.name
		wantRefusal(t, tt.name, createACL(r, rule), tt.want)
		limit := func() protocol.ErrorCode {
			return alterQuota(r, false, quotaTarget{{Type: "user", Name: &tt.name}}, kilobyte)
		}
		if got := limit(); (got == protocol.None) != (tt.want == "") {
			t.Errorf("a quota for %q: got %v, want the error %q", tt.name, got, tt.want)
		}
		wantCode(t, "create the user", upsert(r, password(tt.name, 4096)), protocol.None)
		wantRefusal(t, "existing user "+tt.name, createACL(r, rule), "")
		wantCode(t, "a quota for an existing user", limit(), protocol.None)
	}
}

func TestDenyRulesForNoRequestAreRefused(t *testing.T) {
	for want, changes := range map[string][]func(*acl.Binding){
		"": {
			func(b *acl.Binding) { b.Principal, b.Pattern.Name = acl.Everyone, "*" },
			func(b *acl.Binding) { b.Pattern.Type, b.Pattern.Name = acl.Group, "a b,c" },
			func(b *acl.Binding) {
				b.Pattern.Type, b.Pattern.Name, b.Operation = acl.Cluster, acl.TheCluster.Name, acl.Delete
			},
		},
		"groups and roles":   {func(b *acl.Binding) { b.Principal = "Group:ops" }, func(b *acl.Binding) { b.Principal = " User:bob" }},
		"no topic can match": {func(b *acl.Binding) { b.Pattern.Name = "a b" }, func(b *acl.Binding) { b.Pattern.Name = "a,b" }},
		"is a wildcard only": {
			func(b *acl.Binding) { b.Pattern.Type, b.Pattern.Name = acl.Group, "shop*" },
			func(b *acl.Binding) { b.Pattern.Kind, b.Pattern.Name = acl.Prefixed, "*" },
		},
		"surrounding spaces": {func(b *acl.Binding) { b.Pattern.Type, b.Pattern.Name = acl.Group, "shop " }},
		"has no operation":   {func(b *acl.Binding) { b.Pattern.Type, b.Operation = acl.Group, acl.Write }},
		"use * for all":      {func(b *acl.Binding) { b.Host = "0.0.0.0" }, func(b *acl.Binding) { b.Host = "[::]" }},
	} {
		for _, change := range changes {
			r, rule := emptyRound(t), denyBob()
			change(&rule)
			wantRefusal(t, rule, createACL(r, rule), want)
			rule.Permission = acl.Allow
			wantRefusal(t, rule, createACL(r, rule), "")
		}
	}
}

func TestDeniedHostsInEverySpelling(t *testing.T) {
	for client, spellings := range map[string][]string{
		"192.0.2.7":    {"192.0.2.7", " 192.0.2.7 ", "::ffff:192.0.2.7", "::FFFF:c000:207", "[::ffff:192.0.2.7]", " * "},
		"2001:db8::a":  {"2001:db8:0:0:0:0:0:a", "2001:0DB8::000A", "[2001:db8::a]", "\t2001:db8::a\n"},
		"fe80::1%eth0": {"fe80::1", "fe80::1%2", "[fe80::1%eth0]"},
		"": { // refused
			"localhost", "192.0.2.0/33", "192.0.2.0/255.255.255.0", "192.0.2.*", "192.0.2.7:9092", "192.000.002.007", "192.0.2.7,192.0.2.8", "[192.0.2.7]", "",
			"[::1]:9092", "fe80::%eth0/64", "fe80::1%eth0,fe80::2",
		},
	} {
		for _, host := range spellings {
			r, rule := emptyRound(t), denyBob()
			rule.Host = host
			refusal := createACL(r, rule)
			d := (&acl.Policy{Enabled: true}).Decide(r.delta.ACLs(), acl.Client{Principal: rule.Principal, Host: client}, acl.Read, acl.Resource{Type: acl.Topic, Name: "t"})
			if client == "" {
				wantRefusal(t, host, refusal, "must be one IP address")
			} else if d.Reason != acl.Rule {
				t.Errorf("host %q: got the error %q and %+v, want a rule that denies %s", host, refusal, d, client)
			}
		}
	}
}

func TestQuotaNamesAreNotPatterns(t *testing.T) {
	r := emptyRound(t)
	for _, entityType := range []string{"user", "client-id"} {
		for _, name := range []string{"*", "shop-*", "<default>"} {
			wantCode(t, entityType+" "+name, alterQuota(r, false, quotaTarget{{Type: entityType, Name: &name}}, kilobyte), protocol.InvalidRequest)
		}
	}
	const odd = "a b/c*d%20,é "
	wantCode(t, "an odd client id", alterQuota(r, false, quotaTarget{{Type: "client-id", Name: new(odd)}}, kilobyte), protocol.None)
	if _, ok := r.delta.Quotas().Limit(quota.Produce, "bob", odd); !ok {
		t.Errorf("the quota does not apply to the client id %q", odd)
	}
}

func TestStoredMistakesLoadAndCanBeRemoved(t *testing.T) {
	rule := denyBob()
	rule.Principal = "User:bo*"
	r := testRound(image(t, metadata.ACLRecord{Binding: rule},
		metadata.ClientQuotaRecord{Entity: quota.Entity{User: quota.Named("bo*")}, Kind: quota.Produce, Rate: 1}))
	filter := acl.AnyBinding()
	filter.Principal = &rule.Principal
	if deleted, err := r.security.deleteMatching(filter); err != nil || len(deleted) != 1 {
		t.Errorf("deleted %v, %v; want the rule", deleted, err)
	}
	wantCode(t, "remove the quota", alterQuota(r, false, quotaTarget{{Type: "user", Name: new("bo*")}}, quotaOp{Key: kilobyte.Key, Remove: true}), protocol.None)
}
