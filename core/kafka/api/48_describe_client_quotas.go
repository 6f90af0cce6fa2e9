package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/protocol"
)

// ipEntity is Kafka's entity type for connection rates. Such quotas cannot be set here, so it
// matches nothing.
const ipEntity = "ip"

// describeClientQuotas answers DescribeClientQuotas (key 48, KIP-546), v0 and v1.
func (a *securityAPI) describeClientQuotas(_ context.Context, _ *Session, req *kmsg.DescribeClientQuotasRequest) (*kmsg.DescribeClientQuotasResponse, error) {
	resp := kmsg.NewPtrDescribeClientQuotasResponse()
	if resp.ErrorCode, resp.ErrorMessage = codeAndMessage(checkQuotaFilter(req)); resp.ErrorCode != 0 {
		return resp, nil
	}
	resp.Entries = []kmsg.DescribeClientQuotasResponseEntry{} // null would indicate an error
	quotas := a.images.Current().Quotas()
	for _, e := range quotas.Entities() {
		if !matchesQuotaFilter(req, e) {
			continue
		}
		var out kmsg.DescribeClientQuotasResponseEntry
		for entityType, name := range e.Parts {
			out.Entity = append(out.Entity, kmsg.DescribeClientQuotasResponseEntryEntity{Type: entityType, Name: name})
		}
		for kind, rate := range quotas[e] {
			if rate > 0 {
				out.Values = append(out.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: quota.Kind(kind).String(), Value: rate})
			}
		}
		resp.Entries = append(resp.Entries, out)
	}
	return resp, nil
}

func checkQuotaFilter(req *kmsg.DescribeClientQuotasRequest) error {
	seen := map[string]bool{}
	for _, c := range req.Components {
		switch {
		case c.EntityType != quota.UserType && c.EntityType != quota.ClientIDType && c.EntityType != ipEntity:
			return protocol.Errorf(protocol.UnsupportedVersion, "unknown entity type %.64q: use user or client-id", c.EntityType)
		case seen[c.EntityType]:
			return protocol.Errorf(protocol.InvalidRequest, "entity type %s is given twice", c.EntityType)
		case c.MatchType < kmsg.QuotasMatchTypeExact || c.MatchType > kmsg.QuotasMatchTypeAny:
			return protocol.Errorf(protocol.InvalidRequest, "unknown match type %d", c.MatchType)
		case (c.MatchType == kmsg.QuotasMatchTypeExact) != (c.Match != nil):
			return protocol.Errorf(protocol.InvalidRequest, "an exact match needs a name, and other matches take none")
		}
		seen[c.EntityType] = true
	}
	return nil
}

// matchesQuotaFilter reports whether the entity has every component and, if the filter is strict,
// no other part.
func matchesQuotaFilter(req *kmsg.DescribeClientQuotasRequest, e quota.Entity) bool {
	parts, matched := 0, 0
	for entityType, name := range e.Parts {
		parts++
		for _, c := range req.Components {
			if c.EntityType == entityType && (c.MatchType == kmsg.QuotasMatchTypeAny || quota.NameOf(c.Match) == quota.NameOf(name)) {
				matched++
			}
		}
	}
	return matched == len(req.Components) && (!req.Strict || matched == parts)
}
