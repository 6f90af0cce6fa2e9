package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Pruned is the result of Prune. Its Report has the points that stay.
type Pruned struct {
	Report
	Deleted []string `json:"deleted_points"`
	Chunks  int64    `json:"deleted_chunks"`
	Bytes   int64    `json:"deleted_bytes"`
	// Topics names the topics that existed only in the deleted points.
	Topics []string `json:"deleted_topics"`
	// Spared is the size of the chunks that stay only because an unreadable point may need them.
	Spared int64 `json:"spared_bytes"`
}

// pruning is one run of Prune.
type pruning struct {
	*survey
	lock    *Lock
	expired []Entry
	lost    map[string]string // the names of the topics that only expired points have, by id
	// doubts has the periods in which the chunks of unreadable points were written. Those stay, because such a point may yet
	// be repaired from a copy. It needs no older chunk that its predecessor does not need too.
	doubts                []period
	chunks, freed, spared atomic.Int64
}

// period includes both its ends, which are by the store's clock. A zero end is open.
type period struct{ from, to time.Time }

func (d period) has(t time.Time) bool { return !t.Before(d.from) && (d.to.IsZero() || !t.After(d.to)) }

// Prune deletes expired points, and then the chunks that no point needs. It keeps the state of the last keep restorable: a
// point expires if a later complete point is also older. That period ends at the newest complete point, or at now if that is
// earlier, so one wrong clock expires nothing. An incomplete point expires once a complete one follows it.
//
// Prune deletes nothing unless all chunks of the newest complete point exist. With a nil lock, it is a dry run.
func (l *Location) Prune(ctx context.Context, lock *Lock, now time.Time, keep time.Duration) (Pruned, error) {
	s, entries, err := l.newSurvey(ctx)
	if err != nil {
		return Pruned{}, err
	}
	p := &pruning{survey: s, lock: lock, lost: map[string]string{}}
	if err := p.decide(ctx, entries, now, keep); err != nil {
		return Pruned{}, err
	}
	out := Pruned{Deleted: []string{}, Topics: slices.Compact(slices.Sorted(maps.Values(p.lost)))}
	for _, e := range p.expired {
		if err := p.delete(ctx, receiptFolder+e.ID, e.name()); err != nil {
			return out, err
		}
		out.Deleted = append(out.Deleted, e.ID)
	}
	if err = Each(ctx, s.folders(), p.sweep); err == nil && lock != nil {
		err = p.abortUploads(ctx)
	}
	slices.Reverse(s.Points)
	out.Report, out.Chunks, out.Bytes, out.Spared = s.Report, p.chunks.Load(), p.freed.Load(), p.spared.Load()
	return out, err
}

func (p *pruning) abortUploads(ctx context.Context) error {
	now := time.Now()
	err := p.lock.confirm(ctx)
	for _, folder := range []string{chunkFolder, pointFolder, receiptFolder} {
		if err == nil && p.lock.Check() == nil {
			err = p.at.store.AbortUploads(ctx, folder, now)
		}
	}
	return err
}

// decide divides the points into expired and kept ones, going from the newest to the oldest. It deletes nothing.
func (p *pruning) decide(ctx context.Context, entries []Entry, now time.Time, keep time.Duration) error {
	newest, kept := newestComplete(entries), map[string]bool{}
	if newest < 0 {
		return ErrNoPoint
	}
	replaced := false
	var before time.Time // when the period to keep begins; zero until a complete point has been read
	var later time.Time  // when the last readable point was written
	unbounded := 0       // the doubts from this index on have no beginning yet
	for i, e := range slices.Backward(entries) {
		point, err := p.at.Load(ctx, e)
		if err != nil && !IsFault(err) {
			return err
		}
		expires := i < newest && (replaced && e.Before(before.Add(time.Second)) || !e.Complete) && !errors.Is(err, ErrForeign)
		if point != nil && point.Complete {
			before = cmp.Or(before, periodEnd(point, now).Add(-keep))
			replaced = replaced || point.Time.Before(before)
		}
		for _, t := range cmp.Or(point, &Point{}).Topics {
			p.lost[t.ID], kept[t.ID] = t.Name, kept[t.ID] || !expires
		}
		if expires {
			p.expired = append(p.expired, e)
			continue
		}
		summary := p.keep(e, point, err)
		if err != nil {
			p.doubts = append(p.doubts, period{to: later})
		} else {
			for later = e.modified; unbounded < len(p.doubts); unbounded++ {
				p.doubts[unbounded].from = e.modified
			}
		}
		if i == newest {
			if err := p.checkNewest(ctx, summary); err != nil {
				return err
			}
		}
	}
	if slices.ContainsFunc(p.Points, func(s *Summary) bool { return s.otherFormat }) { // it may need any chunk
		p.doubts = []period{{}}
	}
	maps.DeleteFunc(p.lost, func(id, _ string) bool { return kept[id] })
	slices.Reverse(p.expired)
	return nil
}

// periodEnd returns the time from which Prune counts back: just after the newest point, unless now is earlier. A point
// whose date is in doubt counts with the earlier one.
func periodEnd(newest *Point, now time.Time) time.Time {
	if made := cmp.Or(newest.Reached, newest.Time); made.Before(now) {
		return made.Add(time.Nanosecond)
	}
	return now
}

func (p *pruning) keep(e Entry, point *Point, fault error) *Summary {
	summary := &Summary{ID: e.ID, Complete: e.Complete}
	if fault != nil {
		p.addFault(fault, summary)
	} else {
		*summary = point.Summary("")
		p.include(point, summary)
	}
	p.Points = append(p.Points, summary)
	return summary
}

func (p *pruning) checkNewest(ctx context.Context, newest *Summary) error {
	if err := p.checkPresent(ctx); err != nil || !newest.Damaged {
		return err
	}
	return fmt.Errorf("nothing was deleted, because the newest point is damaged; run 'quorate backup create --full' first, or 'quorate backup drop LOCATION %s':\n\t%s",
		newest.ID, strings.Join(p.Faults, "\n\t"))
}

// sweep deletes the chunks in a folder that no kept point needs.
func (p *pruning) sweep(ctx context.Context, folder string) error {
	unused, err := p.checkFolder(ctx, folder, nil)
	if err != nil {
		return err
	}
	var names []string
	var size int64
	for name, o := range unused {
		if slices.ContainsFunc(p.doubts, func(d period) bool { return d.has(o.Modified) }) {
			p.spared.Add(o.Size)
		} else {
			names, size = append(names, name), size+o.Size
		}
	}
	if err := p.delete(ctx, names...); err != nil {
		return err
	}
	p.chunks.Add(int64(len(names)))
	p.freed.Add(size)
	return nil
}

func (p *pruning) delete(ctx context.Context, names ...string) error {
	if p.lock == nil {
		return nil
	}
	return p.at.deleteLocked(ctx, p.lock, names)
}
