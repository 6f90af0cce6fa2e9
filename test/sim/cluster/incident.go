package cluster

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// together is the longest pause between the starts of nodes that are started together.
	together = time.Second
	// apart is longer than any node waits for another.
	apart = 10 * time.Second
	// copyAge is the least age of an older copy. A broker records its progress with each checkpoint.
	copyAge = 1500 * time.Millisecond
)

// incident is the operator under whom the plan's mishap happens.
type incident struct {
	*client
	*mishap
	victims    []*machine
	behind     []*machine // stopped long before the mishap, and started before the other bystanders
	headStart  bool       // the victims are started long before the other bystanders
	inTurn     bool       // the bystanders stopped cleanly, before the victims
	partition  target     // that a mishap of one partition strikes
	replicated int64      // every replica of it has the records before this offset
	// The disks by host: of an earlier founding, from a while before the mishap, and from just before it.
	strangers, older, latest map[int]volume
}

func (c *cluster) newIncident(ctx context.Context) *incident {
	i := &incident{client: c.newClient(ctx, "caretaker"), mishap: c.plan.mishap}
	i.victims = i.shuffled(c.machines)[:i.mishap.victims]
	i.partition = oneOf(i.rand, target{topic, 0}, target{topic, 1}, target{offsetsTopic, 0})
	return i
}

// found starts the empty machines in any order, and interrupts some.
func (i *incident) found(ctx context.Context) {
	if i.is(needsStranger) {
		i.start(ctx, i.machines, together)
		i.insist(ctx, operator{i.client}.createTopics)
		for range 8 { // so that its log would outrank the next cluster's
			i.quorum.depose(false)
			sleep.For(ctx, time.Second)
		}
		i.stop(ctx, i.machines, time.Millisecond)
		i.strangers = i.copyVolumes()
		for _, m := range i.machines {
			i.empty(m)
		}
		i.auditor.forget()
		i.history.forget()
	}
	for _, m := range i.shuffled(i.machines) {
		i.start(ctx, []*machine{m}, oneOf(i.rand, 150*time.Millisecond, together, apart))
		if i.rand.IntN(3) == 0 {
			i.stop(ctx, []*machine{m}, time.Millisecond)
			i.start(ctx, []*machine{m}, time.Millisecond)
		}
	}
}

// prepare lets the cluster work, copies its disks, and lets it work again.
func (i *incident) prepare(ctx context.Context, s *switcher, inspector *inspector) {
	o := operator{i.client}
	if i.rand.IntN(4) == 0 {
		s.choose(ctx, i.plan.backends[1])
		s.insist(ctx, s.settled)
	}
	sleep.For(ctx, between(i.rand, time.Second, 2*time.Second))
	if entries, err := i.machines[0].drive.entries(i.partitionDir()); err == nil && len(entries) > 0 {
		i.replicated = entries[len(entries)-1].offset + 1
	}
	var resting []*machine
	if i.is(outdates|fatal) && i.rand.IntN(2) == 0 {
		resting = i.victims
	}
	i.stop(ctx, resting, time.Millisecond)
	i.older = i.copyVolumes()
	i.start(ctx, resting, time.Millisecond)
	o.insist(ctx, o.allInSync)
	if i.is(fatal) {
		inspector.insist(ctx, inspector.addTopic)
	}
	sleep.For(ctx, between(i.rand, copyAge, 2*copyAge))
}

// run reports whether the cluster is expected to recover.
func (i *incident) run(ctx context.Context, s *switcher) bool {
	inspector := &inspector{client: i.newClient(ctx, "inspector")}
	defer i.excuse()()
	i.prepare(ctx, s, inspector)
	stopped := i.shutDown(ctx)
	if ctx.Err() != nil {
		return false
	}
	i.latest = i.copyVolumes()
	for _, m := range i.victims {
		i.trace.add("FAULT", anyPartition, "%s: %v, %v", i.text, m, i.partition)
		m.spoiled.Store(true)
		i.spoil(i, m)
	}
	if i.is(fatal) {
		left := inspector.survivors()
		i.history.excused.Store(true)
		i.restart(ctx, stopped)
		sleep.For(ctx, apart)
		inspector.checkKept(left)
		return false
	}
	if i.is(blocks) {
		i.unreachable(true) // clients would take a second cluster for the first
		i.restart(ctx, stopped)
		sleep.For(ctx, apart/2)
	} else {
		i.restart(ctx, stopped)
		restarted := time.Now()
		inspector.insist(ctx, func(ctx context.Context) error {
			// After a stop in turn an eligible replica is intact, and must lead without help.
			if i.mend != nil && !i.inTurn && time.Since(restarted) > apart {
				i.continueWithoutVictims(ctx)
			}
			return inspector.served(ctx)
		})
	}
	i.help(ctx)
	return true
}

// continueWithoutVictims does what health advises for the partitions that wait for a victim. It excuses no lost record,
// because the bystanders have them all.
func (i *incident) continueWithoutVictims(ctx context.Context) {
	// A request that fails is repeated, until the partitions are served.
	asked, _ := i.forceLeaders(ctx, int32(i.bystanders(i.machines)[0].host), func(_ string, p *metadata.Partition) bool {
		return p.Leader == metadata.NoLeader && !p.OnLoglet()
	})
	if asked > 0 {
		i.trace.add(i.name, anyPartition, "asks for unclean elections in %d partitions", asked)
	}
}

// shutDown stops the machines for the mishap, and returns them.
func (i *incident) shutDown(ctx context.Context) []*machine {
	gap := oneOf(i.rand, time.Millisecond, 300*time.Millisecond, 3*time.Second)
	switch way := i.rand.IntN(5); {
	case i.is(strikesRunning):
		return nil
	case way == 0:
		i.stop(ctx, i.victims, gap)
		return i.victims
	case way == 3 && i.is(syncsLazily):
		i.addVictim(ctx)
	case way == 4 && i.is(syncsLazily):
		i.leaveOneBehind(ctx)
	case way <= 2: // in turn, which leaves the victims alone in every ISR
		i.inTurn = true
		for _, m := range i.shuffled(i.bystanders(i.all())) {
			m.held.Store(true)
			i.strike(stopBroker, m, 0)
			sleep.For(ctx, between(i.rand, together/2, 2*together))
		}
	}
	i.stop(ctx, i.all(), gap)
	return i.all()
}

// addVictim lets two replicas lose their last records, so that they may take each other for proof. All are killed at once,
// and so the third has every acknowledged record.
func (i *incident) addVictim(ctx context.Context) {
	i.victims, i.headStart = slices.Concat(i.victims, i.shuffled(i.bystanders(i.machines))[:1]), true
	i.insist(ctx, operator{i.client}.allInSync)
	for _, m := range i.machines {
		m.held.Store(true)
		i.strike(killBroker, m, 0)
	}
}

// leaveOneBehind stops a bystander and lets the others go on. The victims restart, which syncs all that this bystander
// knows, so that it cannot expose their loss later.
func (i *incident) leaveOneBehind(ctx context.Context) {
	i.behind, i.headStart = i.shuffled(i.bystanders(i.machines))[:1], true
	i.stop(ctx, i.behind, together)
	i.stop(ctx, i.victims, time.Millisecond)
	i.start(ctx, i.victims, time.Millisecond)
	sleep.For(ctx, apart)
}

func (i *incident) bystanders(machines []*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(machines), func(m *machine) bool { return slices.Contains(i.victims, m) })
}

func (i *incident) restart(ctx context.Context, stopped []*machine) {
	if i.is(staysDown) {
		stopped = i.bystanders(stopped)
	}
	gap := oneOf(i.rand, time.Millisecond, together, apart)
	if i.is(outdates) && !i.is(ofOnePartition) {
		gap = min(gap, together)
	}
	if i.is(fatal) && i.rand.IntN(2) == 0 { // the bad disks get the time to elect each other
		i.start(ctx, i.victims, together)
		sleep.For(ctx, apart)
	}
	if i.headStart {
		i.start(ctx, slices.Concat(i.victims, i.behind), together)
		sleep.For(ctx, 2*apart)
	}
	i.start(ctx, stopped, gap)
}

func (i *incident) help(ctx context.Context) {
	if i.mend == nil {
		return
	}
	i.stop(ctx, i.victims, time.Millisecond)
	if ctx.Err() != nil {
		return
	}
	for _, m := range i.victims {
		i.trace.add(i.name, anyPartition, "mends %v", m)
		i.mend(i, m)
	}
	i.unreachable(false)
	i.start(ctx, i.victims, together)
}

func (i *incident) unreachable(now bool) {
	for _, m := range i.victims {
		i.net.refusesClients[m.host].Store(now)
	}
}

// excuse suspends the invariants that need healthy machines, until the returned function is called.
func (i *incident) excuse() (end func()) {
	until := func(t time.Time) {
		i.outage.end.Store(t.UnixNano())
		for _, m := range i.all() {
			m.disturbed.end.Store(t.UnixNano())
		}
	}
	until(time.Now().Add(time.Hour))
	return func() { until(time.Now()) }
}

// stop ends brokers in any order and in any way, and returns when they are gone.
func (i *incident) stop(ctx context.Context, machines []*machine, gap time.Duration) {
	ways := []faultKind{stopBroker, killBroker, cutPower}
	if i.is(syncsLazily) { // only a victim may lose its page cache
		ways = ways[:2]
	}
	ways = oneOf(i.rand, ways, ways[:1], ways[1:2])
	for _, m := range i.shuffled(machines) {
		m.held.Store(true)
		if m.busy.Load() {
			i.strike(oneOf(i.rand, ways...), m, 0)
		}
		sleep.For(ctx, between(i.rand, 0, gap))
	}
	for _, m := range machines {
		m.awaitExit(ctx, i.rand)
	}
}

// awaitExit returns when a held machine's broker is gone, and a power cut has taken effect on its disk.
func (m *machine) awaitExit(ctx context.Context, r *rand.Rand) {
	for m.busy.Load() && ctx.Err() == nil {
		sleep.For(ctx, restartDelay)
	}
	if m.powerLost.Swap(false) {
		m.recovered.Store(false)
		m.drive.Crash(r)
	}
}

func (i *incident) start(ctx context.Context, machines []*machine, gap time.Duration) {
	for _, m := range i.shuffled(machines) {
		m.held.Store(false)
		sleep.For(ctx, between(i.rand, 0, gap))
	}
}

func (i *incident) shuffled(machines []*machine) []*machine {
	machines = slices.Clone(machines)
	i.rand.Shuffle(len(machines), func(a, b int) { machines[a], machines[b] = machines[b], machines[a] })
	return machines
}

func (i *incident) copyVolumes() map[int]volume {
	volumes := map[int]volume{}
	for _, m := range i.machines {
		volumes[m.host] = m.copyVolume()
	}
	return volumes
}
