package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

const (
	// illFor outlasts every timer of the protections.
	illFor = 49 * time.Second
	// partnerStopsAfter leaves X the time to hand over first.
	partnerStopsAfter = 12500 * time.Millisecond
	// copyDistance lets a follower copy about 20 batches a second.
	copyDistance = 22 * time.Millisecond
	// notice is the time for the cluster to get around a node that is down.
	notice = 4 * time.Second
)

// A shape is a cluster, and the ill node X in it.
type shape struct {
	text       string
	voters     int
	observer   bool // X is the observer, or else its partner is
	controller bool // X is the controller
}

var shapes = []shape{
	{"X is the controller of three nodes", 3, false, true},
	{"X is another of three nodes", 3, false, false},
	{"X is the controller of two nodes", 2, false, true},
	{"X is the other of two nodes", 2, false, false},
	{"X is an observer", 3, true, false},
	{"X is the controller, and its partner an observer", 3, true, true},
}

// A complication is what else happens to X, to the partner that shares its topics of two replicas, or to a third node.
type complication string

const (
	byItself        complication = "by itself"
	thirdIsStopped  complication = "a third node is stopped"
	thirdLosesPower complication = "a third node has lost power"
	partnerStops    complication = "its partner stops later"
	followersLag    complication = "its followers lag"
	followersReturn complication = "its followers return to a backlog"
	restarts        complication = "X restarts while its followers copy a backlog"
)

// A situation is an illness in some layout, perhaps beside a second fault. Service is not promised in most of them,
// so a run checks only what happens to records, and that a slow node keeps the roles that no other can take.
type situation struct {
	illness      illness
	shape        shape
	complication complication
}

// situations is one round, without the illnesses.
var situations = func() (all []situation) {
	for _, s := range shapes {
		for _, c := range []complication{byItself, thirdIsStopped, thirdLosesPower, partnerStops, followersLag, followersReturn, restarts} {
			if s.voters > 2 || (c != thirdIsStopped && c != thirdLosesPower) {
				all = append(all, situation{shape: s, complication: c})
			}
		}
	}
	return all
}()

// Situations returns the number of cases in one round of the series of NoHarm.
func Situations() int { return len(situations) }

// SituationRounds returns how many consecutive rounds have each illness once in each situation.
func SituationRounds() int { return len(illnesses) }

// situationOf returns a case; they count from 1. The first round has the slow disk, about which most is promised.
// The following ones shift the other illnesses by one.
func situationOf(number uint64) situation {
	round, i := int(number-1)/len(situations)%SituationRounds(), int(number-1)%len(situations)
	slow := slices.IndexFunc(illnesses, func(each illness) bool { return each.is(slowsDown) })
	c := situations[i]
	c.illness = illnesses[slow]
	if round > 0 {
		others := slices.Concat(illnesses[:slow], illnesses[slow+1:])
		c.illness = others[(round+i)%len(others)]
	}
	return c
}

func (c situation) String() string {
	text := strings.NewReplacer("BROKER", "X", "NEXT", "its next", " for TIME", "").Replace(c.illness.text)
	return fmt.Sprintf("%s, %s, %s", text, c.shape.text, c.complication)
}

// NoHarm is like Run, for a situation.
func NoHarm(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	c := situationOf(number)
	if err := run(ctx, seed(number), c.newPlan(seed(number)), w, verbose); err != nil {
		return fmt.Errorf("%v: %w", c, err)
	}
	return nil
}

func (c situation) newPlan(s seed) plan {
	p := ordeal{illness: c.illness}.newPlan(s)
	p.situation, p.founders, p.distance = &c, c.shape.voters, copyDistance
	p.crawl = oneOf(s.stream("crawl"), 1500*time.Millisecond, 2*time.Second)
	p.settings["replica.fetch.max.bytes"], p.settings["leader.imbalance.check.interval.seconds"] = "1", "300"
	if c.shape.observer {
		p.guest = staysObserver
	}
	p.addSkew(s)
	return p
}

// findController returns nil if ctx ends first.
func (o operator) findController(ctx context.Context) *machine {
	p := &patient{victim: theController, switcher: &switcher{client: o.client}}
	o.insist(ctx, p.chooseVictim)
	return p.ill
}

// cast returns X, its partner and, unless there are only two nodes, a third one.
func (c situation) cast(ctx context.Context, o operator) []*machine {
	controller := o.findController(ctx)
	if ctx.Err() != nil {
		return nil
	}
	switch next := controller.next(); {
	case c.shape.observer && c.shape.controller:
		return []*machine{controller, o.guest, next}
	case c.shape.observer && c.illness.is(ofLink): // the link leads to the partner, whichever node was elected
		return []*machine{o.guest, o.guest.next(), o.guest.next().next()}
	case c.shape.observer:
		return []*machine{o.guest, next, next.next()}
	case c.shape.controller:
		return []*machine{controller, next, next.next()}[:c.shape.voters]
	default:
		return []*machine{next, next.next(), controller}[:c.shape.voters]
	}
}

// run returns once all replicas are in sync again, and their records have been checked.
func (c situation) run(ctx context.Context, in *cluster) {
	o := operator{in.newClient(ctx, "operator")}
	o.insist(ctx, o.foundersServe)
	o.admitGuest(ctx)
	nodes := c.cast(ctx, o)
	if nodes == nil {
		return
	}
	w := newWorkload(ctx, o, nodes)
	c.prepare(ctx, w, nodes)
	using, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { w.use(ctx, using) })

	for _, each := range c.rolesToKeep(nodes[0]) {
		running.Go(func() { each.watch(using) })
	}
	o.strike(c.illness.faultKind, nodes[0], illFor)
	sleep.For(ctx, partnerStopsAfter)
	if c.complication == partnerStops {
		w.stop(nodes[1], illFor-partnerStopsAfter)
	}
	sleep.For(ctx, illFor-partnerStopsAfter)

	stop()
	running.Wait()
	o.outlastFaults(ctx)
	w.checkRecords(ctx, nodes[0], c.illness.is(slowsDown))
}

// A reign is a plugin's leadership in one term.
type reign struct {
	*plugin
	term uint64
}

// rolesToKeep returns the logs that X leads, if it is merely slow and the other voters are no majority without it.
func (c situation) rolesToKeep(x *machine) (kept []reign) {
	thirdIsDown := c.complication == thirdIsStopped || c.complication == thirdLosesPower
	// If the only other voter stops, X has no majority either.
	hasOneFollower := c.shape.voters == 2 && c.complication != partnerStops
	if !c.illness.is(slowsDown) || (!thirdIsDown && !hasOneFollower) {
		return nil
	}
	for _, p := range x.c.quorum.find(func(each *plugin) bool { return each.m == x && each.leads() }) {
		p.locked(func() { kept = append(kept, reign{p, p.dir.term}) })
	}
	return kept
}

// watch requires the reign to last until ctx ends, or until its loglet does. That happens once a member has been down for long.
func (r reign) watch(ctx context.Context) {
	for sleep.For(ctx, 100*time.Millisecond) {
		if _, exists := r.m.c.auditor.newest().Loglet(r.group); r.isLoglet() && !exists {
			return
		}
		r.locked(func() {
			if !r.leads() || r.dir.term != r.term {
				r.m.c.history.violate(neededLeadersStay, anyPartition, "%v gave up term %d of %v, although no successor could win", r.m, r.term, r.plugin)
			}
		})
	}
}

// prepare causes the complications that precede the illness.
func (c situation) prepare(ctx context.Context, w *workload, nodes []*machine) {
	switch c.complication {
	case thirdIsStopped:
		w.stop(nodes[2], notice+illFor)
		sleep.For(ctx, notice)
	case thirdLosesPower:
		w.strike(cutPower, nodes[2], notice+illFor)
		sleep.For(ctx, between(w.rand, 0, notice))
	case followersLag:
		w.writeBacklog(ctx, 170)
	case followersReturn, restarts:
		for _, m := range nodes[1:] {
			w.stop(m, 2*notice)
			sleep.For(ctx, time.Second)
		}
		w.writeBacklog(ctx, 300)
		w.outlastFaults(ctx)
		sleep.For(ctx, notice/2)
	}
	if c.complication == restarts {
		w.stop(nodes[0], notice)
		sleep.For(ctx, 2*notice)
	}
}

// foundersServe fails until every founder serves clients.
func (o operator) foundersServe(context.Context) error {
	for _, m := range o.machines {
		if !m.recovered.Load() {
			return fmt.Errorf("%v does not serve clients", m)
		}
	}
	return nil
}
