package repository

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// FindDamaged verifies the points with the given ids, and fails if one of them is intact. Without ids, it verifies all, and
// returns the damaged ones that belong to this backup. count is as for Verify.
func (l *Location) FindDamaged(ctx context.Context, ids []string, count func(int)) (damaged []Entry, _ error) {
	s, entries, err := l.newSurvey(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if !slices.ContainsFunc(entries, func(e Entry) bool { return e.ID == id }) {
			return nil, fmt.Errorf("there is no point %q; 'quorate backup list' shows the ids", id)
		}
	}
	named := slices.DeleteFunc(slices.Clone(entries), func(e Entry) bool { return len(ids) > 0 && !slices.Contains(ids, e.ID) })
	report, err := s.verify(ctx, named, count)
	if err != nil {
		return nil, err
	}
	for _, p := range report.Points {
		switch {
		case len(ids) == 0 && (!p.Damaged || p.foreign):
		case !p.Damaged:
			return nil, fmt.Errorf("point %s is intact; only 'quorate backup prune' deletes such points", p.ID)
		case p.otherFormat:
			return nil, fmt.Errorf("point %s has another format; %w", p.ID, errFormat)
		default:
			damaged = append(damaged, named[slices.IndexFunc(named, func(e Entry) bool { return e.ID == p.ID && e.Complete == p.Complete })])
		}
	}
	return damaged, nil
}

// Drop deletes points, but not the last readable one: most of a damaged point may still be restorable. Their chunks stay
// until a prune. With a nil lock, it is a dry run.
func (l *Location) Drop(ctx context.Context, lock *Lock, points []Entry) error {
	if err := l.checkOneStays(ctx, points); err != nil || lock == nil {
		return err
	}
	var names []string
	for _, e := range points {
		names = append(names, receiptFolder+e.ID, e.name())
	}
	return l.deleteLocked(ctx, lock, names)
}

func (l *Location) checkOneStays(ctx context.Context, dropped []Entry) error {
	entries, err := l.Entries(ctx)
	if err != nil {
		return err
	}
	for _, e := range slices.Backward(entries) {
		if !e.Complete || slices.ContainsFunc(dropped, func(d Entry) bool { return d.name() == e.name() }) {
			continue
		}
		if _, err := l.Load(ctx, e); !IsFault(err) {
			return err
		}
	}
	return errors.New("no readable point would be left; run 'quorate backup create --full' first")
}

// deleteLocked deletes objects in order, for as long as the lock holds.
func (l *Location) deleteLocked(ctx context.Context, lock *Lock, names []string) error {
	if len(names) == 0 {
		return nil
	}
	if err := lock.confirm(ctx); err != nil {
		return err
	}
	for _, name := range names {
		if err := lock.Check(); err != nil {
			return err
		}
		if err := l.delete(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
