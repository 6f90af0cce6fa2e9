package timeseries

import (
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// maxSeries bounds a timeline to about 12 MB. As many again are allowed for the owners that were read last.
	maxSeries = 2500
	// maxFavorites is the number of those owners.
	maxFavorites = 32
)

// value is a sample of up to three figures.
type value [3]float32

func absent() value { return value{float32(math.NaN())} }

func (v value) isAbsent() bool { return math.IsNaN(float64(v[0])) }

// timeline holds series that are sampled together, for a Window. A series is one part of an owner, such as one topic
// of a group. The zero value is empty.
type timeline struct {
	mu        sync.Mutex
	times     []time.Time
	full      []bool // whether a series was turned away at that time
	owners    map[string]map[string]*series
	count     int // of series
	favorites []string
}

// series ends at the timeline's last time.
type series struct {
	values []value
	absent int // how many of the last values are absent
}

// add starts a new time, at which fill puts the values. A series is dropped once it has been absent for a Window.
func (t *timeline) add(now time.Time, fill func(put func(owner, part string, v value))) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.times, t.full = push(t.times, now), push(t.full, false)
	for owner, parts := range t.owners {
		for part, s := range parts {
			s.values = push(s.values, absent())
			s.absent++
			if s.absent > windowSteps {
				delete(parts, part)
				t.count--
			}
		}
		if len(parts) == 0 {
			delete(t.owners, owner)
		}
	}
	fill(t.put)
}

// push appends v, and drops the oldest element if the slice covers a whole Window.
func push[T any](s []T, v T) []T {
	return append(slices.Delete(s, 0, max(0, len(s)+1-windowSteps)), v)
}

func (t *timeline) put(owner, part string, v value) {
	if s := t.owners[owner][part]; s != nil {
		s.values[len(s.values)-1], s.absent = v, 0
		return
	}
	if t.count >= 2*maxSeries || t.count >= maxSeries && !slices.Contains(t.favorites, owner) {
		t.full[len(t.full)-1] = true
		return
	}
	if t.owners == nil {
		t.owners = map[string]map[string]*series{}
	}
	if t.owners[owner] == nil {
		t.owners[owner] = map[string]*series{}
	}
	t.owners[owner][part] = &series{values: []value{v}}
	t.count++
}

// column is an owner's values at one time.
type column struct {
	at        time.Time
	values    map[string]value // by part, without absent ones
	untracked bool             // a part may be missing because the timeline was full
}

// read returns an owner's history, the oldest first, and makes room for it from now on.
func (t *timeline) read(owner string) []column {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(t.favorites, owner) {
		t.favorites = append(slices.Delete(t.favorites, 0, max(0, len(t.favorites)+1-maxFavorites)), owner)
	}
	columns := make([]column, len(t.times))
	for i, at := range t.times {
		columns[i] = column{at: at, values: map[string]value{}, untracked: t.full[i]}
	}
	for part, s := range t.owners[owner] {
		for i, v := range s.values {
			c := &columns[len(columns)-len(s.values)+i]
			c.untracked = false
			if !v.isAbsent() {
				c.values[part] = v
			}
		}
	}
	return columns
}

func (t *timeline) clear() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.times, t.full, t.owners, t.count, t.favorites = nil, nil, nil, 0, nil
}
