// Package groups is the console's pages for consumer groups, share groups and open transactions.
//
// The lag comes from package timeseries, which applies the person's ACLs. Everything else is asked as the person.
package groups

import (
	"context"
	"embed"
	"errors"
	"html/template"
	"net/http"
	"slices"
	"time"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/timeseries"
)

//go:embed templates static
var files embed.FS

type section struct{ history *timeseries.History }

// Section returns the pages.
func Section(h *timeseries.History) frame.Section {
	s := section{h}
	return frame.Section{
		Name: "groups", Files: files, Funcs: template.FuncMap{"stateTone": stateTone, "age": age},
		Nav: []frame.Link{{Text: "Groups", URL: "groups"}, {Text: "Transactions", URL: "transactions"}},
		Routes: []frame.Route{
			{Kind: frame.View, Path: "/groups", Handle: s.list},
			{Kind: frame.View, Path: "/groups/{group}", Handle: s.show},
			{Kind: frame.View, Path: "/groups/{group}/reset", Handle: s.previewReset},
			{Kind: frame.Change, Path: "/groups/{group}/reset", Handle: s.applyReset},
			{Kind: frame.View, Path: "/groups/{group}/settings", Handle: s.showSettings},
			{Kind: frame.Change, Path: "/groups/{group}/settings", Handle: s.changeSettings},
			{Kind: frame.View, Path: "/groups/{group}/delete", Handle: s.deleteGroup},
			{Kind: frame.Change, Path: "/groups/{group}/delete", Handle: s.deleteGroup},
			{Kind: frame.View, Path: "/transactions", Handle: listTransactions},
		},
	}
}

// lags returns the lag of the groups that the person may describe, and notes on the page what is missing.
func (s section) lags(ctx context.Context, r *frame.Request) map[string]timeseries.GroupLag {
	lags, err := s.history.Lag(ctx, r.Identity())
	if err != nil {
		r.Missing("Lag", err)
	}
	r.Absent("Lag", lags.Missing)
	return lags.Groups
}

// checkAnyGroup fails on a cluster that has never had a group, where asking for a coordinator would create
// __consumer_offsets. The broker refuses a person who may not describe the group before it creates anything.
func (s section) checkAnyGroup(r *frame.Request, name string) error {
	if s.history.MayHaveGroups() || !r.May(acl.Describe, groupNamed(name)) {
		return nil
	}
	return frame.Errorf(http.StatusNotFound, "there is no group %q", name)
}

func (s section) members(ctx context.Context, r *frame.Request, name string) (adminclient.Membership, error) {
	if err := s.checkAnyGroup(r, name); err != nil {
		return adminclient.Membership{}, err
	}
	return adminclient.DescribeMembers(ctx, r.Admin, name)
}

// noteCoordinators reports a part as missing if a partition of the coordinators' topic has no leader. The brokers that
// run then answer without an error, and without what that partition holds.
func noteCoordinators(r *frame.Request, what, topic string) {
	img, _ := r.Metadata()
	t, exists := img.Topic(topic)
	if exists && slices.ContainsFunc(t.Partitions, func(p *metadata.Partition) bool { return p.Leader < 0 }) {
		r.Missing(what, errors.New("some have no coordinator, because its brokers are down"))
	}
}

func groupNamed(name string) acl.Resource { return acl.Resource{Type: acl.Group, Name: name} }

func topicNamed(name string) acl.Resource { return acl.Resource{Type: acl.Topic, Name: name} }

// stateTone returns the class of the badge for the state of a group.
func stateTone(state string) string {
	switch state {
	case "Stable":
		return "ok"
	case "Empty", "":
		return ""
	}
	return "warn"
}

// age formats a lag in time, in whole seconds.
func age(d time.Duration) string {
	if d > 0 && d < time.Second {
		return "< 1 s"
	}
	return frame.FormatDuration(d.Truncate(time.Second))
}
