package tiering

import (
	"context"
	"path"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/tier"
)

// maxDeletions bounds one step, so that a shortened retention does not hold up the uploads.
const maxDeletions = 1000

// sweeper deletes a partition's garbage. It notes the pointer when there may be some, and lists the folder DeleteDelay
// later. What is garbage under one pointer is so under all later ones, so a leader may finish after it was deposed.
type sweeper struct {
	seen     occasion
	mark     *metadata.Tier // nil unless a sweep is pending
	markedAt time.Time
	due      time.Time
	failure  error // of the last attempt
}

// An occasion has everything whose change may leave garbage.
type occasion struct {
	valid, off, inherits bool
	start                int64
	leaderEpoch          int32
}

// suspect causes a sweep, because an upload may have left a chunk that no pointer leads to.
func (s *sweeper) suspect() { s.seen = occasion{} }

func (s *sweeper) step(ctx context.Context, t *turn) (wait time.Duration, err error) {
	if s.mark != nil && !t.now.Before(s.due) {
		var done bool
		switch done, s.failure = s.sweep(ctx, t); {
		case s.failure != nil:
			s.due = time.Now().Add(t.cfg.Interval)
		case done:
			s.mark = nil
		}
	}
	now := occasion{true, t.pointer.Off, ownsInherited(t.img), t.pointer.Start, t.replica.LeaderEpoch}
	if s.mark == nil && now != s.seen && t.pointer.Version > 0 {
		s.seen, s.mark, s.markedAt, s.due = now, new(t.pointer), t.now, t.now.Add(max(t.cfg.DeleteDelay, t.cfg.Interval))
	}
	if s.mark == nil {
		return never, nil
	}
	return time.Until(s.due), s.failure
}

func (s *sweeper) sweep(ctx context.Context, t *turn) (done bool, err error) {
	chunks, err := t.list(ctx)
	if err != nil {
		return false, err
	}
	catalog, err := t.catalog()
	if err != nil {
		return false, t.explain(err)
	}
	var garbage, orphans, unsettled []listed
	for _, c := range chunks {
		switch s.judge(t, c, catalog) {
		case released:
			garbage = append(garbage, c)
		case orphaned:
			orphans = append(orphans, c)
		case undecided:
			if c.Version > t.pointer.Version && c.Era == t.pointer.Era {
				unsettled = append(unsettled, c)
			}
			s.suspect()
		case inherited:
			t.warnOfInherited(t.img, t.folder)
		}
	}
	forked, err := t.forked(ctx, slices.Concat(orphans, unsettled), catalog)
	if err != nil {
		return false, err
	}
	if !forked {
		garbage = append(garbage, orphans...)
	}
	slices.SortFunc(garbage, byEnd)
	if err := t.deleteAll(ctx, garbage[:min(len(garbage), maxDeletions)]); err != nil || len(garbage) > maxDeletions {
		return false, err
	}
	// This leader uploads nothing meanwhile, and its successor's uploads are later than the mark.
	return true, t.abortUploads(ctx, t.folder, s.markedAt.Add(t.now.Sub(s.markedAt)/2))
}

// catalog is the set of chunks that a pointer leads to.
type catalog struct {
	names        map[string]bool
	firstVersion int64 // the lowest among them, or the next one
}

func (t *turn) catalog() (catalog, error) {
	all := catalog{map[string]bool{}, t.pointer.Version + 1}
	for e, err := range t.Chain(&t.pointer).Walk(t.load, everything) {
		if err != nil {
			return all, err
		}
		name, _ := tier.ParseName(e.Name)
		all.names[e.Name], all.firstVersion = true, min(all.firstVersion, name.Version)
	}
	return all, nil
}

func everything(tier.Entry) bool { return true }

type verdict int

const (
	needed    verdict = iota
	undecided         // it may yet be recorded, or was released only recently
	inherited         // unused, but another cluster may need it
	released          // its records were deleted at least DeleteDelay ago
	orphaned          // it was never recorded, and can no longer be
)

func (s *sweeper) judge(t *turn, c listed, all catalog) verdict {
	own := c.Era == t.img.TierEra()
	switch {
	case all.names[path.Base(c.object.Name)]:
		return needed
	case !own && c.LeaderEpoch > t.replica.LeaderEpoch: // of a cluster that was restored from this one
		return needed
	case !own && !ownsInherited(t.img):
		return inherited
	case own && c.Version > t.pointer.Version && c.LeaderEpoch >= t.replica.LeaderEpoch:
		return undecided
	case c.End <= s.mark.Start:
		return released
	case c.End <= t.pointer.Start:
		return undecided
	case !own || c.Version < all.firstVersion: // of an earlier chain
		return released
	}
	return orphaned
}

// forked reports whether an unrecorded chunk continues another one. A leader builds only on recorded chunks, so the
// metadata must then have gone back without a restore, or a copy of this cluster is using the same store.
func (t *turn) forked(ctx context.Context, unrecorded []listed, all catalog) (bool, error) {
	for _, c := range unrecorded {
		trailer, err := t.loadListed(ctx, c)
		if isLost(err) {
			continue
		}
		if err != nil {
			return false, err
		}
		if lines := slices.Concat(trailer.Pages, trailer.Chunks); len(lines) > 0 && trailer.Base > t.pointer.Start && !all.names[lines[len(lines)-1].Name] {
			if err := t.check(); err != nil { // a later leader has recorded it
				return false, err
			}
			t.logger.Error("keeping tiered records that the metadata does not know; was the cluster started from copies of its disks?", "object", c.object.Name)
			return true, nil
		}
	}
	return false, nil
}
