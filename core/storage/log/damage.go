package log

import (
	"errors"
	"slices"
	"sort"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// Damage is a run of offsets that this copy of the log cannot read. The batches around it are intact.
type Damage struct {
	From, To        int64  // the offsets [From, To)
	File            string // path of the segment
	Position, Bytes int64  // what the file holds in their place; no bytes if it ends early
	Reason          string
}

func (d Damage) err() error { return &CorruptError{File: d.File, Offset: d.Position, Reason: d.Reason} }

func (d Damage) endPosition() int64 { return d.Position + d.Bytes }

// joined returns the smallest run that includes d and other.
func (d Damage) joined(other Damage) Damage {
	end := max(d.endPosition(), other.endPosition())
	d.From, d.To, d.Position = min(d.From, other.From), max(d.To, other.To), min(d.Position, other.Position)
	d.Bytes = end - d.Position
	return d
}

// A Watcher hears when a log needs Repair. It may be called under any lock, even during Open, so it must neither block
// nor use the log.
type Watcher interface{ LogDamaged() }

// WithWatcher sets the log's Watcher.
func WithWatcher(w Watcher) Option { return func(o *options) { o.watcher = w } }

func (d *directory) alert() {
	if d.watcher != nil {
		d.watcher.LogDamaged()
	}
}

// Damage returns the damage found since Open that is still part of the log, in offset order.
func (l *Log) Damage() (all []Damage) {
	start := l.Start()
	for _, s := range l.pub.view.Load().segments {
		for _, d := range s.damaged() {
			if d.From = max(d.From, start); d.From < d.To {
				all = append(all, d)
			}
		}
	}
	return all
}

// NeedsRepair reports whether records, an index or the producer state are known to be damaged.
func (l *Log) NeedsRepair() bool {
	return l.pub.replay.Load() != nil || slices.ContainsFunc(l.pub.view.Load().segments, (*segment).needsRepair)
}

func (s *segment) needsRepair() bool { return s.damage.Load() != nil || s.indexDamaged.Load() }

func (s *segment) damaged() []Damage {
	if all := s.damage.Load(); all != nil {
		return *all
	}
	return nil
}

// maxDamage limits the runs that a segment remembers. Further ones are joined with a neighbour.
const maxDamage = 1024

// addDamage reports whether d was news.
func (s *segment) addDamage(d Damage) bool {
	for d.From < d.To {
		old := s.damage.Load()
		all := s.damaged()
		i := sort.Search(len(all), func(i int) bool { return all[i].To > d.From })
		j := sort.Search(len(all), func(i int) bool { return all[i].From >= d.To })
		if i < j && all[i].From <= d.From && d.To <= all[i].To {
			break
		}
		if i == j && len(all) == maxDamage {
			i, j = max(i-1, 0), max(i, 1)
		}
		for _, other := range all[i:j] {
			d = other.joined(d)
		}
		if s.damage.CompareAndSwap(old, new(slices.Concat(all[:i], []Damage{d}, all[j:]))) {
			return true
		}
	}
	return false
}

// report records damage and announces it, once. The caller knows that s is part of the log.
func (s *segment) report(d Damage) {
	if s.addDamage(d) {
		s.dir.log.Error("records are damaged", "file", d.File, "position", d.Position, "first_offset", d.From, "last_offset", d.To-1, "reason", d.Reason)
		s.dir.alert()
	}
}

// report is for callers without a lock, to whom a segment that was truncated or deleted meanwhile looks damaged too.
func (r *reader) report(s *segment, d Damage) {
	if !r.removed(s) && !r.health.closed.Load() {
		s.report(d)
	}
}

// isDamage reports whether an error from reading a file means that its bytes are wrong or gone.
func isDamage(err error) bool {
	_, invalid := errors.AsType[*logfile.Damage](err)
	return invalid || errors.Is(err, ErrDamaged) || errors.Is(err, errIndexDamaged) || disk.IsUnreadable(err) || isNotExist(err)
}
