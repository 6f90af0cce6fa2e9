// Package access is the console's pages that list and change users, ACLs and quotas.
package access

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/quota"
	"github.com/quorate/quorate/core/ops/console/frame"
)

//go:embed templates static
var files embed.FS

// Section returns the pages about access.
func Section() frame.Section {
	routes := []frame.Route{
		{Path: "/access", Handle: listUsers, DescribesCluster: true},
		{Path: "/access/acls", Handle: listACLs, DescribesCluster: true},
		{Path: "/access/quotas", Handle: listQuotas},
	}
	// Each of these shows its form or its confirmation, and takes it.
	for _, form := range []frame.Route{
		{Path: "/access/new-user", Handle: newUser},
		{Path: "/access/users/{user}/password", Handle: changePassword},
		{Path: "/access/users/{user}/delete", Handle: deleteUser},
		{Path: "/access/acls/new", Handle: addACLs},
		{Path: "/access/acls/remove", Handle: removeACLs},
		{Path: "/access/quotas/set", Handle: setQuota},
		{Path: "/access/quotas/remove", Handle: removeQuota},
	} {
		routes = append(routes, form, frame.Route{Kind: frame.Change, Path: form.Path, Handle: form.Handle})
	}
	return frame.Section{Name: "access", Files: files, Nav: []frame.Link{{Text: "Access", URL: "access"}}, Routes: routes}
}

func invalid(format string, args ...any) error {
	return frame.Errorf(http.StatusUnprocessableEntity, format, args...)
}

// described is like clienterror.Of, and passes on nil.
func described(what string, err error) error {
	if err == nil {
		return nil
	}
	return clienterror.Of(what, err)
}

// below returns the page of a form.
func below(template, title string, data any, problem error) frame.Page {
	return frame.Page{Template: template, Title: title, Data: data, Problem: problem, Crumbs: []frame.Link{{Text: "Access", URL: "access"}}}
}

// list is the data of a tab.
type list[Row any] struct {
	frame.Table[Row]
	MayChange  bool
	SuperUsers []string
}

// IsSuper reports whether no ACL restricts a principal.
func (l list[Row]) IsSuper(principal string) bool { return slices.Contains(l.SuperUsers, principal) }

// renderList shows a table. If the person has the permission, it adds a column for changes, and a button.
func renderList[Row any](r *frame.Request, template string, rows []Row, super []string, needs acl.Operation, add frame.Link, spec frame.TableSpec[Row]) error {
	spec.Stacked = true
	if !r.MayChange(needs, acl.TheCluster) {
		return render(r, template, list[Row]{Table: frame.NewTable(r, rows, spec), SuperUsers: super})
	}
	spec.Columns, add.Class = append(spec.Columns, frame.Column[Row]{Title: "Actions"}), "primary"
	return render(r, template, list[Row]{frame.NewTable(r, rows, spec), true, super}, add)
}

func render(r *frame.Request, template string, data any, actions ...frame.Link) error {
	tabs := []frame.Link{
		{Text: "Users", URL: "access", Needs: acl.Describe, On: acl.TheCluster},
		{Text: "ACLs", URL: "access/acls", Needs: acl.Describe, On: acl.TheCluster},
		{Text: "Quotas", URL: "access/quotas", Needs: acl.DescribeConfigs, On: acl.TheCluster},
	}
	return r.Render(frame.Page{Template: template, Title: "Access", Tabs: tabs, Data: data, Actions: actions})
}

// user is a user with a password.
type user struct {
	Name       string
	Mechanisms []string
}

func listUsers(ctx context.Context, r *frame.Request) error {
	resp, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, r.Local())
	if err == nil {
		err = clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return clienterror.Of("list the users", err)
	}
	users := make([]user, len(resp.Results))
	for i, u := range resp.Results {
		users[i].Name = u.User
		for _, c := range u.CredentialInfos {
			users[i].Mechanisms = append(users[i].Mechanisms, kadm.ScramMechanism(c.Mechanism).String())
		}
	}
	name := func(u user) string { return u.Name }
	return renderList(r, "users", users, superUsers(ctx, r), acl.Alter, frame.Link{Text: "New user", URL: "access/new-user"}, frame.TableSpec[user]{
		Noun: "user", Sort: "name", Text: name,
		Columns: []frame.Column[user]{{Title: "User", Key: "name", Compare: frame.By(name)}, {Title: "Mechanisms"}, {Title: "Permissions"}},
	})
}

// rule is the ACLs that differ only in their operation.
type rule struct {
	ruleKey
	Operations []string
}

type ruleKey struct {
	Principal, Host string
	Type            acl.ResourceType
	Resource        string
	Prefixed, Deny  bool
}

// askACLs returns all ACLs, or an error that matches kerr.SecurityDisabled.
func askACLs(ctx context.Context, r *frame.Request) (*kmsg.DescribeACLsResponse, error) {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(ctx, r.Local())
	if err == nil {
		err = clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
	}
	return resp, err
}

func listACLs(ctx context.Context, r *frame.Request) error {
	resp, err := askACLs(ctx, r)
	if errors.Is(err, kerr.SecurityDisabled) {
		return render(r, "no-authorizer", nil)
	}
	if err != nil {
		return clienterror.Of("list the ACLs", err)
	}
	return renderList(r, "acls", rules(resp.Resources), superUsers(ctx, r), acl.Alter, frame.Link{Text: "New rule", URL: "access/acls/new"}, frame.TableSpec[rule]{
		Noun: "rule", Sort: "principal", Only: func(x rule) string { return x.Principal },
		Text: func(x rule) string {
			return strings.Join(append([]string{x.Principal, x.Type.String(), x.Resource, x.Host}, x.Operations...), " ")
		},
		Columns: []frame.Column[rule]{
			{Title: "Principal", Key: "principal", Compare: frame.By(func(x rule) string { return x.Principal })},
			{Title: "Effect"},
			{Title: "Operations"},
			{Title: "Resource", Key: "resource", Compare: frame.By(func(x rule) string { return x.Type.String() + " " + x.Resource })},
			{Title: "From host"},
		},
	})
}

func rules(resources []kmsg.DescribeACLsResponseResource) (all []rule) {
	index := map[ruleKey]int{}
	for _, res := range resources {
		for _, a := range res.ACLs {
			key := ruleKey{
				Principal: a.Principal, Host: a.Host, Type: acl.ResourceType(res.ResourceType), Resource: res.ResourceName,
				Prefixed: res.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed, Deny: a.PermissionType == kmsg.ACLPermissionTypeDeny,
			}
			at, ok := index[key]
			if !ok {
				at, index[key], all = len(all), len(all), append(all, rule{ruleKey: key})
			}
			all[at].Operations = append(all[at].Operations, acl.Operation(a.Operation).String())
		}
	}
	return all
}

// limit is one quota.
type limit struct {
	User, Client entityPart
	Key          string
	Rate         float64
}

// entityPart is the user or the client id that a quota is for.
type entityPart struct {
	Name           string
	Named, Default bool // neither, if the quota does not depend on it
}

// partNamed takes nil for the default.
func partNamed(name *string) entityPart {
	return entityPart{Name: *cmp.Or(name, new("")), Named: name != nil, Default: name == nil}
}

// Shown returns the rate with its unit.
func (l limit) Shown() string {
	exact := strconv.FormatFloat(l.Rate, 'f', -1, 64)
	switch {
	case strings.HasSuffix(l.Key, "_byte_rate"):
		return frame.BytesPerSecond.Format(l.Rate)
	case strings.HasSuffix(l.Key, "_percentage"):
		return exact + "%"
	}
	return exact + "/s"
}

func askQuotas(ctx context.Context, r *frame.Request) ([]limit, error) {
	resp, err := kmsg.NewPtrDescribeClientQuotasRequest().RequestWith(ctx, r.Local())
	if err == nil {
		err = clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, clienterror.Of("list the quotas", err)
	}
	var limits []limit
	for _, e := range resp.Entries {
		parts := map[string]entityPart{}
		for _, p := range e.Entity {
			parts[p.Type] = partNamed(p.Name)
		}
		for _, v := range e.Values {
			limits = append(limits, limit{parts[quota.UserType], parts[quota.ClientIDType], v.Key, v.Value})
		}
	}
	return limits, nil
}

func listQuotas(ctx context.Context, r *frame.Request) error {
	limits, err := askQuotas(ctx, r)
	if err != nil {
		return err
	}
	slices.SortStableFunc(limits, func(a, b limit) int {
		return cmp.Or(cmp.Compare(a.Client.Name, b.Client.Name), cmp.Compare(a.Key, b.Key))
	})
	return renderList(r, "quotas", limits, nil, acl.AlterConfigs, frame.Link{Text: "Set a quota", URL: "access/quotas/set"}, frame.TableSpec[limit]{
		Noun: "quota", Sort: "user", Text: func(l limit) string { return l.User.Name + " " + l.Client.Name + " " + l.Key },
		Columns: []frame.Column[limit]{
			{Title: "User", Key: "user", Compare: frame.By(func(l limit) string { return l.User.Name })},
			{Title: "Client id", Key: "client", Compare: frame.By(func(l limit) string { return l.Client.Name })},
			{Title: "Quota"},
			{Title: "Limit on each broker", Numeric: true},
		},
	})
}
