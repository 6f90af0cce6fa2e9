package grayfailure

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// jobs holds the watched jobs. Only the monitor's goroutine samples them.
type jobs struct {
	mu      sync.Mutex
	watched []*job
}

func (js *jobs) watch(name string, age func() time.Duration) (stop func()) {
	j := &job{name: name, age: age}
	js.mu.Lock()
	defer js.mu.Unlock()
	js.watched = append(js.watched, j)
	return func() {
		js.mu.Lock()
		defer js.mu.Unlock()
		js.watched = slices.DeleteFunc(js.watched, func(other *job) bool { return other == j })
	}
}

// sample returns the jobs that have had a long step lately, the one that is furthest behind first.
func (js *jobs) sample(cfg Config, now time.Time) (slow []Job) {
	js.mu.Lock()
	watched := slices.Clone(js.watched)
	js.mu.Unlock()
	for _, j := range watched {
		if found := j.observe(cfg, j.age(), now); found.Longest > 0 {
			slow = append(slow, found)
		}
	}
	slices.SortStableFunc(slow, func(a, b Job) int { return cmp.Compare(b.Behind, a.Behind) })
	return slow
}

// alwaysRemembered is the length of a step that counts whatever the stall timeout, because it can delay an election.
const alwaysRemembered = 250 * time.Millisecond

// job turns samples of a step's age into progress. Slow steps that follow each other form one run, so a disk that takes
// seconds for every sync stalls like one that hangs.
type job struct {
	name string
	age  func() time.Duration

	runBegan, lastSlow time.Time
	longest            time.Duration
	longestAt          time.Time
}

func (j *job) observe(cfg Config, age time.Duration, now time.Time) Job {
	if now.Sub(j.longestAt) > cfg.memory() {
		j.longest = 0
	}
	// The next step of a run is seen only once it is slow itself.
	running := now.Sub(j.lastSlow) <= cfg.slow()+2*cfg.tick()
	if age >= cfg.slow() {
		if !running {
			j.runBegan = now.Add(-age)
		}
		running, j.lastSlow = true, now
	}
	// A step that is not slow itself may still show that this broker would do no better than a stalled one.
	if age >= max(min(cfg.slow()/advantage, alwaysRemembered), j.longest/2) {
		j.longest, j.longestAt = max(j.longest, age), now
	}
	found := Job{Name: j.name, Longest: j.longest}
	if running && j.name != JobProbe { // nothing waits for a probe
		found.Behind = j.lastSlow.Sub(j.runBegan)
		found.Stalled = found.Behind >= cfg.StallTimeout
		found.Stuck = age >= cfg.StallTimeout
	}
	return found
}

// lag is the job of keeping up with the metadata log. Its step begins when a peer reports a later index, and ends
// when this broker has applied that index. It therefore covers the backend, its port and the loader alike.
type lag struct {
	mu      sync.Mutex
	applied uint64
	target  uint64
	step    Step
}

func (l *lag) heard(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case index <= l.applied:
	case l.target <= l.applied:
		l.target = index
		l.step.Begin()
	default:
		l.target = min(l.target, index)
	}
}

func (l *lag) apply(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.applied = index; index >= l.target {
		l.step.End()
	}
}
