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
	"time"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/resetsummary"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// resetPage is the form, and the preview once a target is given.
type resetPage struct {
	Group, Topic, Partitions, To string
	Topics                       []string // with a committed offset
	Members                      int
	Share                        bool

	Preview frame.Table[adminclient.ResetOffset]
	Plan    string // what the button applies
	Action  string // the address of the preview
	Effect  string
	Mirrors resetsummary.Mirroring
	Clamped int64
}

// openReset returns the page without a preview.
func (s section) openReset(ctx context.Context, r *frame.Request) (*resetPage, error) {
	p := &resetPage{Group: r.Name("group"), Topic: r.Value("topic"), Partitions: r.Value("partitions"), To: r.Value("to")}
	if err := r.Require(acl.Read, groupNamed(p.Group)); err != nil {
		return nil, err
	}
	membership, err := s.members(ctx, r, p.Group)
	if err != nil {
		return nil, err
	}
	p.Share = membership.IsShare()
	committed, err := p.ref().Offsets(ctx, r.Admin)
	topics := map[string]bool{}
	for id := range committed {
		topics[id.Topic] = true
	}
	p.Topics, p.Members = slices.Sorted(maps.Keys(topics)), len(membership.Members)
	return p, err
}

func (p *resetPage) ref() adminclient.GroupRef {
	return adminclient.GroupRef{Name: p.Group, Share: p.Share}
}

func (p *resetPage) render(r *frame.Request, problem error) error {
	return r.Render(frame.Page{
		Template: "reset", Data: p, Title: "Reset offsets", Problem: problem,
		Crumbs: []frame.Link{{Text: "Groups", URL: "groups"}, {Text: p.Group, URL: frame.Path("groups", p.Group)}},
	})
}

func (s section) previewReset(ctx context.Context, r *frame.Request) error {
	p, err := s.openReset(ctx, r)
	if err != nil {
		return err
	}
	if p.To == "" {
		return p.render(r, nil)
	}
	return p.render(r, p.preview(ctx, r))
}

func (p *resetPage) target(r *frame.Request) (adminclient.ResetTarget, error) {
	now, err := r.Now()
	if err != nil {
		return adminclient.ResetTarget{}, err
	}
	target, err := r.ParsePosition(frame.Position{Field: "to", Label: "The target is the first record at or after", Text: p.To})
	if err != nil {
		return target, fmt.Errorf("the target %w", err)
	}
	if at, ok := target.Time(); ok && at.After(now.Add(time.Second)) { // now is in whole seconds
		return target, errors.New("the time is in the future, so the group would skip every record; if that is meant, enter latest")
	}
	return target, nil
}

// partitionList returns the words in the field Partitions. Without any, the reset covers all partitions.
func (p *resetPage) partitionList() []string {
	return strings.Fields(strings.ReplaceAll(p.Partitions, ",", " "))
}

func (p *resetPage) plan(ctx context.Context, r *frame.Request) ([]adminclient.ResetOffset, error) {
	target, err := p.target(r)
	if err != nil {
		return nil, err
	}
	var only []int32
	for _, word := range p.partitionList() {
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
	return adminclient.PlanReset(ctx, r.Kafka, p.ref(), topics, only, target)
}

// about names what the preview of a plan says. The ends of the partitions are not part of it, so producers may continue.
func (p *resetPage) about(ctx context.Context, r *frame.Request, plan []adminclient.ResetOffset) (refusal, err error) {
	if p.Mirrors, err = resetsummary.AskMirrors(ctx, r.Kafka, p.Group, plan); err != nil {
		return nil, err
	}
	// A mirror moves the offsets that it copies every few seconds, so a preview that relied on them could never be applied.
	atRest := slices.DeleteFunc(slices.Clone(plan), func(o adminclient.ResetOffset) bool { return p.Mirrors.Copied[o.Topic] })
	facts := []frame.Fact{
		kindFact(p.Share),
		{Name: "topics", Value: column(plan, func(o adminclient.ResetOffset) any { return o.TopicID }), Otherwise: "a topic was deleted and created again"},
		{Name: "mirrors", Value: p.Mirrors.Warnings, Otherwise: "a mirror has begun or ceased to copy the group"},
		{Name: "previous", Value: column(atRest, func(o adminclient.ResetOffset) any { return o.Previous }), Otherwise: "the group's offsets have changed"},
		{Name: "offsets", Value: column(plan, func(o adminclient.ResetOffset) any { return o.Offset }), Otherwise: "the records at a new offset were deleted"},
		{Name: "effect", Value: column(atRest, effectOf), Otherwise: "records that the preview has counted were deleted or finished"},
	}
	// An empty field means "all", which the plan must still cover.
	if p.Topic == "" {
		facts = append(facts, frame.Fact{Name: "all-topics", Value: p.Topics, Otherwise: "the group's topics have changed"})
	}
	if len(p.partitionList()) == 0 {
		counts := column(plan, func(o adminclient.ResetOffset) any { return o.Partitions })
		facts = append(facts, frame.Fact{Name: "all-partitions", Value: counts, Otherwise: "a topic has got more partitions"})
	}
	return r.About(facts...), nil
}

func column(plan []adminclient.ResetOffset, of func(adminclient.ResetOffset) any) (values []any) {
	for _, o := range plan {
		values = append(values, of(o))
	}
	return values
}

func effectOf(o adminclient.ResetOffset) any { return [2]int64{o.Skipped, o.Repeated} }

// preview adds the preview for the form's target to the page.
func (p *resetPage) preview(ctx context.Context, r *frame.Request) error {
	plan, err := p.plan(ctx, r)
	if err != nil {
		return err
	}
	if _, err := p.about(ctx, r, plan); err != nil { // the caller has dealt with a refusal
		return err
	}
	for _, o := range plan {
		if o.Clamped {
			p.Clamped++
		}
	}
	p.Effect = resetsummary.Count(ctx, r.Kafka, r.Decoder(), plan).Words(frame.Plural)
	p.Action = r.Self()
	p.Plan = formatPlan(plan)
	p.Preview = frame.NewTable(r, plan, frame.TableSpec[adminclient.ResetOffset]{Noun: "partition", Columns: []frame.Column[adminclient.ResetOffset]{
		{Title: "Topic"},
		{Title: "Partition", Numeric: true},
		{Title: offsetTitle(p.Share), Numeric: true, Class: "wide"},
		{Title: "New offset", Numeric: true},
		{Title: "Change", Numeric: true},
		{Title: "Lag afterwards", Numeric: true, Class: "wide"},
	}})
	return nil
}

// formatPlan writes the offsets into the form, so that the preview is applied even if the partitions have grown since.
func formatPlan(plan []adminclient.ResetOffset) string {
	var out strings.Builder
	for _, o := range plan {
		fmt.Fprintf(&out, "%s %d %d,", o.Topic, o.Partition, o.Offset)
	}
	return strings.TrimSuffix(out.String(), ",")
}

func parsePlan(text string) (plan []adminclient.ResetOffset, err error) {
	for entry := range strings.SplitSeq(text, ",") {
		var o adminclient.ResetOffset
		if _, err := fmt.Sscan(entry, &o.Topic, &o.Partition, &o.Offset); err != nil || o.Offset < 0 {
			return nil, frame.Errorf(http.StatusBadRequest, "the form has no valid plan; preview the reset again")
		}
		plan = append(plan, o)
	}
	return plan, nil
}

func (s section) applyReset(ctx context.Context, r *frame.Request) error {
	p, err := s.openReset(ctx, r)
	if err != nil {
		return err
	}
	shown, err := parsePlan(r.Value("plan"))
	if err != nil {
		return err
	}
	plan, err := adminclient.ReviewReset(ctx, r.Kafka, p.ref(), shown)
	if err != nil {
		return p.render(r, fmt.Errorf("nothing was reset: %w", err))
	}
	refusal, err := p.about(ctx, r, plan)
	if err != nil {
		return err
	}
	if refusal != nil {
		return p.render(r, errors.Join(refusal, p.preview(ctx, r)))
	}
	done, err := adminclient.CommitReset(ctx, r.Admin, p.ref(), plan)
	if err != nil {
		return p.render(r, fmt.Errorf("%d of %s reset: %w", len(done), frame.Plural(len(plan), "offset"), err))
	}
	return r.Done(frame.Path("groups", p.Group), fmt.Sprintf("Reset %s of group %s.", frame.Plural(len(done), "offset"), p.Group))
}
