package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/backup/repository"
)

// lookBack limits how many earlier points a restore reads.
const lookBack = 1000

// newestPoint is the value of Options.Point that accepts the newest point that fits, whatever the earlier ones have.
const newestPoint = "newest"

// origin identifies the records that a topic is restored from, so that a repeated restore recognizes its own topics.
// The cluster stores it, so its format must not change.
func (o Options) origin(point string, t *repository.Topic) string {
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
func (r *run) interruptedPoint(ctx context.Context, entries []repository.Entry) (id string, _ error) {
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
func (r *run) choosePoint(ctx context.Context) (*repository.Point, error) {
	entries, err := r.at.Entries(ctx)
	entries = slices.DeleteFunc(entries, func(e repository.Entry) bool { return !e.Complete })
	if len(entries) == 0 {
		return nil, cmp.Or(err, repository.ErrNoPoint)
	}
	id := r.opts.Point
	if id == "" || id == newestPoint {
		if id, err = r.interruptedPoint(ctx, entries); err != nil {
			return nil, err
		}
	}
	if id != "" {
		entries = slices.DeleteFunc(entries, func(e repository.Entry) bool { return e.ID != id })
		if len(entries) == 0 {
			return nil, fmt.Errorf("there is no complete point %q; 'quorate backup list' shows the ids", id)
		}
	}
	var chosen *repository.Point
	if until := r.opts.Until; !until.IsZero() && r.opts.Point != newestPoint {
		later := slices.DeleteFunc(slices.Clone(entries), func(e repository.Entry) bool { return e.Before(until) })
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
	if r.opts.Point != "" {
		return chosen, nil
	}
	return chosen, r.checkEarlierPoints(ctx, entries, chosen)
}

// firstFitting returns the first point that has all named topics and is not older than notBefore, or nil.
func (r *run) firstFitting(ctx context.Context, entries iter.Seq2[int, repository.Entry], notBefore time.Time) (*repository.Point, error) {
	for _, e := range entries {
		p, err := r.at.Load(ctx, e)
		if repository.IsFault(err) {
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

// checkEarlierPoints fails if an earlier point has much more of a topic, because the chosen point may have been made after
// the accident. It only warns of the losses that Options.tolerates.
func (r *run) checkEarlierPoints(ctx context.Context, entries []repository.Entry, chosen *repository.Point) error {
	earlier := entries[:slices.IndexFunc(entries, func(e repository.Entry) bool { return e.ID == chosen.ID })]
	warned, seen, sources := map[string]bool{}, map[string]bool{}, ancestry{}
	sources.note(chosen)
	var refusals []error
	for _, e := range slices.Backward(earlier[max(0, len(earlier)-lookBack):]) {
		p, err := r.at.Load(ctx, e)
		if repository.IsFault(err) { // this restore does not need it
			continue
		}
		if err != nil {
			return err
		}
		for _, t := range p.Topics {
			now := chosen.Topic(t.Name)
			what := describeLoss(t, now, sources.continues(t))
			precedes := e == earlier[len(earlier)-1] || !r.opts.all() && !seen[t.Name] // choosePoint skips points that lack a named topic
			seen[t.Name] = true
			if warned[t.Name] || what == "" || !r.opts.wants(t.Name) {
				continue
			}
			warned[t.Name] = true
			aroundUntil := !r.opts.Until.IsZero() && precedes
			remedy := "pass"
			if r.opts.all() && !aroundUntil { // the flag would take every topic back
				remedy = "leave the topic out with --exclude, and restore it separately with"
			}
			advice := fmt.Sprintf("topic %s: an earlier point has %s; to get that, %s --point %s", t.Name, what, remedy, p.ID)
			if !aroundUntil && r.opts.tolerates(now, sources.continues(t)) {
				r.warn("%s", advice)
			} else {
				refusals = append(refusals, fmt.Errorf("%s, and otherwise pass --point %s", advice, chosen.ID))
			}
		}
		sources.note(p)
	}
	return errors.Join(refusals...)
}

// tolerates reports whether a topic may be restored although an earlier point has more of it. chosen and continued are
// as for describeLoss.
func (o Options) tolerates(chosen *repository.Topic, continued bool) bool {
	if o.all() { // in any cluster, retention shrinks some topics, and others are deleted on purpose
		return chosen == nil || continued || !o.Until.IsZero()
	}
	offsets, _ := chosen.Size()
	return !o.Until.IsZero() && offsets > 0 // the operator has named a time well after the loss
}

// describeLoss describes what an earlier point has of a topic that the chosen point lacks. It returns "" if the difference
// looks normal. chosen is nil if the chosen point lacks the topic. continued is set if it has that topic, or a restore of it.
func describeLoss(earlier, chosen *repository.Topic, continued bool) string {
	had, _ := earlier.Size()
	if had == 0 || strings.HasSuffix(earlier.Name, "-repartition") {
		return ""
	}
	if chosen == nil {
		return "it, but this one does not"
	}
	switch has, _ := chosen.Size(); {
	case !continued:
		return "a deleted topic of that name"
	case had > 2*has:
		return fmt.Sprintf("%d offsets instead of %d", had, has)
	}
	return ""
}

// ancestry follows topics back through the points, and through the restores that have given them new ids. It has, by name, the
// oldest id so far, and the id of the topic from which that one was restored.
type ancestry map[string]struct{ id, source string }

func (a ancestry) continues(t *repository.Topic) bool {
	return a[t.Name].id == t.ID || a[t.Name].source == t.ID
}

// note takes the points from the newest to the oldest.
func (a ancestry) note(p *repository.Point) {
	sources := sync.OnceValue(func() map[string]string { return restoredFrom(p) })
	first := len(a) == 0
	for _, t := range p.Topics {
		if line := a[t.Name]; first || line.source == t.ID {
			line.id, line.source = t.ID, sources()[t.ID]
			a[t.Name] = line
		}
	}
}

// restoredFrom returns the ids of the originals of a point's restored topics, by their own ids.
func restoredFrom(p *repository.Point) map[string]string {
	img, err := p.Image()
	if err != nil { // without it, there is one more warning
		return nil
	}
	return originsIn(img)
}

// originsIn is restoredFrom for a cluster's metadata.
func originsIn(img *metadata.Image) map[string]string {
	sources := map[string]string{}
	for _, mark := range img.MirrorMarks(metadata.RestoreSource, metadata.PromotedMark) {
		if words := strings.Fields(mark); len(words) == 4 { // the id and the origin
			sources[words[0]] = words[2]
		}
	}
	return sources
}

// adviseIntactPoint names a recent point that has all chunks of the wanted topics, after the chosen one has shown a fault.
func (r *run) adviseIntactPoint(ctx context.Context) error {
	const limit = 10
	entries, err := r.at.Entries(ctx)
	entries = slices.DeleteFunc(entries, func(e repository.Entry) bool { return !e.Complete || r.Point != "" && e.ID >= r.Point })
	for _, e := range slices.Backward(entries[max(0, len(entries)-limit):]) {
		p, err := r.at.Load(ctx, e)
		if err == nil && slices.ContainsFunc(r.opts.Topics, func(name string) bool { return p.Topic(name) == nil }) {
			continue
		}
		if err == nil {
			err = r.checkChunks(ctx, p)
		}
		if err == nil {
			return fmt.Errorf("the earlier point %s has all its chunks; to restore that, pass --point %[1]s", e.ID)
		}
		if !repository.IsFault(err) {
			return err
		}
	}
	return cmp.Or(err, errors.New("'quorate backup list' shows which points have all their chunks"))
}

func (r *run) checkChunks(ctx context.Context, p *repository.Point) error {
	var partitions []repository.Partition
	for _, t := range r.opts.topicsOf(p) {
		partitions = append(partitions, t.saved.Partitions...)
	}
	return repository.Each(ctx, partitions, func(ctx context.Context, each repository.Partition) error {
		_, err := r.at.Readable(ctx, each.Chain)
		return err
	})
}
