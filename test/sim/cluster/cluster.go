package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/sim/shim"
)

const (
	brokers      = 3
	partitions   = 2
	topic        = "events"
	offsetsTopic = "__consumer_offsets"
	group        = "readers"
	dataDir      = "/simulated" // on each machine's drive

	// patience is how long, in simulated time, a cluster without faults may take for any
	// operation.
	patience = 30 * time.Second
)

// cluster is one run.
type cluster struct {
	seed          seed
	plan          plan
	trace         *trace
	history       *history
	shares        *shareHistory
	net           *network
	quorum        *quorum
	auditor       *auditor
	tiers         *tierAuditor // nil unless the topics are tiered
	machines      []*machine
	guest         *machine // or nil
	origin        *origin  // or nil
	guestMayStart chan struct{}
	ambushes      ambushes
	faulty        period      // some fault lasts
	outage        period      // faults may leave the metadata log without a majority
	servedBlindly atomic.Bool // the node with the wrong clock has served without the cluster's time

	began   atomic.Pointer[time.Time] // from when the faults count; nil until then
	topicID [16]byte                  // set before the workload starts
}

// Run simulates one seed inside a synctest bubble, and returns the first violated invariant. It
// then writes the relevant events to w; with verbose it always writes all of them.
func Run(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	return run(ctx, seed(number), seedPlan(seed(number)), w, verbose)
}

func run(ctx context.Context, s seed, p plan, w io.Writer, verbose bool) error {
	shim.InPlaceBytes = p.inPlaceBytes
	ctx, abort := context.WithCancelCause(ctx)
	c := &cluster{seed: s, plan: p, trace: &trace{began: time.Now()}, history: newHistory(abort), net: newNetwork(s, p)}
	c.trace.add("plan", anyPartition, "seed %d, segments of %s bytes, %v", s, c.plan.segmentBytes, c.plan.settings)
	for _, b := range p.backends {
		c.trace.add("plan", anyPartition, "%v", b)
	}
	c.trace.add("plan", anyPartition, "%s %v (node %d); the learner is node %d; the guest's role is %q", p.bad().name, p.bad().defect, p.bad().defect.host, p.learner, p.guest)
	if p.moves.planned() {
		c.trace.add("plan", anyPartition, "%v", p.moves)
	}
	c.quorum, c.auditor = &quorum{net: c.net, trace: c.trace}, newAuditor(c)
	c.tiers = newTierAuditor(ctx, c)
	c.shares = &shareHistory{history: c.history, limit: p.deliveryLimit}
	if p.mirror != "" {
		c.origin = newOrigin(c)
	}
	var running sync.WaitGroup
	for host := 1; host <= p.founders; host++ {
		m := newMachine(c, host)
		c.machines = append(c.machines, m)
		running.Go(func() { m.run(ctx) })
	}
	c.guestMayStart = make(chan struct{})
	if p.guest != "" {
		c.guest = newMachine(c, guestHost)
		running.Go(func() {
			<-c.guestMayStart
			c.guest.run(ctx)
		})
	}
	running.Go(func() { c.auditor.watchFreezes(ctx) })
	running.Go(func() { c.auditor.watchLoglets(ctx) })
	running.Go(func() { c.watchEarlyDeletions(ctx) })
	running.Go(func() { c.watchDates(ctx) })
	if p.situation != nil {
		p.situation.run(ctx, c)
	} else {
		c.exercise(ctx)
	}
	err := context.Cause(ctx)
	if v, ok := errors.AsType[*violation](err); verbose {
		c.trace.print(w, anyPartition)
	} else if ok {
		c.trace.print(w, v.partition)
	}
	abort(nil)
	running.Wait()
	if !verbose {
		c.trace.printWarnings(w)
	}
	return err
}

// exercise runs the phases. After a violation ctx is canceled, and the remaining phases do
// nothing.
func (c *cluster) exercise(ctx context.Context) {
	o := operator{c.newClient(ctx, "operator")}
	var incident *incident
	if c.plan.mishap != nil {
		incident = c.newIncident(ctx)
		incident.found(ctx)
	}
	o.insist(ctx, o.createTopics)
	o.insist(ctx, o.allInSync)
	o.admitGuest(ctx)
	if c.plan.hasShares() {
		o.insist(ctx, o.createShareGroup)
	}

	actors := append(c.actors(ctx), c.tierActors(ctx)...)
	moves := c.plan.moves.planned()
	switches := c.plan.switching || c.plan.trial != nil && !moves
	mover := mover{c.newClient(ctx, "mover")}
	s, e := &switcher{client: c.newClient(ctx, "switcher"), expected: c.plan.backends[0]}, &editor{client: c.newClient(ctx, "editor")}
	faulty, calm := context.WithCancel(ctx)
	var clients sync.WaitGroup
	for _, a := range actors {
		clients.Go(func() {
			for a.pause(faulty, a.pace) {
				_ = a.step(ctx) // faults make requests fail; the history checks the outcome
			}
		})
	}
	if moves && c.plan.trial == nil && c.plan.lie == nil && c.plan.ordeal == nil && c.plan.stranding == nil {
		mover.begin(ctx)
		clients.Go(func() { mover.run(faulty) })
	}
	c.began.Store(new(time.Now()))
	clients.Go(func() {
		for c.plan.reassignments && sleep.For(faulty, between(o.rand, 0, 1500*time.Millisecond)) {
			_ = o.shuffle(ctx) // like any request, it may fail
		}
	})
	edits := switches || incident != nil && o.rand.IntN(2) == 0
	if edits {
		clients.Go(func() { e.run(faulty) })
	}
	recovers := true
	switch {
	case incident != nil:
		recovers = incident.run(ctx, s)
	case c.plan.ordeal != nil:
		c.plan.ordeal.run(ctx, s)
	case c.plan.trial != nil && moves:
		c.plan.trial.move(ctx, mover)
	case c.plan.trial != nil:
		c.plan.trial.run(ctx, s)
	case c.plan.lie != nil:
		recovers = c.plan.lie.run(ctx, mover)
	case c.plan.stranding != nil:
		c.plan.stranding.run(ctx, mover)
		recovers = false
	case c.plan.upgrade != nil:
		c.plan.upgrade.run(ctx, c)
	case c.plan.flood != nil:
		c.plan.flood.run(ctx, c.newClient(ctx, "flooder"))
	case c.plan.switching:
		s.waver(ctx)
	default:
		c.injectFaults(ctx)
		c.outlastFaults(ctx)
	}
	calm()
	clients.Wait()
	if !recovers {
		return
	}

	o.mendStore(ctx)
	if moves {
		o.insist(ctx, o.converged)
		mover.insist(ctx, mover.carried)
	}
	if switches || moves {
		s.restartAll(ctx)
	}
	if edits {
		e.insist(ctx, e.checkChanges)
	}
	o.insist(ctx, o.converged)
	o.insist(ctx, o.checkCommits)
	for _, a := range actors {
		clients.Go(func() {
			a.insist(ctx, a.step)
			if a.check != nil {
				a.insist(ctx, a.check)
			}
		})
	}
	clients.Wait()
	if c.plan.hasShares() {
		o.insist(ctx, o.drainShareGroup)
	}
	o.insist(ctx, o.converged) // the producers have now retried their last batches
	if c.tiers != nil {
		o.insist(ctx, c.tiers.settled)
	}
	if moves {
		mover.insist(ctx, mover.settled)
	}
	s.insist(ctx, s.settled)
}

// actor is a client that repeats a step.
type actor struct {
	*client
	pace  time.Duration // the longest pause between two steps
	step  func(context.Context) error
	check func(context.Context) error // at the end, or nil
}

func (c *cluster) actors(ctx context.Context) []actor {
	s := &scribbler{client: c.newClient(ctx, "scribbler")}
	all := []actor{{s.client, 600 * time.Millisecond, s.step, nil}}
	for i := range int32(partitions) {
		p := &producer{client: c.newClient(ctx, fmt.Sprint("producer ", i)), partition: i, id: -1}
		r := &consumer{client: c.newClient(ctx, fmt.Sprint("consumer ", i)), partition: i}
		m := &member{client: c.newClient(ctx, fmt.Sprint("member ", i))}
		all = append(all,
			actor{p.client, 400 * time.Millisecond, p.step, nil},
			actor{r.client, 400 * time.Millisecond, r.step, nil},
			actor{m.client, time.Second, m.step, nil})
	}
	if c.plan.hasShares() {
		for i := range workers {
			w := &worker{client: c.newClient(ctx, fmt.Sprint("worker ", i))}
			all = append(all, actor{w.client, 400 * time.Millisecond, w.step, nil})
		}
	}
	if c.origin != nil {
		all = append(all, c.mirrorActors(ctx)...)
	}
	if c.plan.moves.recycling {
		r := &recycler{client: c.newClient(ctx, "recycler"), gone: map[string]bool{}}
		all = append(all, actor{r.client, 400 * time.Millisecond, r.step, r.check})
	}
	if c.plan.moves.transactions {
		t := &transactor{client: c.newClient(ctx, "transactor")}
		all = append(all, actor{t.client, 600 * time.Millisecond, t.step, t.check})
	}
	return all
}

// insist repeats a step that must eventually succeed in a cluster without faults.
func (c *client) insist(ctx context.Context, step func(context.Context) error) {
	deadline := time.Now().Add(patience)
	for sleep.For(ctx, between(c.rand, 50*time.Millisecond, 150*time.Millisecond)) {
		err := step(ctx)
		_, named := errors.AsType[*violation](err)
		switch {
		case err == nil:
			return
		case time.Now().Before(deadline):
		case named:
			c.history.abort(err)
		default:
			c.history.violate(clusterRecovers, anyPartition, "%s still fails after %v without faults: %v", c.name, patience, err)
		}
	}
}
