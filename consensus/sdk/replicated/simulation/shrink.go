package simulation

import "slices"

// shrinkEvents bounds the work of shrinking.
const shrinkEvents = defaultEvents / 2

// shrinker simplifies a failing schedule while it breaks the same rule.
type shrinker struct {
	subject *subject
	best    *world
	spare   *trace
	events  int
	seeds   uint32 // how many to try for a candidate
}

// shrink returns the run of a simpler schedule, or w. Removing a step shifts all later timing, so a candidate that passes
// may still fail with another seed. Cheap passes with few seeds come first.
func (s *subject) shrink(w *world) *world {
	k := shrinker{subject: s, best: w, spare: new(trace)}
	for _, k.seeds = range []uint32{1, 4, 16, 64} {
		for k.pass() {
		}
	}
	return k.best
}

// plan returns the best schedule without the steps that its run did not reach.
func (k *shrinker) plan() schedule {
	s := k.best.schedule
	s.steps = slices.Clone(s.steps[:k.best.director.performed])
	return s
}

// pass tries every simplification once, and reports whether one worked.
func (k *shrinker) pass() (improved bool) {
	for size := max(len(k.plan().steps)/2, 1); size > 0; size /= 2 {
		for at := 0; at+size <= len(k.plan().steps); {
			s := k.plan()
			if s.steps = slices.Delete(s.steps, at, at+size); k.try(s) {
				improved = true
			} else {
				at += size
			}
		}
	}
	for which := range settingCount {
		if s := k.plan(); s.settings.get(which) != levels[which].values[0] {
			s.settings[which] = 0
			improved = k.try(s) || improved
		}
	}
	// A step that is needed only for its wait is not shown.
	for at := 0; at < len(k.plan().steps); at++ {
		if s := k.plan(); s.steps[at].action != wait {
			s.steps[at].action = wait
			improved = k.try(s) || improved
		}
	}
	return improved
}

func (k *shrinker) try(s schedule) bool {
	for range k.seeds {
		if k.events >= shrinkEvents || k.subject.halted() {
			break
		}
		w := k.subject.run(s, k.spare)
		k.events += w.events + 1
		if w.failure != nil && w.failure.rule == k.best.failure.rule && !k.subject.lost {
			k.best, k.spare = w, k.best.trace
			return true
		}
		s.seed++
	}
	return false
}
