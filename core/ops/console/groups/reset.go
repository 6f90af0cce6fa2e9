package groups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/view"
)

// resetPage is the form, and the preview once a target is given.
type resetPage struct {
	Group, Topic, Partitions, To string
	Topics                       []string // with a committed offset
	Members                      int
	Share                        bool

	Preview                    frame.Table[view.ResetOffset]
	Plan                       string // what the button applies
	Skipped, Repeated, Clamped int64
}

// openReset returns the page without a preview, and the group's offsets.
func (s section) openReset(ctx context.Context, r *frame.Request) (*resetPage, map[view.PartitionID]int64, error) {
	p := &resetPage{Group: r.Name("group"), Topic: r.Value("topic"), Partitions: r.Value("partitions"), To: r.Value("to")}
	if r.ReadOnly() {
		return nil, nil, frame.ErrReadOnly
	} else if !r.May(acl.Read, groupNamed(p.Group)) {
		return nil, nil, frame.Errorf(http.StatusForbidden, "a reset needs the permission to read the group, which %s does not have", r.Principal)
	}
	membership, err := s.members(ctx, r, p.Group)
	if err != nil {
		return nil, nil, err
	}
	p.Share = membership.IsShare()
	committed, err := p.ref().Offsets(ctx, r.Admin)
	topics := map[string]bool{}
	for id := range committed {
		topics[id.Topic] = true
	}
	p.Topics, p.Members = slices.Sorted(maps.Keys(topics)), len(membership.Members)
	return p, committed, err
}

func (p *resetPage) ref() view.GroupRef { return view.GroupRef{Name: p.Group, Share: p.Share} }

func (p *resetPage) render(r *frame.Request, problem error) error {
	return r.Render(frame.Page{
		Template: "reset", Data: p, Title: "Reset offsets", Problem: problem, Scripts: []string{"../frame/zone.js"},
		Crumbs: []frame.Link{{Text: "Groups", URL: "groups"}, {Text: p.Group, URL: frame.Path("groups", p.Group)}},
	})
}

func (s section) previewReset(ctx context.Context, r *frame.Request) error {
	p, _, err := s.openReset(ctx, r)
	if err != nil {
		return err
	}
	if p.To == "" {
		return p.render(r, nil)
	}
	plan, err := p.plan(ctx, r)
	if err == nil {
		p.preview(r, plan)
	}
	return p.render(r, err)
}

func (p *resetPage) plan(ctx context.Context, r *frame.Request) ([]view.ResetOffset, error) {
	target, err := r.ParseTarget(p.To)
	if err != nil {
		return nil, fmt.Errorf("the target %w", err)
	}
	var only []int32
	for word := range strings.FieldsSeq(strings.ReplaceAll(p.Partitions, ",", " ")) {
		n, err := strconv.ParseUint(word, 10, 31)
		if err != nil {
			return nil, fmt.Errorf("the partitions are %q, which is not a list of numbers such as 0, 2", p.Partitions)
		}
		only = append(only, int32(n))
	}
	topics := p.Topics
	if p.Topic != "" {
		topics = []string{p.Topic}
	} else if len(topics) == 0 {
		return nil, errors.New("the group has no offsets yet; name a topic")
	}
	for _, topic := range topics {
		if !r.May(acl.Read, topicNamed(topic)) {
			return nil, frame.Errorf(http.StatusForbidden, "a reset needs the permission to read topic %s, which %s does not have", topic, r.Principal)
		}
	}
	return view.PlanReset(ctx, r.Admin, p.ref(), topics, only, target)
}

func (p *resetPage) preview(r *frame.Request, plan []view.ResetOffset) {
	for _, o := range plan {
		p.Skipped, p.Repeated = p.Skipped+max(o.Change, 0), p.Repeated-min(o.Change, 0)
		if o.Clamped {
			p.Clamped++
		}
	}
	p.Plan = formatPlan(plan)
	p.Preview = frame.NewTable(r, plan, frame.TableSpec[view.ResetOffset]{Noun: "partition", Columns: []frame.Column[view.ResetOffset]{
		{Title: "Topic"},
		{Title: "Partition", Numeric: true},
		{Title: offsetTitle(p.Share), Numeric: true, Class: "wide"},
		{Title: "New offset", Numeric: true},
		{Title: "Change", Numeric: true},
		{Title: "Lag afterwards", Numeric: true, Class: "wide"},
	}})
}

// formatPlan writes the offsets into the form, so that the preview is applied even if the partitions have grown since.
func formatPlan(plan []view.ResetOffset) string {
	var out strings.Builder
	for _, o := range plan {
		fmt.Fprintf(&out, "%s %d %d %d,", o.Topic, o.Partition, o.Previous, o.Offset)
	}
	return strings.TrimSuffix(out.String(), ",")
}

func parsePlan(text string) (plan []view.ResetOffset, err error) {
	for entry := range strings.SplitSeq(text, ",") {
		var o view.ResetOffset
		if _, err := fmt.Sscan(entry, &o.Topic, &o.Partition, &o.Previous, &o.Offset); err != nil || o.Offset < 0 {
			return nil, frame.Errorf(http.StatusBadRequest, "the form has no valid plan; preview the reset again")
		}
		plan = append(plan, o)
	}
	return plan, nil
}

func (s section) applyReset(ctx context.Context, r *frame.Request) error {
	p, committed, err := s.openReset(ctx, r)
	if err != nil {
		return err
	}
	plan, err := parsePlan(r.Value("plan"))
	if err != nil {
		return err
	}
	for _, o := range plan {
		id := view.PartitionID{Topic: o.Topic, Partition: o.Partition}
		if now, ok := committed[id]; ok != (o.Previous >= 0) || ok && now != o.Previous {
			return p.render(r, frame.Errorf(http.StatusConflict, "nothing was reset, because the group's offset in %s has changed since the preview; preview it again", id))
		}
	}
	done, err := view.CommitReset(ctx, r.Admin, p.ref(), plan)
	if err != nil {
		return p.render(r, fmt.Errorf("%d of %s reset: %w", len(done), frame.Plural(len(plan), "offset"), err))
	}
	return r.Done(frame.Path("groups", p.Group), fmt.Sprintf("Reset %s of group %s.", frame.Plural(len(done), "offset"), p.Group))
}
