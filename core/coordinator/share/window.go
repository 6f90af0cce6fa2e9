package share

import (
	"slices"
	"sort"
	"time"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
)

type state uint8

const (
	available state = iota
	acquired
	archiving // not delivered again, and finished once its dead letter is written
	finished  // accepted or archived; nothing tells them apart afterwards
)

// status is what a run of offsets has in common. A finished run has no other fields.
type status struct {
	state      state
	reason     statestore.Reason // why it is archiving
	deliveries int16
	holder     string    // the member that has acquired it
	expires    time.Time // of its lock
}

type run struct {
	first, last int64
	status
}

// window holds the offsets of a partition that a group is working on. All earlier ones are finished, and no later one
// has been delivered. It is made of runs, so a gap in a compacted log costs as little as one record.
type window struct {
	start int64
	runs  []run // without gaps from start on
}

func restore(s statestore.State) window {
	w := window{start: s.Start}
	for _, r := range s.Ranges {
		if r.First > w.end() {
			w.runs = append(w.runs, run{first: w.end(), last: r.First - 1})
		}
		restored := run{first: r.First, last: r.Last, deliveries: r.Deliveries, reason: r.Reason}
		switch {
		case r.Deliveries == 0:
			restored.state = finished
		case r.Reason != 0:
			restored.state = archiving
		}
		w.runs = append(w.runs, restored)
	}
	w.tidy()
	return w
}

func (w *window) progress() statestore.State {
	s := statestore.State{Start: w.start}
	for _, r := range w.runs {
		n := len(s.Ranges) - 1
		switch {
		case r.state == available && r.deliveries == 0:
		case n >= 0 && s.Ranges[n].Last+1 == r.first && s.Ranges[n].Deliveries == r.deliveries && s.Ranges[n].Reason == r.reason:
			s.Ranges[n].Last = r.last
		default:
			s.Ranges = append(s.Ranges, statestore.Range{First: r.first, Last: r.last, Deliveries: r.deliveries, Reason: r.reason})
		}
	}
	return s
}

// end returns the offset after the window.
func (w *window) end() int64 {
	if len(w.runs) == 0 {
		return w.start
	}
	return w.runs[len(w.runs)-1].last + 1
}

// find returns the index of the first run that ends at or after offset.
func (w *window) find(offset int64) int {
	return sort.Search(len(w.runs), func(i int) bool { return w.runs[i].last >= offset })
}

// nextAvailable returns the first available run that ends at or after from, cut to begin there. After the window it
// returns an endless run.
func (w *window) nextAvailable(from int64) run {
	for _, r := range w.runs[w.find(from):] {
		if r.state == available {
			r.first = max(r.first, from)
			return r
		}
	}
	return run{first: max(w.end(), from), last: statestore.MaxOffset}
}

// all reports whether the offsets from first to last are in the window and satisfy ok.
func (w *window) all(first, last int64, ok func(status) bool) bool {
	if first < w.start || last >= w.end() {
		return false
	}
	for _, r := range w.runs[w.find(first):] {
		if r.first > last {
			break
		}
		if !ok(r.status) {
			return false
		}
	}
	return true
}

// change applies f to the offsets from first to last, and extends the window to include them. Call tidy afterwards.
func (w *window) change(first, last int64, f func(*run)) {
	if first = max(first, w.start); first > last {
		return
	}
	if last >= w.end() {
		w.runs = append(w.runs, run{first: w.end(), last: last})
	}
	from := w.split(first)
	for i, to := from, w.split(last+1); i < to; i++ {
		f(&w.runs[i])
	}
}

// split makes a run begin at offset, and returns its index.
func (w *window) split(offset int64) int {
	i := w.find(offset)
	if i == len(w.runs) || w.runs[i].first == offset {
		return i
	}
	w.runs = slices.Insert(w.runs, i, w.runs[i])
	w.runs[i].last, w.runs[i+1].first = offset-1, offset
	return i + 1
}

// cut makes the offsets from end on undelivered again.
func (w *window) cut(end int64) {
	if end <= w.start {
		*w = window{start: end}
	} else {
		w.runs = w.runs[:w.split(end)]
	}
}

// tidy joins equal neighbours and moves the start past finished offsets.
func (w *window) tidy() {
	kept := w.runs[:0]
	for _, r := range w.runs {
		switch n := len(kept) - 1; {
		case n < 0 && r.state == finished:
			w.start = r.last + 1
		case n >= 0 && kept[n].status == r.status:
			kept[n].last = r.last
		default:
			kept = append(kept, r)
		}
	}
	if n := len(kept) - 1; n >= 0 && kept[n].status == (status{}) {
		kept = kept[:n]
	}
	clear(w.runs[len(kept):])
	w.runs = kept
}

// skip finishes the available offsets from first to last, which hold nothing to deliver.
func (w *window) skip(first, last int64) {
	w.change(first, last, func(r *run) {
		if r.state == available {
			r.finish()
		}
	})
}

func (r *run) size() int64 { return r.last - r.first + 1 }

func (r *run) finish() { r.status = status{state: finished} }
