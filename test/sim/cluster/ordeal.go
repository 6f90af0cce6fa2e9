package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const (
	shortOrdeal = 25 * time.Second
	longOrdeal  = 70 * time.Second // outlasts the limits of a loglet's lag and a plugin's sync
	// rejoinTime is how soon a mended node must follow the metadata again.
	rejoinTime = 5 * time.Second
	// steadyOutage is the longest that a client may wait once the cluster has got around the fault.
	steadyOutage = 2 * time.Second
	// downAfter is how long a leader must hang before a replica that is not in sync replaces it.
	downAfter = 15 * time.Second
)

// role says which node an illness strikes.
type role string

const (
	theController    role = "the controller"
	beforeController role = "a node whose next is the controller"
	afterController  role = "a node whose next is not the controller"
	anyFollower      role = "a node that is not the controller"
	allNodes         role = "all nodes"
	onlyNode         role = "a single node"
)

// ordeal is one run of the liveness series: an illness that lasts, and what else happens meanwhile.
type ordeal struct {
	illness
	victim role
	beside feature
	lasts  time.Duration
}

// ordeals is one round.
var ordeals = func() (all []ordeal) {
	for _, i := range illnesses {
		all = append(all, ordeal{illness: i, victim: theController})
		switch {
		case i.is(ofLink):
			all = append(all, ordeal{illness: i, victim: beforeController}, ordeal{illness: i, victim: afterController})
		case !i.is(onController):
			all = append(all, ordeal{illness: i, victim: anyFollower})
		}
	}
	for _, i := range []illness{noFault, noController, allCrawl, allStall} {
		all = append(all, ordeal{illness: i, victim: allNodes})
	}
	return append(all, ordeal{illness: allCrawl, victim: onlyNode}, ordeal{illness: allStall, victim: onlyNode})
}()

// Ordeals returns the number of cases in one round of the liveness series.
func Ordeals() int { return len(ordeals) }

// OrdealRounds returns how many consecutive rounds after the first have each ordeal once beside each feature.
func OrdealRounds() int { return len(features) }

// ordealOf returns a case; they count from 1. The first round has no features, and each later one shifts them by one.
func ordealOf(number uint64) ordeal {
	round, i := int(number-1)/len(ordeals), int(number-1)%len(ordeals)
	o := ordeals[i]
	o.beside, o.lasts = features[0], shortOrdeal
	if round > 0 && !o.common() {
		o.beside = features[(round+i)%len(features)]
	}
	if round%3 == 2 || o.common() && o.is(slowsDown) {
		o.lasts = longOrdeal
	}
	return o
}

// common reports whether all nodes suffer alike.
func (o ordeal) common() bool { return o.victim == allNodes || o.victim == onlyNode }

func (o ordeal) String() string {
	text := strings.NewReplacer("BROKER", "X", "NEXT", "its next", "TIME", o.lasts.String()).Replace(o.text)
	if o.common() {
		return fmt.Sprintf("on %s, %s", o.victim, text)
	}
	return fmt.Sprintf("%s, X is %s, %s", text, o.victim, o.beside.text)
}

// Liveness is like Run, for a case of the liveness series.
func Liveness(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	return ordealOf(number).play(ctx, number, w, verbose)
}

func (o ordeal) play(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	p := o.newPlan(seed(number))
	p.addSkew(seed(number))
	if err := run(ctx, seed(number), p, w, verbose); err != nil {
		return fmt.Errorf("%v: %w", o, err)
	}
	return nil
}

// plan has the default timers, because they decide how long an outage is.
func (o ordeal) newPlan(s seed) plan {
	p, r := planWithoutMoves(s), s.stream("ordeal")
	p.ordeal, p.faults, p.ambushes, p.switching, p.reassignments, p.learner, p.guest, p.deliveryLimit = &o, nil, nil, false, false, 0, "", 0
	p.addMoves(r)
	p.addIllnessHabits(r)
	p.moves.lazy, p.moves.recycling, p.moves.transactions = false, false, false
	p.moves.limits.WindowBytes, p.moves.limits.MaxLagBytes, p.segmentBytes = 8<<20, 1<<30, "1048576"
	p.moves.limits.EntryBytes, p.moves.limits.CheckpointBytes = 1<<20, 1<<20
	p.moves.limits.ReportInterval, p.moves.limits.MaxLagTime = 500*time.Millisecond, oneOf(r, 15*time.Second, 30*time.Second)
	for _, name := range []string{"wal.sync", "replica.lag.time.max.ms", "replica.fetch.max.bytes"} {
		delete(p.settings, name)
	}
	p.settings["min.insync.replicas"], p.settings["transaction.state.log.min.isr"] = "2", "2"
	p.settings["leader.imbalance.check.interval.seconds"] = "1" // it tempts the controller to return leadership
	p.settings["wal.segment.bytes"], p.settings["wal.size.bytes"] = "131072", "1048576"
	if o.common() {
		p.crawl = oneOf(r, time.Second, 3*time.Second, 4*time.Second)
	}
	if o.common() && o.is(slowsDown) {
		// Each repeat of a dropped proposal takes two slow syncs. Drops in a row would exceed any limit on the outage.
		for _, b := range p.backends {
			b.habits.dropsSingly = true
		}
	}
	if o.victim == onlyNode {
		p.founders, p.moves = 1, moves{}
		for _, name := range []string{"min.insync.replicas", "transaction.state.log.min.isr", "transaction.state.log.replication.factor", "offsets.topic.replication.factor"} {
			p.settings[name] = "1"
		}
	}
	if o.beside.plan != nil {
		o.beside.plan(&p, r)
	}
	return p
}

// patient is an ordeal under way.
type patient struct {
	ordeal
	*switcher
	ill     *machine
	healthy *machine // neither ill nor at the other end of a bad link
	// restartedAt is the position of the metadata at which the two other nodes served again after a full stop, or 0.
	restartedAt atomic.Uint64
}

// run returns once the node has rejoined.
func (o ordeal) run(ctx context.Context, s *switcher) {
	p := &patient{ordeal: o, switcher: s}
	probes := p.prepare(ctx)
	if ctx.Err() != nil {
		return
	}
	probing, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	for _, each := range probes {
		running.Go(func() { each.run(ctx, probing) })
	}
	sleep.For(ctx, between(p.rand, 2*time.Second, 3*time.Second))
	lead := between(p.rand, 0, oneOf(p.rand, 100*time.Millisecond, time.Second))
	if o.beside.run != nil {
		running.Go(func() { o.beside.run(ctx, p, time.Now().Add(lead+o.lasts)) })
	}
	sleep.For(ctx, lead)
	if o.beside.cue != nil {
		o.beside.cue(ctx, p)
	}

	before, struck := p.auditor.newest().Index, time.Now()
	spared := p.lacksAffectedRole()
	p.strike(o.faultKind, p.ill, o.lasts)
	running.Go(func() { p.watch(probing, probes, struck) })
	sleep.For(ctx, o.lasts)
	p.trace.add("FAULT", anyPartition, "the fault is mended")
	if o.is(snags) && !p.ill.snag.Load().Caught() && !spared {
		p.history.abort(fmt.Errorf("no goroutine ran %s; update illness.go", p.ill.snag.Load().Function))
	}
	if o.common() { // leaders must survive the end of the fault too
		sleep.For(ctx, rejoinTime)
	}
	p.checkLeaders(before)
	p.checkRejoins(ctx)
	stop()
	running.Wait()
	for _, each := range probes {
		p.trace.add(each.name, anyPartition, "waited for at most %v", each.longest.Round(time.Millisecond))
		if each.check != nil {
			each.insist(ctx, each.check)
		}
	}
}

// lacksAffectedRole reports whether the illness may find nothing to strike on the ill node.
func (p *patient) lacksAffectedRole() bool {
	img, ill := p.auditor.newest(), int32(p.ill.host)
	switch {
	case p.is(onController): // after a restart or a hand-over, another node may be the controller throughout
		return p.beside.restarts || img.Switch.Frozen() || img.Switch.Generation > 0
	case p.is(onCoordinator): // a loglet's backend may have chosen another coordinator
		offsets, _ := img.Topic(offsetsTopic)
		return offsets.Partitions[0].Leader != ill
	case p.is(onMember): // a drain may have taken the node off all loglets already
		for l := range img.Loglets() {
			if slices.Contains(l.Brokers(), ill) {
				return false
			}
		}
		return true
	case p.is(onFollower): // or off all partitions
		return !anyPartitionIs(img, func(part *metadata.Partition) bool {
			return part.Slot == nil && part.Leader != ill && slices.Contains(part.Replicas, ill)
		})
	case p.is(onLeader):
		return !anyPartitionIs(img, func(part *metadata.Partition) bool { return part.Leader == ill })
	}
	return false
}

func anyPartitionIs(img *metadata.Image, such func(*metadata.Partition) bool) bool {
	for topic := range img.Topics() {
		if slices.ContainsFunc(topic.Partitions, such) {
			return true
		}
	}
	return false
}

// prepare chooses the victim, gives it every kind of role, and returns the probes once each has succeeded.
func (p *patient) prepare(ctx context.Context) []*probe {
	m := mover{p.client}
	if p.plan.moves.planned() && p.rand.IntN(2) == 0 {
		m.begin(ctx) // the coordinators are then on a backend
	}
	p.insist(ctx, p.chooseVictim)
	if ctx.Err() != nil {
		return nil
	}
	probes := p.probes(ctx)
	for _, each := range probes {
		each.insist(ctx, each.step)
	}
	if !p.common() {
		p.insist(ctx, func(ctx context.Context) error { return p.prefer(ctx, p.ill, offsetsTopic, transactionsTopic) })
	}
	if p.plan.moves.planned() {
		p.insist(ctx, m.carried)
	}
	return probes
}

func (p *patient) chooseVictim(context.Context) error {
	leaders := p.quorum.find(func(each *plugin) bool { return !each.isLoglet() && each.leads() })
	if len(leaders) != 1 {
		return errors.New("there is no controller")
	}
	switch p.ill = leaders[0].m; {
	case p.victim == afterController || p.victim == anyFollower && p.rand.IntN(2) == 0:
		p.ill = p.ill.next()
	case p.victim == beforeController || p.victim == anyFollower:
		p.ill = p.ill.next().next()
	}
	p.healthy = p.ill.next().next()
	return nil
}

// limits returns how long a client may wait at first, and once the cluster has got around the fault.
func (p *patient) limits() (first, later time.Duration) {
	first = p.outage + p.beside.delay
	switch {
	case p.common() && p.is(slowsDown):
		first = slowOutage(p.plan.crawl)
	case p.text == allStall.text:
		first += p.lasts
	case p.common():
		first = steadyOutage
	case !p.is(erratic) && p.beside.delay == 0:
		return first, steadyOutage
	}
	return first, first
}

// slowOutage allows for the syncs of a leader and its followers, each behind a checkpoint's.
func slowOutage(crawl time.Duration) time.Duration { return steadyOutage + 8*crawl }

// watch checks the probes until ctx ends.
func (p *patient) watch(ctx context.Context, probes []*probe, struck time.Time) {
	first, later := p.limits()
	for sleep.For(ctx, 100*time.Millisecond) {
		if p.beside.restarts && p.outage == diskOutage && p.leadsAlone() {
			first = max(first, downAfter+p.beside.delay)
		}
		for _, each := range probes {
			last, err := each.progress()
			limit := first
			if age := last.Sub(struck); age > first && age < p.lasts-later {
				limit = later
			}
			if limit += each.slack; time.Since(last) > limit && time.Since(struck) > limit {
				p.history.violate(majorityServes, anyPartition, "%s has not succeeded for %v, %v after the fault began on %v: %v",
					each.name, limit, time.Since(struck).Round(time.Millisecond), p.ill, err)
			}
		}
	}
}

// leadsAlone reports whether the ill node is the only in-sync replica of a partition of the probes that it leads. That
// happens if it is the last to stop.
func (p *patient) leadsAlone() bool {
	t, _ := p.auditor.newest().Topic(isrTopic)
	return slices.ContainsFunc(t.Partitions, func(each *metadata.Partition) bool {
		return each.Leader == int32(p.ill.host) && len(each.ISR) == 1
	})
}

// checkRejoins returns once every broker is in sync again.
func (p *patient) checkRejoins(ctx context.Context) {
	index, deadline := p.auditor.newest().Index, time.Now().Add(rejoinTime+p.beside.delay)
	for _, m := range p.machines {
		for w := m.process.Load().metadata.Load(); (w == nil || w.settled.Load() < index) && sleep.For(ctx, 100*time.Millisecond); w = m.process.Load().metadata.Load() {
			if time.Now().After(deadline) {
				p.history.violate(nodeRejoins, anyPartition, "%v has not reached position %d of the metadata %v after the fault", m, index, rejoinTime+p.beside.delay)
			}
		}
	}
	p.insist(ctx, func(context.Context) error {
		for t := range p.auditor.newest().Topics() {
			for i, each := range t.Partitions {
				if each.Leader < 0 || len(each.ISR) < len(each.Replicas) {
					return &violation{nodeRejoins, anyPartition, fmt.Sprintf("%s-%d has leader %d and ISR %v", t.Name, i, each.Leader, each.ISR)}
				}
			}
		}
		return nil
	})
}
