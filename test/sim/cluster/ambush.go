package cluster

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/test/sim/shim"
)

// stepAbort is what backendswitch.StepOf calls the record that gives a switch up.
const stepAbort = "abort"

var (
	// steps are the six steps of a switch, and its other ending.
	steps = []string{backendswitch.StepPrepare, backendswitch.StepFreeze, backendswitch.StepCopy, backendswitch.StepHandOver, backendswitch.StepBegin, backendswitch.StepRetire, stepAbort}
	// savedSteps are the steps at which a node saves its state.
	savedSteps = []string{backendswitch.StepPrepare, backendswitch.StepBegin, backendswitch.StepRetire, stepAbort}
)

// moment is an instant within a step.
type moment int

const (
	proposed  moment = iota // only the leader has the step's entry
	committed               // only the leader knows that it is committed
	delivered               // one broker has received it
	saving                  // a node is about to save its state
	saved                   // it has done so, but has not discarded any directory
)

func (m moment) String() string {
	return [...]string{"proposed", "committed", "delivered", "about to be saved", "saved"}[m]
}

// point is an instant within a switch or a move.
type point struct {
	step   string
	moment moment
}

// ambush is a fault that a switch or a move triggers itself.
type ambush struct {
	faultKind
	point
	skip    int // how many entries of the step pass first
	machine int
	lasts   time.Duration
}

// ambushes are waiting for their points. Each fires once.
type ambushes struct {
	mu      sync.Mutex
	waiting []ambush
}

func (all *ambushes) set(waiting ...ambush) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.waiting = slices.Clone(waiting)
}

// allFired fails while an ambush is waiting.
func (all *ambushes) allFired() error {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.waiting) > 0 {
		return fmt.Errorf("the fault for the step %s has not fired", all.waiting[0].step)
	}
	return nil
}

// take removes the first ambush that is due. One whose plugin does not run yet waits for a later
// entry or moment of its step.
func (all *ambushes) take(at point, where *machine) (due ambush, ok bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for i, a := range all.waiting {
		victim := where.c.all()[a.machine]
		switch ofSave := a.moment >= saving || at.moment >= saving; {
		case a.step != at.step || a.moment > at.moment:
		case ofSave && (a.moment != at.moment || victim != where):
		case a.skip > 0:
			if a.moment == at.moment {
				all.waiting[i].skip--
			}
		case a.scope != onePlugin || len(where.c.quorum.of(victim)) == 2:
			all.waiting = slices.Delete(all.waiting, i, i+1)
			return a, true
		}
	}
	return ambush{}, false
}

// reached is called when a switch or a move comes to a point on a machine. It continues only after any fault has struck.
func (c *cluster) reached(at point, where *machine) {
	shim.Yield()
	if a, ok := c.ambushes.take(at, where); ok {
		c.trace.add("FAULT", anyPartition, "the step %s is %v on %v", at.step, at.moment, where)
		c.strike(a.faultKind, c.all()[a.machine], a.lasts)
	}
}
