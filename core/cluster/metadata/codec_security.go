package metadata

import (
	"cmp"
	"fmt"
	"math"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata/metadatapb"
	"github.com/quorate/quorate/core/cluster/quota"
)

func encodeScramCredential(rec ScramCredentialRecord) *metadatapb.ScramCredential {
	out := &metadatapb.ScramCredential{User: rec.User, Mechanism: int32(rec.Mechanism), Remove: rec.Credential == nil}
	if c := rec.Credential; c != nil {
		out.Salt, out.StoredKey, out.ServerKey, out.Iterations = c.Salt, c.StoredKey, c.ServerKey, c.Iterations
	}
	return out
}

func decodeScramCredential(c *metadatapb.ScramCredential) (Record, error) {
	rec := ScramCredentialRecord{User: c.GetUser(), Mechanism: ScramMechanism(c.GetMechanism())}
	if !c.GetRemove() {
		rec.Credential = &ScramCredential{Salt: c.GetSalt(), StoredKey: c.GetStoredKey(), ServerKey: c.GetServerKey(), Iterations: c.GetIterations()}
	}
	return rec, checkEnums(math.MaxInt8, c.GetMechanism())
}

func encodeACL(rec ACLRecord) *metadatapb.Acl {
	b := rec.Binding
	return &metadatapb.Acl{
		ResourceType: int32(b.Pattern.Type), PatternType: int32(b.Pattern.Kind), ResourceName: b.Pattern.Name,
		Principal: b.Principal, Host: b.Host, Operation: int32(b.Operation), Permission: int32(b.Permission), Remove: rec.Remove,
	}
}

func decodeACL(a *metadatapb.Acl) (Record, error) {
	rec := ACLRecord{Remove: a.GetRemove(), Binding: acl.Binding{
		Pattern:   acl.Pattern{Type: acl.ResourceType(a.GetResourceType()), Kind: acl.PatternType(a.GetPatternType()), Name: a.GetResourceName()},
		Principal: a.GetPrincipal(), Host: a.GetHost(), Operation: acl.Operation(a.GetOperation()), Permission: acl.Permission(a.GetPermission()),
	}}
	return rec, checkEnums(math.MaxInt8, a.GetResourceType(), a.GetPatternType(), a.GetOperation(), a.GetPermission())
}

func encodeClientQuota(rec ClientQuotaRecord) *metadatapb.ClientQuota {
	e := rec.Entity
	return &metadatapb.ClientQuota{
		UserScope: int32(e.User.Scope), User: e.User.Value, ClientIdScope: int32(e.ClientID.Scope), ClientId: e.ClientID.Value,
		Key: rec.Kind.String(), Rate: rec.Rate,
	}
}

func decodeClientQuota(q *metadatapb.ClientQuota) (Record, error) {
	kind, err := quota.ParseKind(q.GetKey())
	rec := ClientQuotaRecord{Kind: kind, Rate: q.GetRate(), Entity: quota.Entity{
		User:     quota.Name{Scope: quota.Scope(q.GetUserScope()), Value: q.GetUser()},
		ClientID: quota.Name{Scope: quota.Scope(q.GetClientIdScope()), Value: q.GetClientId()},
	}}
	return rec, cmp.Or(err, checkEnums(int32(quota.One), q.GetUserScope(), q.GetClientIdScope()))
}

// checkEnums refuses values that a conversion to int8 could turn into valid ones.
func checkEnums(highest int32, values ...int32) error {
	for _, v := range values {
		if v < 0 || v > highest {
			return fmt.Errorf("enumeration value %d is out of range", v)
		}
	}
	return nil
}
