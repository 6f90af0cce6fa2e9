package location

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
}

// pruning is one run of Prune.
type pruning struct {
	*survey
	lock    *Lock
	expired []Entry
	lost    map[string]string // the names of the topics that only expired points have, by id
	// inDoubt prevents the deletion of chunks. It is set if a kept point cannot be read, because that point may need any of them.
	inDoubt       bool
	chunks, freed atomic.Int64
}

// Prune deletes expired points, and then the chunks that no point needs. A point expires if a later complete point is also
// older than before, so the state at that time stays restorable. An incomplete point expires once a complete one follows it.
//
// Prune deletes nothing unless all chunks of the newest complete point exist. With a nil lock, it is a dry run.
func (l *Location) Prune(ctx context.Context, lock *Lock, before time.Time) (Pruned, error) {
	s, entries, err := l.newSurvey(ctx)
	if err != nil {
		return Pruned{}, err
	}
	p := &pruning{survey: s, lock: lock, lost: map[string]string{}}
	if err := p.decide(ctx, entries, before); err != nil {
		return Pruned{}, err
	}
	out := Pruned{Deleted: []string{}, Topics: slices.Compact(slices.Sorted(maps.Values(p.lost)))}
	for _, e := range p.expired {
		if err := p.delete(ctx, receiptFolder+e.ID, e.name()); err != nil {
			return out, err
		}
		out.Deleted = append(out.Deleted, e.ID)
	}
	if !p.inDoubt {
		err = Each(ctx, s.folders(), p.sweep)
	}
	for _, folder := range []string{chunkFolder, pointFolder, receiptFolder} {
		if err == nil && lock != nil && lock.Check() == nil {
			err = l.store.AbortUploads(ctx, folder, time.Now())
		}
	}
	slices.Reverse(s.Points)
	out.Report, out.Chunks, out.Bytes = s.Report, p.chunks.Load(), p.freed.Load()
	return out, err
}

// decide divides the points into expired and kept ones, going from the newest to the oldest. It deletes nothing.
func (p *pruning) decide(ctx context.Context, entries []Entry, before time.Time) error {
	newest, kept := newestComplete(entries), map[string]bool{}
	if newest < 0 {
		return ErrNoPoint
	}
	replaced := false
	for i, e := range slices.Backward(entries) {
		point, err := p.at.Load(ctx, e)
		if err != nil && !IsFault(err) {
			return err
		}
		expires := i < newest && (replaced && e.Before(before.Add(time.Second)) || !e.Complete) && !errors.Is(err, ErrForeign)
		replaced = replaced || point != nil && point.Complete && point.Time.Before(before)
		for _, t := range cmp.Or(point, &Point{}).Topics {
			p.lost[t.ID], kept[t.ID] = t.Name, kept[t.ID] || !expires
		}
		if expires {
			p.expired = append(p.expired, e)
			continue
		}
		summary := p.keep(e, point, err)
		if i == newest {
			if err := p.checkNewest(ctx, summary); err != nil {
				return err
			}
		}
	}
	maps.DeleteFunc(p.lost, func(id, _ string) bool { return kept[id] })
	slices.Reverse(p.expired)
	return nil
}

func (p *pruning) keep(e Entry, point *Point, fault error) *Summary {
	summary := &Summary{ID: e.ID, Complete: e.Complete}
	if fault != nil {
		p.inDoubt = true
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
	return fmt.Errorf("nothing was deleted, because the newest point is damaged; run 'quorate backup create --full' first:\n\t%s", strings.Join(p.Faults, "\n\t"))
}

// sweep deletes the chunks in a folder that no kept point needs.
func (p *pruning) sweep(ctx context.Context, folder string) error {
	unused, err := p.checkFolder(ctx, folder, nil)
	for name, o := range unused {
		if err := p.delete(ctx, name); err != nil {
			return err
		}
		p.chunks.Add(1)
		p.freed.Add(o.Size)
	}
	return err
}

func (p *pruning) delete(ctx context.Context, names ...string) error {
	if p.lock == nil {
		return nil
	}
	for _, name := range names {
		if err := p.lock.Check(); err != nil {
			return err
		}
		if err := p.at.delete(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
