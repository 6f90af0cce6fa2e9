package controller

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// securityDecider changes ACLs, SCRAM credentials and quotas.
type securityDecider struct {
	draft *draft
}

const (
	// maxSecurityEntries is the limit on each of a cluster's ACLs, users and quota entities. Every
	// broker keeps them all in memory.
	maxSecurityEntries = 100_000
	// maxACLVisits bounds the number of filters times the number of ACLs in one DeleteAcls request,
	// because the controller decides nothing else meanwhile.
	maxACLVisits = 20_000_000
)

func errTooMany(what string) error {
	return protocol.Errorf(protocol.PolicyViolation, "the cluster has reached its limit of %d %s: remove some first", maxSecurityEntries, what)
}

func invalidRequest(err error) error { return protocol.Errorf(protocol.InvalidRequest, "%v", err) }

// createACLs answers CreateAcls (key 30). The valid bindings are committed together, so an allow
// never takes effect before a deny in the same request.
func (d *securityDecider) createACLs(req *kmsg.CreateACLsRequest) *kmsg.CreateACLsResponse {
	resp := kmsg.NewPtrCreateACLsResponse()
	resp.Results = make([]kmsg.CreateACLsResponseResult, len(req.Creations))
	var records, claims []metadata.Record
	var pending []*kmsg.CreateACLsResponseResult
	users := d.userNames()
	for i, c := range req.Creations {
		b := acl.Binding{
			Pattern:   acl.Pattern{Type: acl.ResourceType(c.ResourceType), Kind: acl.PatternType(c.ResourcePatternType), Name: c.ResourceName},
			Principal: c.Principal, Host: acl.CanonicalHost(c.Host), Operation: acl.Operation(c.Operation), Permission: acl.Permission(c.PermissionType),
		}
		out := &resp.Results[i]
		if err := checkBinding(b, users); err != nil {
			out.ErrorCode, out.ErrorMessage = result(invalidRequest(err))
		} else if !d.draft.delta.ACLs().Has(b) {
			records, pending = append(records, metadata.ACLRecord{Binding: b}), append(pending, out)
		} else if marks := d.claimDenial(b); len(marks) > 0 {
			claims, pending = append(claims, marks...), append(pending, out)
		}
	}
	err := errTooMany("ACLs")
	if d.draft.delta.ACLs().Len()+len(records) <= maxSecurityEntries {
		err = d.draft.stage(append(records, claims...)...)
	}
	for _, out := range pending {
		out.ErrorCode, out.ErrorMessage = result(err)
	}
	return resp
}

// claimDenial makes a copied denial the operator's own, so that it stays when the source drops it.
func (d *securityDecider) claimDenial(b acl.Binding) (records []metadata.Record) {
	img := d.draft.delta.Snapshot()
	for _, m := range img.Mirrors() {
		if mark := metadata.MarkOfACL(m.Source, b); b.Permission == acl.Deny && img.HasMirrorMark(mark) {
			records = append(records, metadata.MirrorMarkRecord{MirrorMark: mark, Remove: true})
		}
	}
	return records
}

// checkBinding refuses a deny rule that would apply to no request, because its author would believe
// that access is denied. Such an allow rule grants nothing, and is accepted so that another
// cluster's ACLs can be copied.
func checkBinding(b acl.Binding, users userNames) error {
	if err := b.Check(); err != nil || b.Permission != acl.Deny {
		return err
	}
	err := b.CheckResource()
	if name, isUser := strings.CutPrefix(b.Principal, acl.UserPrefix); !isUser {
		err = fmt.Errorf("no client has the principal %q: groups and roles are not supported, use User:name", b.Principal)
	} else if err == nil && b.Principal != acl.Everyone {
		err = users.check(name)
	}
	if err != nil {
		return fmt.Errorf("the rule would deny nothing: %w", err)
	}
	return nil
}

// deleteACLs answers DeleteAcls (key 31). A binding that matches several filters is reported for
// the first.
func (d *securityDecider) deleteACLs(req *kmsg.DeleteACLsRequest) *kmsg.DeleteACLsResponse {
	resp := kmsg.NewPtrDeleteACLsResponse()
	most := maxACLVisits / max(d.draft.delta.ACLs().Len(), 1)
	tooMany := protocol.Errorf(protocol.PolicyViolation, "the request has %d filters: send at most %d at a time", len(req.Filters), most)
	for _, f := range req.Filters {
		out, err := kmsg.NewDeleteACLsResponseResult(), error(tooMany)
		if len(req.Filters) <= most {
			out.MatchingACLs, err = d.deleteMatching(acl.Filter{
				Type: acl.ResourceType(f.ResourceType), Kind: acl.PatternType(f.ResourcePatternType), Name: f.ResourceName,
				Principal: f.Principal, Host: f.Host, Operation: acl.Operation(f.Operation), Permission: acl.Permission(f.PermissionType),
			})
		}
		out.ErrorCode, out.ErrorMessage = result(err)
		resp.Results = append(resp.Results, out)
	}
	return resp
}

func (d *securityDecider) deleteMatching(f acl.Filter) (deleted []kmsg.DeleteACLsResponseResultMatchingACL, err error) {
	if err := f.Check(); err != nil {
		return nil, invalidRequest(err)
	}
	var records []metadata.Record
	for _, b := range d.draft.delta.ACLs().Find(f) {
		records = append(records, metadata.ACLRecord{Binding: b, Remove: true})
		deleted = append(deleted, kmsg.DeleteACLsResponseResultMatchingACL{
			ResourceType: kmsg.ACLResourceType(b.Pattern.Type), ResourcePatternType: kmsg.ACLResourcePatternType(b.Pattern.Kind), ResourceName: b.Pattern.Name,
			Principal: b.Principal, Host: b.Host, Operation: kmsg.ACLOperation(b.Operation), PermissionType: kmsg.ACLPermissionType(b.Permission),
		})
	}
	if err := d.draft.stage(records...); err != nil {
		return nil, err
	}
	return deleted, nil
}
