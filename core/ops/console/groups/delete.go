package groups

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/view"
	"github.com/quorate/quorate/core/view/failure"
)

// confirmedTopics is how many topics the confirmation names.
const confirmedTopics = 20

func (s section) deleteGroup(ctx context.Context, r *frame.Request) error {
	name := r.Name("group")
	c := frame.Confirmation{
		Title: "Delete the group", Button: "Delete the group", Cancel: frame.Path("groups", name),
		Text: fmt.Sprintf("This permanently deletes the group %s and all its committed offsets. Consumers that join it later start where auto.offset.reset says.", name),
	}
	if !r.Confirmed(c) {
		return s.confirmDeletion(ctx, r, name, c)
	}
	if err := s.checkAnyGroup(r, name); err != nil {
		return err
	}
	if _, err := r.Admin.DeleteGroup(ctx, name); err != nil {
		return failure.Of("delete group "+name, err)
	}
	return r.Done("groups", fmt.Sprintf("Deleted group %s.", name))
}

func (s section) confirmDeletion(ctx context.Context, r *frame.Request, name string, c frame.Confirmation) error {
	if !r.May(acl.Delete, groupNamed(name)) {
		return frame.Errorf(http.StatusForbidden, "that needs the permission to delete the group, which %s does not have", r.Principal)
	}
	membership, err := s.members(ctx, r, name)
	if err != nil {
		return err
	}
	if n := len(membership.Members); n > 0 && !r.ReadOnly() {
		return frame.Errorf(http.StatusConflict, "group %s has %s; stop its consumers before you delete it", name, frame.Plural(n, "member"))
	}
	if membership.IsShare() {
		c.Text = fmt.Sprintf("This permanently deletes the share group %s and its progress. Consumers that join it later start where share.auto.offset.reset says.", name)
	}
	committed, err := view.GroupRef{Name: name, Share: membership.IsShare()}.Offsets(ctx, r.Admin)
	if err != nil {
		return err
	}
	counts := map[string]int{}
	for id := range committed {
		counts[id.Topic]++
	}
	for i, topic := range slices.Sorted(maps.Keys(counts)) {
		if i == confirmedTopics {
			c.Items = append(c.Items, "offsets in "+frame.Plural(len(counts)-i, "further topic"))
			break
		}
		c.Items = append(c.Items, fmt.Sprintf("%s in %s", frame.Plural(counts[topic], "offset"), topic))
	}
	return r.Confirm(c)
}
