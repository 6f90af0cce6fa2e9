package simulation

import (
	"encoding/json"
	"io"
	"math/rand/v2"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
)

const (
	// defaultEvents is the work of a default run.
	defaultEvents = 2_200_000
	// repeatedRuns is how many schedules run twice, to notice an algorithm that is not repeatable.
	repeatedRuns = 10
	// A failure within shortEvents draws few random numbers, so it must come again shortRepeats times to rule out chance.
	shortEvents, shortRepeats = 5000, 20
)

// subject is the backend under test.
type subject struct {
	backend      replicaio.Backend
	capabilities []consensus.Capability
	options      json.RawMessage
	log          io.Writer // for the algorithm's logger; may be nil

	cancelled <-chan struct{} // may be nil
	lost      bool            // see replicated.Failure
}

// halted reports whether no further run may begin.
func (s *subject) halted() bool {
	select {
	case <-s.cancelled:
		return true
	default:
		return s.lost
	}
}

func (s *subject) offers(c consensus.Capability) bool { return slices.Contains(s.capabilities, c) }

// result is the outcome of a search.
type result struct {
	runs, events int
	unrepeatable bool
	failed       *world // nil if no rule was broken
}

// search runs random schedules until one fails or the work is done.
func (s *subject) search(seed uint64, events int) (r result) {
	random, t := rand.New(rand.NewPCG(seed, 0)), new(trace)
	for r.events < events && r.failed == nil && !s.halted() {
		w := s.run(newSchedule(random), t)
		r.runs, r.events = r.runs+1, r.events+w.events
		if w.failure != nil {
			r.failed = w
		}
		if !r.unrepeatable && (r.runs <= repeatedRuns || w.failure != nil) {
			r.unrepeatable = !s.repeats(w)
		}
	}
	return r
}

func (s *subject) repeats(w *world) bool {
	times := 1
	if w.failure != nil && w.events < shortEvents {
		times = shortRepeats
	}
	for range times {
		if s.halted() {
			break
		}
		again := s.run(w.schedule, new(trace))
		if again.trace.digest() != w.trace.digest() || (again.failure == nil) != (w.failure == nil) {
			return false
		}
	}
	return true
}
