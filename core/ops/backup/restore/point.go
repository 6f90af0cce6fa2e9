package restore

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/location"
)

// origin identifies the records that a topic is restored from, so that a repeated restore recognizes its own topics.
// The cluster stores it, so its format must not change.
func (o Options) origin(point string, t *location.Topic) string {
	until := "whole"
	if !o.Until.IsZero() {
		until = o.Until.UTC().Format("2006-01-02T15:04:05.000Z")
	}
	return point + " " + t.ID + " " + until
}

// flagsOf returns the flags that continue the restore with an origin.
func flagsOf(origin string) string {
	point, _, _ := strings.Cut(origin, " ")
	if until := origin[strings.LastIndex(origin, " ")+1:]; until != "whole" {
		return "--point " + point + " --until " + until
	}
	return "--point " + point
}

// interruptedPoint returns the id of the point whose restore should be continued, even if newer points exist, or "".
// An earlier run must have created all wanted topics from that point, and left at least one unfinished.
func (r *run) interruptedPoint(ctx context.Context, entries []location.Entry) (id string, _ error) {
	img, unfinished := r.state.Image, map[string]bool{}
	for t := range img.MirrorTopics(metadata.RestoreSource) {
		origin, _ := img.RestoreOrigin(t.ID)
		point, _, _ := strings.Cut(origin, " ")
		unfinished[point] = true
	}
	for _, e := range entries {
		if !unfinished[e.ID] {
			continue
		}
		p, err := r.at.Load(ctx, e)
		if err != nil {
			return "", fmt.Errorf("%w; choose another with --point", err)
		}
		topics := r.opts.topicsOf(p)
		begun := slices.ContainsFunc(topics, func(t *Topic) bool { return t.isInProgress(img) })
		if begun && !slices.ContainsFunc(topics, func(t *Topic) bool { return !t.isInProgress(img) && !t.wasRestored(img) }) {
			r.warn("continuing the restore of point %s", e.ID)
			return e.ID, nil
		}
	}
	return "", nil
}

// choosePoint returns the point to restore. All topics come from one point, so that they agree on transactions. If that
// point is damaged, choosePoint fails instead of choosing another.
func (r *run) choosePoint(ctx context.Context) (*location.Point, error) {
	entries, err := r.at.Entries(ctx)
	entries = slices.DeleteFunc(entries, func(e location.Entry) bool { return !e.Complete })
	if len(entries) == 0 {
		return nil, cmp.Or(err, location.ErrNoPoint)
	}
	id := r.opts.Point
	if id == "" {
		if id, err = r.interruptedPoint(ctx, entries); err != nil {
			return nil, err
		}
	}
	if id != "" {
		entries = slices.DeleteFunc(entries, func(e location.Entry) bool { return e.ID != id })
		if len(entries) == 0 {
			return nil, fmt.Errorf("there is no complete point %q; 'quorate backup list' shows the ids", id)
		}
	}
	var chosen *location.Point
	if until := r.opts.Until; !until.IsZero() {
		later := slices.DeleteFunc(slices.Clone(entries), func(e location.Entry) bool { return e.Before(until) })
		chosen, err = r.firstFitting(ctx, slices.All(later), until)
	}
	if chosen == nil && err == nil {
		chosen, err = r.firstFitting(ctx, slices.Backward(entries), time.Time{})
	}
	switch {
	case err != nil:
		return nil, err
	case chosen == nil:
		return nil, fmt.Errorf("found no point with %s; 'quorate backup list LOCATION TOPIC' shows which points have a topic", strings.Join(r.opts.Topics, " and "))
	case chosen.Time.Before(r.opts.Until):
		r.warn("point %s is older than --until, so it lacks the records in between", chosen.ID)
	}
	return chosen, r.checkEarlierPoints(ctx, entries, chosen)
}

// firstFitting returns the first point that has all named topics and is not older than notBefore, or nil.
func (r *run) firstFitting(ctx context.Context, entries iter.Seq2[int, location.Entry], notBefore time.Time) (*location.Point, error) {
	for _, e := range entries {
		p, err := r.at.Load(ctx, e)
		if location.IsFault(err) {
			return nil, fmt.Errorf("%w; choose another with --point", err)
		}
		if err != nil {
			return nil, err
		}
		if !p.Time.Before(notBefore) && !slices.ContainsFunc(r.opts.Topics, func(name string) bool { return p.Topic(name) == nil }) {
			return p, nil
		}
	}
	return nil, nil
}

// checkEarlierPoints warns if an earlier point has much more of a topic, because the chosen point may have been made after
// the accident. Retention also shrinks topics, so it fails only if a named topic is empty, or if the loss happened around
// Options.Until.
func (r *run) checkEarlierPoints(ctx context.Context, entries []location.Entry, chosen *location.Point) error {
	const lookBack = 1000
	earlier := entries[:slices.IndexFunc(entries, func(e location.Entry) bool { return e.ID == chosen.ID })]
	warned, seen := map[string]bool{}, map[string]bool{}
	for _, e := range slices.Backward(earlier[max(0, len(earlier)-lookBack):]) {
		p, err := r.at.Load(ctx, e)
		if location.IsFault(err) { // this restore does not need it
			continue
		}
		if err != nil {
			return err
		}
		for _, t := range p.Topics {
			what := describeLoss(t, chosen.Topic(t.Name))
			precedes := e == earlier[len(earlier)-1] || !r.opts.all() && !seen[t.Name] // choosePoint skips points that lack a named topic
			seen[t.Name] = true
			if warned[t.Name] || what == "" || !r.opts.wants(t.Name) {
				continue
			}
			advice := fmt.Sprintf("topic %s: an earlier point has %s; to get that, pass --point %s", t.Name, what, p.ID)
			if !r.opts.all() && chosen.Summary(t.Name).Offsets == 0 || !r.opts.Until.IsZero() && precedes {
				return fmt.Errorf("%s, and otherwise --point %s", advice, chosen.ID)
			}
			warned[t.Name] = true
			r.warn("%s", advice)
		}
	}
	return nil
}

// describeLoss describes what an earlier point has of a topic that the chosen point lacks. It returns "" if the difference
// looks normal. chosen is nil if the chosen point lacks the topic.
func describeLoss(earlier, chosen *location.Topic) string {
	had, _ := earlier.Size()
	if had == 0 || strings.HasSuffix(earlier.Name, "-repartition") {
		return ""
	}
	if chosen == nil {
		return "it, but this one does not"
	}
	switch has, _ := chosen.Size(); {
	case earlier.ID != chosen.ID:
		return "a deleted topic of that name"
	case had > 2*has:
		return fmt.Sprintf("%d offsets instead of %d", had, has)
	}
	return ""
}
