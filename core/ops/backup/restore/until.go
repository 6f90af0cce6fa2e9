package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/ops/backup/repository"
)

// planUntil makes the point's offsets fit the records that Options.Until leaves. It fails if these records are no state that existed.
func (r *run) planUntil(ctx context.Context) error {
	if r.opts.Until.IsZero() {
		r.OffsetsFrom = r.Point
		return nil
	}
	earlier, err := r.lastPointBefore(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(r.checkHoles(), r.rewindOffsets(earlier)); err != nil {
		return fmt.Errorf("%w\nrestore --point %s without --until instead", err, cmp.Or(earlier, r.point).ID)
	}
	return nil
}

// lastPointBefore returns the newest point that is not after Options.Until and of which the restore keeps all records, or nil.
// A group's offset in that point lies before any record whose result the restore leaves out.
func (r *run) lastPointBefore(ctx context.Context) (*repository.Point, error) {
	entries, err := r.at.Entries(ctx)
	entries = slices.DeleteFunc(entries, func(e repository.Entry) bool {
		return !e.Complete || e.ID > r.Point || !e.Before(r.opts.Until.Add(time.Second))
	})
	for _, e := range slices.Backward(entries[max(0, len(entries)-lookBack):]) {
		switch p, err := r.at.Load(ctx, e); {
		case repository.IsFault(err):
		case err != nil:
			return nil, err
		case !cmp.Or(p.Ended, p.Time).After(r.opts.Until) && !slices.ContainsFunc(r.Topics, func(t *Topic) bool { return t.isCutBefore(p) }):
			return p, nil
		}
	}
	return nil, err
}

// in returns the topic's partitions in another point.
func (t *Topic) in(p *repository.Point) []repository.Partition {
	if theirs := p.Topic(t.From); theirs != nil && theirs.ID == t.saved.ID {
		return theirs.Partitions[:min(len(theirs.Partitions), len(t.parts))]
	}
	return nil
}

// isCutBefore reports whether the restore leaves out records that a point has. Their timestamps can lie after the point's time.
func (t *Topic) isCutBefore(p *repository.Point) bool {
	for n, theirs := range t.in(p) {
		if ours := t.parts[n]; ours.end < min(theirs.End, ours.saved.End) {
			return true
		}
	}
	return false
}

// checkHoles fails if a partition would lack records that only later ones have replaced. If one was a tombstone, its key would return.
func (r *run) checkHoles() error {
	var all []error
	for _, t := range r.unfinished() {
		_, compacted := t.saved.TombstoneLife()
		if compacted && slices.ContainsFunc(t.parts, func(p *partition) bool { return p.end < p.saved.End && !p.saved.History.Tracked }) {
			all = append(all, fmt.Errorf("topic %s is compacted, and the point is from an earlier version, so a key that changed after --until could have a wrong value", t.From))
		}
		if i := slices.IndexFunc(t.parts, func(p *partition) bool { return p.end < p.saved.End && p.saved.History.Blurs(p.end) }); i >= 0 {
			all = append(all, fmt.Errorf("%s-%d was compacted before it was copied, so its state at --until is unknown: keys could be missing, or deleted ones return", t.From, i))
		}
	}
	return errors.Join(all...)
}

// rewindOffsets replaces the point's offsets with those of an earlier point, which may be nil. Where that has none, a group
// starts at the beginning.
func (r *run) rewindOffsets(earlier *repository.Point) error {
	type key struct {
		group string
		of    *partition
	}
	rewound, later := map[key]repository.Offset{}, map[key]int64{}
	for o, p := range r.savedOffsets {
		later[key{o.Group, p}] = o.Offset
		o.Offset, o.Metadata = 0, nil
		rewound[key{o.Group, p}] = o
	}
	var lost error
	if earlier != nil {
		r.OffsetsFrom = earlier.ID
		for o, p := range r.offsetsIn(earlier) {
			next, known := later[key{o.Group, p}]
			if known && next < o.Offset { // the group was reset in between
				o.Offset, o.Metadata = next, nil
			}
			if rewound[key{o.Group, p}] = o; o.Offset < min(next, p.saved.Start) {
				lost = fmt.Errorf("group %s may not have read offsets %d to %d of %v by --until, and they were deleted before point %s; --skip-groups leaves the group out",
					o.Group, o.Offset, p.saved.Start-1, p.key(), r.Point)
			}
		}
	}
	r.point.Offsets = nil
	for _, o := range rewound {
		r.point.Offsets = append(r.point.Offsets, o)
	}
	slices.SortFunc(r.point.Offsets, func(a, b repository.Offset) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	switch {
	case len(rewound) == 0 || r.OffsetsFrom == r.Point:
	case earlier == nil:
		r.warn("no point precedes --until, so the groups start at the beginning, and repeat records")
	default:
		r.warn("the groups get their offsets from point %s, the last before --until, and repeat the records that they read after it", earlier.ID)
	}
	return lost
}
