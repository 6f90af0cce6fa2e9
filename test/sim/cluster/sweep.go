package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/sleep"
)

// trial is one case of the sweep: a switch or a move with a single fault, or a switch to a bad backend.
type trial struct {
	seed   seed
	ambush *ambush
	defect *defect
	second bool // another switch precedes it, and this one returns to the first backend
}

// trials is one round of the sweep. Cases that differ only in the victim share their seed, and
// so are the same until the fault: each role in both logs is the victim once.
var trials = func() (all []trial) {
	group := seed(0)
	add := func(at point, kind faultKind) {
		group++
		for machine := range brokers {
			if machine == 0 || kind.scope != anyMachine {
				all = append(all, trial{seed: group, ambush: &ambush{faultKind: kind, point: at, machine: machine}})
			}
		}
	}
	for _, step := range steps {
		for _, kind := range slices.Concat(machineFaults, pluginFaults) {
			add(point{step: step}, kind)
		}
	}
	for _, step := range savedSteps {
		for _, kind := range []faultKind{killBroker, cutAllPower} {
			add(point{step, saving}, kind)
			add(point{step, saved}, kind)
		}
	}
	for _, d := range defects(0) {
		group++
		all = append(all, trial{seed: group, defect: &d})
	}
	for _, step := range moveSteps {
		for _, kind := range slices.Concat(machineFaults, carrierFaults) {
			add(point{step: step}, kind)
		}
	}
	return all
}()

// SweepCases returns the number of cases in one round of the sweep.
func SweepCases() int { return len(trials) }

// trialOf returns a case; they count from 1. Six rounds give each fault both durations at each moment.
func trialOf(number uint64) trial {
	round, t := (number-1)/uint64(len(trials)), trials[(number-1)%uint64(len(trials))]
	variant := round + uint64(t.seed)
	t.seed += seed(round) << 32
	r := t.seed.stream("trial")
	t.second = r.IntN(3) == 0
	if t.defect != nil {
		t.defect = &defect{t.defect.kind, t.defect.step, 1 + r.IntN(brokers)}
		return t
	}
	t.ambush = new(*t.ambush)
	if t.ambush.lasts = t.longFault(); variant%2 == 0 || t.ambush.scope == anyMachine {
		t.ambush.lasts = between(r, 10*time.Millisecond, time.Second)
	}
	if t.ambush.moment < saving {
		t.ambush.moment = moment(variant % uint64(saving))
		t.ambush.skip = r.IntN(1 + map[string]int{backendswitch.StepPrepare: 1, backendswitch.StepCopy: 3}[t.ambush.step])
		if t.moves() { // there are at least three partitions and two loglets
			t.ambush.skip = r.IntN(2)
		}
	}
	return t
}

func (t trial) moves() bool { return t.ambush != nil && slices.Contains(moveSteps, t.ambush.step) }

// longFault outlasts every limit of a switch or a loglet, so that the cluster must get by without its victim.
func (t trial) longFault() time.Duration {
	if t.moves() {
		return longestRetention + 2*time.Second
	}
	return longestFreeze + time.Second
}

// Sweep is like Run, for a case of the sweep.
func Sweep(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	t := trialOf(number)
	p := planWithoutMoves(t.seed)
	p.trial, p.switching, p.faults, p.ambushes, p.learner = &t, false, nil, nil, 0
	r := t.seed.stream("backends")
	p.backends[0] = newBackend(r, p.backends[0].name, p.backends[0].port)
	p.guest = oneOf(r, "", "", "", staysObserver)
	if p.bad().defect = (defect{corrupts, backendswitch.StepCopy, 0}); t.defect != nil {
		p.bad().defect, p.learner = *t.defect, oneOf(r, 0, 1+r.IntN(brokers))
	}
	if t.moves() {
		p.addMoves(r)
		p.reassignments, p.moves.recycling, p.moves.transactions, p.guest = false, false, false, ""
	}
	if err := run(ctx, t.seed, p, w, verbose); err != nil {
		return fmt.Errorf("%v: %w", t, err)
	}
	return nil
}

func (t trial) String() string {
	if t.defect != nil {
		return fmt.Sprint("the wished backend ", t.defect)
	}
	words := strings.NewReplacer("BROKER", fmt.Sprint("broker ", t.ambush.machine+1), "TIME", t.ambush.lasts.Round(time.Millisecond).String())
	kind := map[bool]string{false: "a switch", true: "a move"}[t.moves()]
	return fmt.Sprintf("in %s, when %s is %v, %s", kind, t.ambush.step, t.ambush.moment, words.Replace(t.ambush.text))
}

// move takes the topics to a backend, and from there to another mechanism.
func (t trial) move(ctx context.Context, m mover) {
	first, next := m.plan.backends[0].name, m.plan.backends[1].name
	// Until they name a backend, topics that sync lazily may lose records.
	early := !m.plan.moves.lazy && !t.second && slices.Contains([]string{stepForm, stepJoin, stepCarry}, t.ambush.step)
	if !early {
		m.moveAll(ctx, first)
		m.insist(ctx, m.carried)
		sleep.For(ctx, between(m.rand, 0, longestCheckpoint))
	}
	m.ambushes.set(*t.ambush)
	m.moveAll(ctx, next)
	m.insist(ctx, func(context.Context) error { return m.ambushes.allFired() })
	m.outlastFaults(ctx)
}

// run returns once the cluster has settled.
func (t trial) run(ctx context.Context, s *switcher) {
	target := s.plan.backends[1]
	if t.second {
		s.choose(ctx, target)
		s.insist(ctx, s.settled)
		target = s.plan.backends[0]
	}
	if t.defect != nil {
		s.wish(ctx, s.plan.bad(), everywhere)
		s.insist(ctx, s.explained)
		sleep.For(ctx, between(s.rand, 0, 2*retryPause)) // the wish is withdrawn during the pause or the next attempt
		s.choose(ctx, s.expected)
		s.insist(ctx, s.settled)
		return
	}
	s.ambushes.set(*t.ambush)
	if t.ambush.step == stepAbort {
		s.wish(ctx, s.plan.bad(), everywhere)
	} else {
		s.choose(ctx, target)
	}
	s.insist(ctx, func(context.Context) error { return s.ambushes.allFired() })
	if t.ambush.step == stepAbort {
		s.choose(ctx, target)
	}
	s.outlastFaults(ctx)
	s.insist(ctx, s.settled)
}
