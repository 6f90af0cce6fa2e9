package controller

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/protocol"
)

type (
	upsertion   = kmsg.AlterUserSCRAMCredentialsRequestUpsertion
	quotaOp     = kmsg.AlterClientQuotasRequestEntryOp
	quotaTarget = []kmsg.AlterClientQuotasRequestEntryEntity
)

func emptyRound(t *testing.T) *trial {
	return testRound(image(t))
}

func password(user string, iterations int32) upsertion {
	return upsertion{Name: user, Mechanism: 1, Iterations: iterations, Salt: []byte("salt"), SaltedPassword: make([]byte, 32)}
}

func upsert(r *trial, changes ...upsertion) protocol.ErrorCode {
	return code(r.security.alterScramCredentials(&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: changes}).Results[0].ErrorCode)
}

func allowRead(r *trial, topic string) protocol.ErrorCode {
	return code(r.security.createACLs(&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: topic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:a", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}).Results[0].ErrorCode)
}

func alterQuota(r *trial, validateOnly bool, entity quotaTarget, ops ...quotaOp) protocol.ErrorCode {
	req := &kmsg.AlterClientQuotasRequest{ValidateOnly: validateOnly, Entries: []kmsg.AlterClientQuotasRequestEntry{{Entity: entity, Ops: ops}}}
	return code(r.security.alterClientQuotas(req).Entries[0].ErrorCode)
}

var (
	defaultUser = quotaTarget{{Type: "user"}}
	kilobyte    = quotaOp{Key: "producer_byte_rate", Value: 1000}
)

func TestRefusedSecurityChangesWriteNothing(t *testing.T) {
	r := emptyRound(t)
	short := password("a", 4096)
	short.Mechanism = 2
	for want, cases := range map[protocol.ErrorCode][]protocol.ErrorCode{
		protocol.UnacceptableCredential: {
			upsert(r, password("a", 4095)), upsert(r, password("a", 16385)), upsert(r, password("", 4096)),
			upsert(r, password("\xff", 4096)), upsert(r, password("a", 4096), short),
		},
		protocol.UnsupportedSASLMechanism: {upsert(r, upsertion{Name: "a", Mechanism: 3})},
		protocol.DuplicateResource:        {upsert(r, password("a", 4096), password("a", 8192))},
		protocol.InvalidRequest: {
			allowRead(r, ""), code(r.security.deleteACLs(&kmsg.DeleteACLsRequest{Filters: make([]kmsg.DeleteACLsRequestFilter, 1)}).Results[0].ErrorCode),
			alterQuota(r, false, nil, kilobyte), alterQuota(r, false, quotaTarget{{Type: "ip"}}, kilobyte),
			alterQuota(r, false, quotaTarget{{Type: "user"}, {Type: "user"}}, kilobyte),
			alterQuota(r, false, quotaTarget{{Type: "user", Name: new("\xff")}}, kilobyte),
			alterQuota(r, false, defaultUser, kilobyte, kilobyte), alterQuota(r, false, defaultUser, kilobyte, quotaOp{Key: "speed", Value: 1}),
			alterQuota(r, false, defaultUser, quotaOp{Key: kilobyte.Key, Value: 1.5}), alterQuota(r, false, defaultUser, quotaOp{Key: kilobyte.Key}),
			alterQuota(r, false, defaultUser, quotaOp{Key: "request_percentage", Value: math.NaN()}),
		},
		protocol.None: {alterQuota(r, true, defaultUser, kilobyte)},
	} {
		for i, got := range cases {
			if got != want {
				t.Errorf("case %d: got %v, want %v", i, got, want)
			}
		}
	}
	if len(r.steps) > 0 {
		t.Errorf("got records %v, want none", r.steps)
	}
}

func TestAddAndRemoveSecurityEntries(t *testing.T) {
	r := emptyRound(t)
	for i, got := range []protocol.ErrorCode{
		upsert(r, password("a", 16384)), allowRead(r, "a"), allowRead(r, "a"), allowRead(r, "b"), alterQuota(r, false, defaultUser, kilobyte),
	} {
		if got != protocol.None {
			t.Fatalf("change %d: %v", i, got)
		}
	}
	c, _ := r.delta.ScramCredential("a", metadata.ScramSHA256)
	if limit, _ := r.delta.Quotas().Limit(quota.Produce, "a", ""); c.Iterations != 16384 || limit.Rate != 1000 || len(r.steps) != 4 {
		t.Fatalf("got records %v, want a credential, two ACLs and a quota", r.steps)
	}

	remove := &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "a", Mechanism: 1}}}
	for _, want := range []protocol.ErrorCode{protocol.None, protocol.ResourceNotFound} {
		if got := code(r.security.alterScramCredentials(remove).Results[0].ErrorCode); got != want {
			t.Errorf("remove the credential: %v, want %v", got, want)
		}
	}
	filter := kmsg.DeleteACLsRequestFilter{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1, ResourceName: new("a")}
	deleted := r.security.deleteACLs(&kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{filter}}).Results[0].MatchingACLs
	alterQuota(r, false, defaultUser, quotaOp{Key: kilobyte.Key, Remove: true})
	if len(deleted) != 1 || r.delta.ACLs().Len() != 1 || r.delta.ScramUserCount() != 0 || len(r.delta.Quotas()) != 0 {
		t.Errorf("deleted %v and wrote %v; want one ACL deleted, one left, and no users or quotas", deleted, r.steps)
	}
}

// nearlyFull returns a round with room for one more of the entries that entry creates.
func nearlyFull(t *testing.T, entry func(name string) metadata.Record) *trial {
	r := emptyRound(t)
	for n := range maxSecurityEntries - 1 {
		if err := r.delta.Replay(entry(strconv.Itoa(n))); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func TestACLLimits(t *testing.T) {
	r := nearlyFull(t, func(name string) metadata.Record {
		pattern := acl.Pattern{Type: acl.Topic, Kind: acl.Literal, Name: name}
		return metadata.ACLRecord{Binding: acl.Binding{Pattern: pattern, Operation: acl.Read, Permission: acl.Allow}}
	})
	wantCode(t, "the last ACL", allowRead(r, "a"), protocol.None)
	wantCode(t, "one too many", allowRead(r, "b"), protocol.PolicyViolation)
	wantCode(t, "an existing ACL", allowRead(r, "a"), protocol.None)

	// Invalid filters count towards the limit without the cost of a search.
	const most = maxACLVisits / maxSecurityEntries
	for n, want := range map[int]protocol.ErrorCode{most: protocol.InvalidRequest, most + 1: protocol.PolicyViolation} {
		resp := r.security.deleteACLs(&kmsg.DeleteACLsRequest{Filters: make([]kmsg.DeleteACLsRequestFilter, n)})
		wantCode(t, fmt.Sprint(n, " filters"), code(resp.Results[0].ErrorCode), want)
	}
}

func TestUserLimits(t *testing.T) {
	r := nearlyFull(t, func(name string) metadata.Record {
		return metadata.ScramCredentialRecord{User: name, Mechanism: metadata.ScramSHA256, Credential: &metadata.ScramCredential{}}
	})
	largest := password(strings.Repeat("a", maxUserBytes), 4096)
	largest.Salt = make([]byte, maxSaltBytes)
	wantCode(t, "the last user, with the longest name and salt", upsert(r, largest), protocol.None)
	wantCode(t, "one too many", upsert(r, password("b", 4096)), protocol.PolicyViolation)
	wantCode(t, "an existing user", upsert(r, password("0", 4096)), protocol.None)
}

func TestQuotaLimit(t *testing.T) {
	r := nearlyFull(t, func(name string) metadata.Record {
		return metadata.ClientQuotaRecord{Entity: quota.Entity{User: quota.Named(name)}, Kind: quota.Produce, Rate: 1}
	})
	other := quotaTarget{{Type: "client-id"}}
	wantCode(t, "the last entity", alterQuota(r, false, defaultUser, kilobyte), protocol.None)
	wantCode(t, "one too many", alterQuota(r, false, other, kilobyte), protocol.PolicyViolation)
	wantCode(t, "a removal", alterQuota(r, false, other, quotaOp{Key: kilobyte.Key, Remove: true}), protocol.None)
}
