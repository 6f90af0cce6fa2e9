package mirror

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/quota"
)

// A quota and a denial on "pay" were copied. The source has neither, unless a case gives another response.
func TestWhenCopiedRulesAreRemoved(t *testing.T) {
	q := metadata.ClientQuotaRecord{Entity: quota.Entity{User: quota.Named("a")}, Kind: quota.Produce, Rate: 5}
	denial, denied := bindings("deny:pay")[0], kerr.ClusterAuthorizationFailed.Code
	quotaOf := func(rate float64) kmsg.Response {
		return &kmsg.DescribeClientQuotasResponse{Entries: []kmsg.DescribeClientQuotasResponseEntry{{
			Entity: []kmsg.DescribeClientQuotasResponseEntryEntity{{Type: "user", Name: new("a")}},
			Values: []kmsg.DescribeClientQuotasResponseEntryValue{{Key: "producer_byte_rate", Value: rate}},
		}}}
	}
	for name, tt := range map[string]struct {
		states   string
		response kmsg.Response
		removed  string
		inPlace  bool
	}{
		"removed at the source": {"live", nil, "quota denial", true},
		"the quota remains":     {"live", quotaOf(5), "denial", true},
		"unreadable quotas":     {"live", &kmsg.DescribeClientQuotasResponse{ErrorCode: denied}, "denial", true},
		"unreadable ACLs":       {"live", &kmsg.DescribeACLsResponse{ErrorCode: denied}, "", false},
		"an unreadable layout":  {"new", &kmsg.MetadataResponse{}, "", false},
		"another cluster":       {"new", &kmsg.MetadataResponse{ClusterID: new("other"), Brokers: make([]kmsg.MetadataResponseBroker, 1)}, "", false},
		"a reinstalled source":  {"recreated", nil, "", false},
		"a waiting topic":       {"waiting", nil, "quota", true},
		"after a promotion":     {"live promoted", nil, "denial", true},
	} {
		t.Run(name, func(t *testing.T) {
			v, img := scene(t, tt.states, q, metadata.ACLRecord{Binding: denial},
				metadata.MirrorMarkRecord{Source: "old", Kind: metadata.QuotaMark, Name: quotaMark(q)},
				metadata.MirrorMarkRecord{MirrorMark: metadata.MarkOfACL("old", denial)})
			s := surround(t, v, img, &kmsg.DescribeClientQuotasResponse{}, &kmsg.DescribeACLsResponse{})
			if tt.response != nil {
				s.responses = append(s.responses, tt.response)
			}
			inPlace := v.copyRules(t.Context())
			var removed []string
			for _, rule := range s.rules {
				switch {
				case rule.Quota != nil && rule.Quota.Rate == 0:
					removed = append(removed, "quota")
				case rule.ACL != nil && rule.ACL.Remove:
					removed = append(removed, "denial")
				default:
					t.Errorf("added %s", rule.Mark)
				}
			}
			if got := strings.Join(removed, " "); got != tt.removed || inPlace != tt.inPlace {
				t.Errorf("got %q, %t, want %q, %t; failures: %v", got, inPlace, tt.removed, tt.inPlace, v.failures)
			}
		})
	}
}

// The source is Kafka 3.9, and has one rule on "pay" for a subnet.
func TestInertRulesStayInert(t *testing.T) {
	for name, tt := range map[string]struct {
		rule, state       string
		copied, own, open bool
		want              string
		named             bool
	}{
		"a grant":                  {rule: "allow:pay", state: "live", named: true},
		"a denial":                 {rule: "deny:pay", state: "live", named: true},
		"a topic yet to be copied": {rule: "deny:pay", state: "new", named: true},
		"another topic":            {rule: "deny:pay", state: "own"},
		"copied by a release":      {rule: "allow:pay", state: "live", copied: true, want: "-10.0.0.0/8", named: true},
		"added by an operator":     {rule: "allow:pay", state: "live", own: true},
		"it keeps the others out":  {rule: "allow:pay", state: "live", open: true, want: "+0.0.0.0", named: true},
		"and did so before":        {rule: "deny:pay", state: "live", open: true, copied: true, want: "+0.0.0.0 -10.0.0.0/8", named: true},
	} {
		t.Run(name, func(t *testing.T) {
			b := bindings(tt.rule)[0]
			b.Host = "10.0.0.0/8"
			var records []metadata.Record
			if tt.copied || tt.own {
				records = append(records, metadata.ACLRecord{Binding: b})
			}
			if tt.copied {
				records = append(records, metadata.MirrorMarkRecord{MirrorMark: metadata.MarkOfACL("old", b)})
			}
			v, img := scene(t, tt.state, records...)
			v.cfg.Static = metadata.Static{"allow.everyone.if.no.acl.found": fmt.Sprint(tt.open)}
			s := surround(t, v, img, &kmsg.DescribeClientQuotasResponse{}, &kmsg.ApiVersionsResponse{}, &kmsg.DescribeACLsResponse{Resources: []kmsg.DescribeACLsResponseResource{{
				ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "pay", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
				ACLs: []kmsg.DescribeACLsResponseResourceACL{{Principal: b.Principal, Host: b.Host, Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionType(b.Permission)}},
			}}})
			inPlace := v.copyRules(t.Context())
			var changes []string
			for _, rule := range s.rules {
				changes = append(changes, map[bool]string{false: "+", true: "-"}[rule.ACL.Remove]+rule.ACL.Binding.Host)
			}
			notes := strings.Join(v.notes, "\n")
			if got := strings.Join(changes, " "); !inPlace || got != tt.want || (notes != "") != tt.named || tt.named && !strings.Contains(notes, b.String()) {
				t.Errorf("got the changes %q and the notes %q, want %q; failures: %v", got, notes, tt.want, v.failures)
			}
		})
	}
}

// A copied ACL that no longer belongs here is removed, even if the source still has it.
func TestWhichCopiedGrantsStay(t *testing.T) {
	onCluster := func(op acl.Operation) func(*acl.Binding) {
		return func(b *acl.Binding) { b.Pattern.Type, b.Pattern.Name, b.Operation = acl.Cluster, "kafka-cluster", op }
	}
	for name, tt := range map[string]struct {
		state       string
		change      func(*acl.Binding)
		open, stays bool
	}{
		"a mirrored topic":              {state: "live", stays: true},
		"a topic yet to be copied":      {state: "new", stays: true},
		"this cluster's own topic":      {state: "own"},
		"a grant that keeps others out": {state: "own", open: true, stays: true},
		"idempotent writes":             {change: onCluster(acl.IdempotentWrite), stays: true},
		"altering the cluster":          {change: onCluster(acl.Alter)},
		"a subnet":                      {change: func(b *acl.Binding) { b.Host = "192.0.2.0/24" }, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			theirs := bindings("allow:pay")
			if tt.change != nil {
				tt.change(&theirs[0])
			}
			v, img := scene(t, tt.state, metadata.ACLRecord{Binding: theirs[0]}, metadata.MirrorMarkRecord{MirrorMark: metadata.MarkOfACL("old", theirs[0])})
			v.cfg.Static = metadata.Static{"allow.everyone.if.no.acl.found": fmt.Sprint(tt.open)}
			scope := v.aclScope(img, v.layout)
			if changes := scope.changes(v.acls(scope, theirs)); (len(changes) == 0) != tt.stays {
				t.Errorf("got %d changes; want it to stay: %t", len(changes), tt.stays)
			}
		})
	}
}
