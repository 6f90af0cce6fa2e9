package cluster

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/sim/shim"
)

const (
	// An illness lasts for settling and then for judged. Only the services in the second part are compared.
	settling, judged = 25 * time.Second, 24 * time.Second
	// maxPairs bounds the repetitions of a case whose two runs elect different controllers, and so have different faults.
	maxPairs = 20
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

// comparison is one case of the series that compares runs with and without the protections.
type comparison struct {
	illness      illness
	shape        shape
	complication complication
	delay        time.Duration // from a power cut to the illness; the same in both runs
	outcome      outcome       // of the run
	// cutsController is set if the illness was a bad link of the controller. Its other end is fenced even without the protections.
	cutsController bool
}

// comparisons is one round, without the illnesses.
var comparisons = func() (all []comparison) {
	for _, s := range shapes {
		for _, c := range []complication{byItself, thirdIsStopped, thirdLosesPower, partnerStops, followersLag, followersReturn, restarts} {
			if s.voters > 2 || c != thirdIsStopped && c != thirdLosesPower {
				all = append(all, comparison{shape: s, complication: c})
			}
		}
	}
	return all
}()

// Comparisons returns the number of cases in one round of the series of Compare.
func Comparisons() int { return len(comparisons) }

// comparisonOf returns a case; they count from 1.
func comparisonOf(number uint64) comparison {
	c := comparisons[int(number-1)%len(comparisons)]
	c.delay = between(seed(number).stream("delay"), 0, notice)
	c.illness = illnesses[slices.IndexFunc(illnesses, func(i illness) bool { return i.is(slowsDown) })]
	if int(number) > len(comparisons) {
		c.illness = oneOf(seed(number).stream("illness"), illnesses...)
	}
	return c
}

func (c comparison) String() string {
	text := strings.NewReplacer("BROKER", "X", "NEXT", "its next", " for TIME", "").Replace(c.illness.text)
	return fmt.Sprintf("%s, %s, %s", text, c.shape.text, c.complication)
}

// Compare is like Run, but runs a case twice: without the protections, and with them.
func Compare(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	defer func() { shim.Unprotected = false }()
	for range maxPairs {
		without, with := comparisonOf(number), comparisonOf(number)
		for _, c := range []*comparison{&without, &with} {
			shim.Unprotected = c == &without
			if err := run(ctx, seed(number), c.newPlan(seed(number)), w, verbose); err != nil {
				return fmt.Errorf("%v, protected: %t: %w", c, c == &with, err)
			}
		}
		if with.cutsController != without.cutsController {
			continue
		}
		harms := with.harms(without.outcome)
		if len(harms) > 0 {
			return fmt.Errorf("%v: %w", with, &violation{noHarm, anyPartition, strings.Join(harms, "; ")})
		}
		return nil
	}
	return fmt.Errorf("%v: none of %d pairs of runs had the same fault", comparisonOf(number), maxPairs)
}

// harms lists what the protected run did worse. Each exception is a limit in docs/guarantees.md.
func (c *comparison) harms(without outcome) (harms []string) {
	for _, name := range slices.Sorted(maps.Keys(without.served)) {
		if without.served[name] == steadily && c.outcome.served[name] == never && !c.mayEnd(name) {
			harms = append(harms, name+" is served only without the protections")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.outcome.cut)) {
		if without.cut[name] == 0 && !c.mayCut(name) {
			harms = append(harms, fmt.Sprintf("%d records of %s are cut only with the protections", c.outcome.cut[name], name))
		}
	}
	return harms
}

// mayCut reports whether the protections may cost a writer acknowledged records. They must still be set aside.
func (c *comparison) mayCut(writer string) bool {
	backlog := strings.HasSuffix(writer, backlogTopic) && slices.Contains([]complication{followersLag, followersReturn, restarts}, c.complication)
	switch {
	case c.illness.outage == networkOutage && !c.illness.is(ofLoglets):
		return true // a link of the leader is down, or loses packets
	case c.complication == partnerStops && c.illness.is(slowsDown) && strings.HasSuffix(writer, " two-followed"):
		return true // the leader is stopped before X, its only follower, has them
	case c.shape.controller && (c.shape.voters == 2 || c.thirdIsDown()) && !c.illness.is(slowsDown|onController|ofFollowers|ofLoglets|onCoordinator):
		return true // X hangs, and with it the only possible controller, which acts too late
	case c.complication == restarts:
		return backlog // X is stopped before its followers have it
	}
	return backlog && !c.illness.is(slowsDown) // X hangs, or its followers need too long
}

// mayEnd reports whether the protections may cost a client its service.
func (c *comparison) mayEnd(client string) bool {
	sole, ofNetwork := strings.HasSuffix(client, soleTopic), c.illness.outage == networkOutage
	switch {
	case ofNetwork && (sole || c.thirdIsDown() && !strings.HasPrefix(client, "editor")):
		return true // X takes silence for a cluster that carries on
	case c.illness.is(snags) && !c.illness.is(ofFollowers) && c.writesNeedX(client):
		return true // X hangs, and writes need it
	}
	// X has handed over, and its successor fails too. X is then too far behind to lead, or too slow to vote.
	needsX := strings.Contains(client, " two-") || strings.HasSuffix(client, "carried") || !c.shape.observer
	return c.complication == partnerStops && !sole && needsX
}

func (c *comparison) thirdIsDown() bool {
	return c.complication == thirdIsStopped || c.complication == thirdLosesPower
}

// writesNeedX reports whether a client's topic has too few live replicas to commit without X.
func (c *comparison) writesNeedX(client string) bool {
	for _, l := range layouts {
		if strings.HasSuffix(client, " "+l.topic) {
			return l.minISR == "2" && (min(len(l.replicas), c.shape.voters) == 2 || c.thirdIsDown())
		}
	}
	return false
}

func (c *comparison) newPlan(s seed) plan {
	p := ordeal{illness: c.illness}.newPlan(s)
	p.comparison, p.founders, p.distance = c, c.shape.voters, copyDistance
	p.crawl = oneOf(s.stream("comparison"), 1500*time.Millisecond, 2*time.Second)
	p.settings["replica.fetch.max.bytes"], p.settings["leader.imbalance.check.interval.seconds"] = "1", "300"
	if c.shape.observer {
		p.guest = staysObserver
	}
	return p
}

// findController returns nil if ctx ends first.
func (o operator) findController(ctx context.Context) *machine {
	p := &patient{ordeal: ordeal{victim: theController}, switcher: &switcher{client: o.client}}
	o.insist(ctx, p.chooseVictim)
	return p.ill
}

// cast returns X, its partner and, unless there are only two nodes, a third one.
func (c *comparison) cast(ctx context.Context, o operator) []*machine {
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

// run sets the outcome.
func (c *comparison) run(ctx context.Context, in *cluster) {
	o := operator{in.newClient(ctx, "operator")}
	o.insist(ctx, o.foundersServe)
	o.admitGuest(ctx)
	nodes := c.cast(ctx, o)
	if nodes == nil {
		return
	}
	s := newServices(ctx, o, nodes)
	c.prepare(ctx, s, nodes)
	if c.illness.is(ofLink) {
		c.cutsController = slices.Contains([]*machine{nodes[0], nodes[0].next()}, o.findController(ctx))
	}
	using, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	clients.Go(func() { s.use(ctx, using) })
	o.strike(c.illness.faultKind, nodes[0], settling+judged)
	sleep.For(ctx, settling/2)
	if c.complication == partnerStops {
		o.strike(stopBroker, nodes[1], settling/2+judged)
	}
	sleep.For(ctx, settling/2+judged)
	mended := time.Now()
	stop()
	clients.Wait()
	o.outlastFaults(ctx)
	c.outcome = s.outcome(ctx, mended.Add(-judged), mended)
	o.trace.add(o.name, anyPartition, "protected: %t, %+v", !shim.Unprotected, c.outcome)
}

// prepare causes the complications that precede the illness.
func (c *comparison) prepare(ctx context.Context, s *services, nodes []*machine) {
	switch c.complication {
	case thirdIsStopped:
		s.strike(stopBroker, nodes[2], notice+settling+judged)
		sleep.For(ctx, notice)
	case thirdLosesPower:
		s.strike(cutPower, nodes[2], notice+settling+judged)
		sleep.For(ctx, c.delay)
	case followersLag:
		s.writeBacklog(ctx, 170)
	case followersReturn, restarts:
		for _, m := range nodes[1:] {
			s.strike(stopBroker, m, 2*notice)
			sleep.For(ctx, time.Second)
		}
		s.writeBacklog(ctx, 300)
		s.outlastFaults(ctx)
		sleep.For(ctx, notice/2)
	}
	if c.complication == restarts {
		s.strike(stopBroker, nodes[0], notice)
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
