package groups

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// confirmedTopics is how many topics the confirmation names.
const confirmedTopics = 20

func (s section) deleteGroup(ctx context.Context, r *frame.Request) error {
	name := r.Name("group")
	if err := r.Require(acl.Delete, groupNamed(name)); err != nil {
		return err
	}
	membership, err := s.members(ctx, r, name)
	if err != nil {
		return err
	}
	if n := len(membership.Members); n > 0 {
		return frame.Errorf(http.StatusConflict, "group %s has %s; stop its consumers before you delete it", name, frame.Plural(n, "member"))
	}
	committed, err := adminclient.GroupRef{Name: name, Share: membership.IsShare()}.Offsets(ctx, r.Admin)
	if err != nil {
		return err
	}
	c := frame.Confirmation{
		Title: "Delete the group", Button: "Delete the group", Cancel: frame.Path("groups", name), Items: offsetsByTopic(committed),
		Text:  fmt.Sprintf("This permanently deletes the group %s and all its committed offsets. Consumers that join it later start where auto.offset.reset says.", name),
		About: []frame.Fact{kindFact(membership.IsShare()), {Name: "offsets", Value: committed, Otherwise: "the group's offsets have changed"}},
	}
	if membership.IsShare() {
		c.Text = fmt.Sprintf("This permanently deletes the share group %s and its progress. Consumers that join it later start where share.auto.offset.reset says.", name)
	}
	if !r.Confirmed(c) {
		return r.Confirm(c)
	}
	if _, err := r.Admin.DeleteGroup(ctx, name); err != nil {
		return clienterror.Of("delete group "+name, err)
	}
	return r.Done("groups", fmt.Sprintf("Deleted group %s.", name))
}

func kindFact(share bool) frame.Fact {
	return frame.Fact{Name: "kind", Value: share, Otherwise: "a group of another kind has taken this name"}
}

func offsetsByTopic(committed map[adminclient.PartitionID]int64) (lines []string) {
	counts := map[string]int{}
	for id := range committed {
		counts[id.Topic]++
	}
	for i, topic := range slices.Sorted(maps.Keys(counts)) {
		if i == confirmedTopics {
			return append(lines, "offsets in "+frame.Plural(len(counts)-i, "further topic"))
		}
		lines = append(lines, fmt.Sprintf("%s in %s", frame.Plural(counts[topic], "offset"), topic))
	}
	return lines
}
