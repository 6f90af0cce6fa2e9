package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// aclForm adds the ACLs of one rule.
type aclForm struct{ url.Values }

// Types returns the kinds of resource that the form offers.
func (aclForm) Types() []acl.ResourceType {
	return []acl.ResourceType{acl.Topic, acl.Group, acl.TransactionalID, acl.Cluster}
}

// Operations returns those that apply to any of the types.
func (aclForm) Operations() []acl.Operation {
	return []acl.Operation{
		acl.Read, acl.Write, acl.Create, acl.Delete, acl.Alter, acl.Describe, acl.DescribeConfigs, acl.AlterConfigs, acl.ClusterAction, acl.IdempotentWrite, acl.All,
	}
}

// Chosen reports whether an operation is ticked.
func (f aclForm) Chosen(o acl.Operation) bool {
	return slices.Contains(f.Values["operation"], o.String())
}

// bindings refuses an ACL that would match no request, since that would look like a protection or a permission.
func (f aclForm) bindings() ([]acl.Binding, error) {
	field := func(name string) string { return strings.TrimSpace(f.Get(name)) }
	user, host := strings.TrimPrefix(field("user"), acl.UserPrefix), cmp.Or(field("host"), acl.Wildcard)
	b := acl.Binding{Pattern: acl.Pattern{Kind: acl.Literal, Name: field("name")}, Principal: acl.UserPrefix + user, Permission: acl.Allow}
	at := slices.IndexFunc(f.Types(), func(t acl.ResourceType) bool { return t.String() == field("type") })
	switch effect := field("effect"); {
	case at < 0:
		return nil, invalid("choose the type of the resource")
	case effect == acl.Deny.String():
		b.Permission = acl.Deny
	case effect != acl.Allow.String():
		return nil, invalid("choose allow or deny")
	}
	if b.Pattern.Type = f.Types()[at]; b.Pattern.Type == acl.Cluster {
		if b.Pattern.Name != "" && b.Pattern.Name != acl.TheCluster.Name {
			return nil, invalid("the cluster has no name; leave that field empty")
		}
		b.Pattern.Name = acl.TheCluster.Name
	} else if field("prefixed") != "" {
		b.Pattern.Kind = acl.Prefixed
	}
	if err := acl.CheckUserName(user); err != nil && user != acl.Wildcard {
		return nil, invalid("the %w", err)
	}
	if err := acl.CheckHost(host); err != nil {
		return nil, invalid("the %w", err)
	}
	b.Host = acl.CanonicalHost(host)
	var all []acl.Binding
	for _, b.Operation = range slices.DeleteFunc(f.Operations(), func(o acl.Operation) bool { return !f.Chosen(o) }) {
		err := b.Check()
		if err == nil {
			err = b.CheckResource()
		}
		if err != nil {
			return nil, invalid("%w", err)
		}
		all = append(all, b)
	}
	if len(all) == 0 {
		return nil, invalid("choose at least one operation")
	}
	return all, nil
}

func inWords(bindings []acl.Binding) []string {
	words := make([]string, len(bindings))
	for i, b := range bindings {
		words[i] = b.String()
	}
	return words
}

func addACLs(ctx context.Context, r *frame.Request) error {
	if err := r.Require(acl.Alter, acl.TheCluster); err != nil {
		return err
	}
	if _, err := askACLs(ctx, r); errors.Is(err, kerr.SecurityDisabled) {
		return clienterror.Of("add a rule", err)
	}
	f := aclForm{r.HTTP.PostForm}
	// The form has no facts: a rule replaces nothing, and may name a user or a topic that does not exist yet.
	if err := r.About(); err != nil || !r.Submitted() {
		return r.Render(below("add-acl", "New rule", f, err))
	}
	bindings, err := f.bindings()
	if err != nil {
		return r.Render(below("add-acl", "New rule", f, err))
	}
	c := frame.Confirmation{
		Title: "Deny access?", Button: "Add the rule", Cancel: "access/acls", Items: inWords(bindings),
		Text: "A rule that denies overrides every rule that allows. It applies at once to running clients, and to you unless you are a super user:",
	}
	if bindings[0].Permission == acl.Deny && !r.Confirmed(c) {
		return r.Confirm(c)
	}
	req := kmsg.NewPtrCreateACLsRequest()
	for _, b := range bindings {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: kmsg.ACLResourceType(b.Pattern.Type), ResourcePatternType: kmsg.ACLResourcePatternType(b.Pattern.Kind), ResourceName: b.Pattern.Name,
			Principal: b.Principal, Host: b.Host, Operation: kmsg.ACLOperation(b.Operation), PermissionType: kmsg.ACLPermissionType(b.Permission),
		})
	}
	resp, err := req.RequestWith(ctx, r.Local())
	if err == nil {
		for _, result := range resp.Results {
			err = cmp.Or(err, clienterror.ExplainCode(result.ErrorCode, result.ErrorMessage))
		}
	}
	if err != nil {
		return r.Render(below("add-acl", "New rule", f, clienterror.Of("add the rule", err)))
	}
	return r.Done("access/acls", fmt.Sprintf("Added: %s.%s", strings.Join(inWords(bindings), "; "), remarkOn(ctx, r, bindings[0].Principal)))
}

// RemoveURL names each of the rule's ACLs exactly, so that one that is added meanwhile stays.
func (x rule) RemoveURL() string {
	return frame.Query("access/acls/remove", "principal", frame.Segment(x.Principal), "host", frame.Segment(x.Host), "type", int(x.Type),
		"name", frame.Segment(x.Resource), "prefixed", x.Prefixed, "deny", x.Deny, "operations", strings.Join(x.Operations, ","))
}

// removed reads the parameters of RemoveURL. It accepts nothing that a filter would take for "any".
func removed(r *frame.Request) (all []acl.Binding, err error) {
	kind, _ := strconv.ParseInt(r.Value("type"), 10, 8) // CheckTypes refuses what is not a type
	b := acl.Binding{
		Pattern:   acl.Pattern{Type: acl.ResourceType(kind), Kind: acl.Literal, Name: frame.ParseSegment(r.Value("name"))},
		Principal: frame.ParseSegment(r.Value("principal")), Host: frame.ParseSegment(r.Value("host")), Permission: acl.Allow,
	}
	if r.Value("prefixed") == "true" {
		b.Pattern.Kind = acl.Prefixed
	}
	if r.Value("deny") == "true" {
		b.Permission = acl.Deny
	}
	for name := range strings.SplitSeq(r.Value("operations"), ",") {
		if b.Operation, err = acl.ParseOperation(name); cmp.Or(err, b.Check()) != nil || slices.Contains(all, b) {
			return nil, frame.Errorf(http.StatusNotFound, "the address does not name a rule")
		}
		all = append(all, b)
	}
	return all, nil
}

func noSuchRule() error {
	return frame.Errorf(http.StatusNotFound, "there is no such rule; it may have been removed already")
}

func removeACLs(ctx context.Context, r *frame.Request) error {
	if err := r.Require(acl.Alter, acl.TheCluster); err != nil {
		return err
	}
	bindings, err := removed(r)
	if err != nil {
		return err
	}
	resp, err := askACLs(ctx, r)
	if err != nil {
		return clienterror.Of("look up the rule", err)
	}
	present := bindingsOf(resp)
	bindings = slices.DeleteFunc(bindings, func(b acl.Binding) bool { return !slices.Contains(present, b) })
	if len(bindings) == 0 {
		return noSuchRule()
	}
	c := frame.Confirmation{
		Title: "Remove this rule?", Button: "Remove the rule", Cancel: "access/acls", Items: inWords(bindings),
		About: []frame.Fact{{Name: "rule", Value: inWords(bindings), Otherwise: "the rule's operations have changed"}},
		Text:  "The change applies at once to running clients, and to you. With allow.everyone.if.no.acl.found, a resource that loses its last rule is open to everyone. It removes:",
	}
	if !r.Confirmed(c) {
		return r.Confirm(c)
	}
	matched, err := deleteACLs(ctx, r, bindings)
	switch {
	case err != nil:
		return clienterror.Of("remove the rule", err)
	case matched == 0:
		return noSuchRule()
	}
	return r.Done("access/acls", fmt.Sprintf("Removed: %s.", strings.Join(inWords(bindings), "; ")))
}

func deleteACLs(ctx context.Context, r *frame.Request, bindings []acl.Binding) (matched int, err error) {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, b := range bindings {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: kmsg.ACLResourceType(b.Pattern.Type), ResourcePatternType: kmsg.ACLResourcePatternType(b.Pattern.Kind), ResourceName: &b.Pattern.Name,
			Principal: &b.Principal, Host: &b.Host, Operation: kmsg.ACLOperation(b.Operation), PermissionType: kmsg.ACLPermissionType(b.Permission),
		})
	}
	resp, err := req.RequestWith(ctx, r.Local())
	if err == nil {
		for _, result := range resp.Results {
			err, matched = cmp.Or(err, clienterror.ExplainCode(result.ErrorCode, result.ErrorMessage)), matched+len(result.MatchingACLs)
		}
	}
	return matched, err
}
