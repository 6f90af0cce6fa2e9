package tiering

import (
	"context"
	"math"
	"path"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// maxDeletions bounds one step, so that a shortened retention does not hold up the uploads.
const maxDeletions = 1000

// sweeper deletes a partition's unused chunks. After a change that may leave some, it saves the pointer, and lists the
// folder DeleteDelay later. A chunk that is garbage stays garbage under all later pointers, so a deposed leader may finish
// its sweep.
type sweeper struct {
	seen        sweepTrigger
	pending     *metadata.Tier // the pointer when the next sweep was scheduled, or nil if none is
	scheduledAt time.Time
	full        bool // the pending sweep looks beyond the log start
	due         time.Time
	listing     listing
	failure     error            // of the last attempt
	failed      []remotelog.Name // the latest uploads of this process that may not have been recorded
}

// A sweepTrigger holds the values whose change may leave garbage, and therefore schedules a sweep.
type sweepTrigger struct {
	fullSweepTrigger
	start int64
}

// A fullSweepTrigger holds the values whose change may leave garbage anywhere in the folder. A new log start leaves it only
// at the front.
type fullSweepTrigger struct {
	valid, off  bool
	rights      uint64 // a hash
	leaderEpoch int32
}

// maxFailed bounds the uploads that a sweeper remembers.
const maxFailed = 64

// noteFailed schedules a sweep for a failed upload, which may have left an unused chunk.
func (s *sweeper) noteFailed(name remotelog.Name) {
	s.failed = append(s.failed[max(0, len(s.failed)+1-maxFailed):], name)
	s.suspect()
}

// suspect causes another sweep.
func (s *sweeper) suspect() { s.seen = sweepTrigger{} }

func (s *sweeper) step(ctx context.Context, t *turn) (wait time.Duration, err error) {
	may := t.rightsIn(t.img)
	if s.pending != nil && !t.now.Before(s.due) {
		if may.era == 0 {
			return t.cfg.Interval, nil
		}
		var done bool
		switch done, s.failure = s.sweep(ctx, t, may); {
		case s.failure != nil:
			s.due = time.Now().Add(t.cfg.Interval)
		case done:
			s.pending = nil
		}
	}
	now := sweepTrigger{fullSweepTrigger{true, t.pointer.Off, hashOf(t.img.TierEra(), permissionIn(t.img), may.neighbours), t.replica.LeaderEpoch}, t.pointer.Start}
	if s.pending != nil && now.fullSweepTrigger != s.seen.fullSweepTrigger { // it may change back before that sweep is over
		s.suspect()
	}
	if s.pending == nil && now != s.seen && t.pointer.Version > 0 {
		s.full = now.fullSweepTrigger != s.seen.fullSweepTrigger
		s.seen, s.pending, s.scheduledAt, s.due = now, new(t.pointer), t.now, t.now.Add(max(t.cfg.DeleteDelay(), t.cfg.Interval))
	}
	if s.pending == nil {
		return never, nil
	}
	return time.Until(s.due), s.failure
}

func (s *sweeper) sweep(ctx context.Context, t *turn, may rights) (done bool, err error) {
	upTo, all := s.pending.Start, catalog{}
	if s.full {
		upTo = math.MaxInt64
	}
	chunks, err := s.listing.upTo(ctx, t, upTo, s.full || may.inherited)
	if err == nil && s.full {
		all, err = t.catalog(chunks)
	}
	if err != nil {
		return false, err
	}
	inUse := slices.ContainsFunc(chunks, may.inUse)
	var garbage []listed
	for _, c := range chunks {
		if c.End > upTo || inUse && c.Era != may.era {
			continue
		}
		switch s.judge(t, c, all, may) {
		case released:
			if may.isShared(c) {
				t.warnOfShared(may, t.folder)
			} else {
				garbage = append(garbage, c)
			}
		case undecided:
			s.suspect()
		case inherited:
			t.warnOfInherited(may, t.folder)
		}
	}
	slices.SortFunc(garbage, byEnd)
	if err := t.deleteAll(ctx, garbage[:min(len(garbage), maxDeletions)]); err != nil || len(garbage) > maxDeletions {
		return false, err
	}
	s.listing.swept(t, chunks, s.pending.Start, len(garbage))
	if !s.full || inUse {
		return true, nil
	}
	// No live upload is aborted: this leader uploads nothing meanwhile, and a successor's began after the sweep was
	// scheduled.
	return true, t.abortUploads(ctx, t.folder, t.Clock.Date(s.scheduledAt.Add(t.now.Sub(s.scheduledAt)/2)))
}

// catalog is the set of chunks that a pointer leads to.
type catalog struct {
	names        map[string]bool
	firstVersion int64 // the lowest among them, or the next one
	complete     bool  // the store has them all
}

// catalog returns the chunks that the pointer leads to. It alerts the repairer if the listing lacks any of them.
func (t *turn) catalog(chunks []listed) (catalog, error) {
	all, sizes := catalog{map[string]bool{}, t.pointer.Version + 1, true}, map[string]int64{}
	for _, c := range chunks {
		sizes[path.Base(c.object.Name)] = c.object.Size
	}
	for e, err := range t.Chain(&t.pointer).Walk(t.load, everything) {
		if err != nil && !isLost(err) {
			return all, err
		}
		if err != nil || sizes[e.Name] != e.DataBytes+e.TrailerBytes {
			all.complete = false
			t.losses.suspect(damagedChunk(err))
		}
		name, _ := remotelog.ParseName(e.Name)
		all.names[e.Name], all.firstVersion = true, min(all.firstVersion, name.Version)
	}
	return all, nil
}

func everything(remotelog.Entry) bool { return true }

type verdict int

const (
	needed    verdict = iota // by this cluster, or perhaps by a copy of it
	undecided                // it may yet be recorded
	inherited                // unused, but the cluster from before a restore may need it
	released                 // its records were deleted at least DeleteDelay ago, or its upload has failed
)

func (s *sweeper) judge(t *turn, c listed, all catalog, may rights) verdict {
	own, failed := c.Era == may.era, slices.Contains(s.failed, c.Name)
	switch {
	case all.names[path.Base(c.object.Name)]:
		return needed
	case !all.complete && c.End > t.pointer.Start: // it may have the records of a lost one
		return needed
	case !own && c.LeaderEpoch > t.replica.LeaderEpoch: // of a cluster that was restored from this one
		return needed
	case !own && !may.inherited:
		return inherited
	case own && c.Version > t.pointer.Version && c.LeaderEpoch >= t.replica.LeaderEpoch:
		return undecided
	case c.End <= s.pending.Start:
		return released
	case c.End <= t.pointer.Start: // the start has moved, which causes another sweep
		return needed
	case failed, !own, c.Version < all.firstVersion: // the last two are of an earlier chain
		return released
	}
	// The chunk may be another process's failed upload. But it may also be a replaced chunk that a backup's catalog still
	// lists, so it stays until the log start passes it.
	return needed
}
