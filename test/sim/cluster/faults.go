package cluster

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

// faultKind is one thing that can go wrong with a machine for some time.
type faultKind struct {
	text   string // for the trace, with BROKER, NEXT and TIME filled in
	scope  scope
	inject func(*machine, time.Duration)
}

// scope is what a fault affects.
type scope int

const (
	onePlugin scope = iota
	oneMachine
	anyMachine
)

var (
	stopBroker  = faultKind{"BROKER is stopped for TIME", oneMachine, (*machine).stop}
	killBroker  = faultKind{"BROKER is killed and stays down for TIME", oneMachine, (*machine).kill}
	cutPower    = faultKind{"BROKER loses power for TIME", oneMachine, (*machine).cutPower}
	cutAllPower = faultKind{"all brokers lose power, BROKER for TIME and the others for a quarter of that", anyMachine, (*machine).cutAllPower}

	machineFaults = []faultKind{
		killBroker, cutPower, cutAllPower,
		{"BROKER is paused for TIME", oneMachine, (*machine).pause},
		{"BROKER is cut off from the other brokers for TIME", oneMachine, (*machine).isolate},
	}
	pluginFaults = slices.Concat(
		onEachPlugin("is killed and stays down", (*plugin).kill),
		onEachPlugin("is paused", func(p *plugin, d time.Duration) { p.paused.extend(d) }),
		onEachPlugin("is cut off", func(p *plugin, d time.Duration) { p.cut.extend(d) }))
	otherFaults = []faultKind{
		stopBroker,
		{"BROKER is cut off from clients for TIME", oneMachine, (*machine).cutOffClients},
		{"packets from BROKER to NEXT are held for TIME", anyMachine, func(m *machine, d time.Duration) { m.c.net.cut[m.host][m.next().host].extend(d) }},
		{"packets from NEXT to BROKER are held for TIME", anyMachine, func(m *machine, d time.Duration) { m.c.net.cut[m.next().host][m.host].extend(d) }},
		{"the connections of BROKER are reset", oneMachine, func(m *machine, _ time.Duration) { m.c.net.reset(m.host) }},
		{"the disk of BROKER is slow for TIME", oneMachine, func(m *machine, d time.Duration) { m.drive.slow.extend(d) }},
		{"the disk of BROKER stalls for TIME", oneMachine, func(m *machine, d time.Duration) { m.drive.stalled.extend(d) }},
		{"syncs on BROKER fail and lose their pages for TIME", oneMachine, func(m *machine, d time.Duration) { m.drive.broken.extend(d) }},
		{"BROKER receives no metadata for TIME", anyMachine, func(m *machine, d time.Duration) { m.lagging.extend(d) }},
		{"the metadata log loses its leader", anyMachine, func(m *machine, _ time.Duration) { m.c.quorum.depose(false) }},
		{"the next proposal commits, but its outcome is lost", anyMachine, func(m *machine, _ time.Duration) { m.c.quorum.loseNextOutcome() }},
	}
)

// onEachPlugin returns a fault for the old and for the new plugin. Outside a switch they are the same.
func onEachPlugin(what string, inject func(*plugin, time.Duration)) (kinds []faultKind) {
	for i, age := range []string{"old", "new"} {
		kinds = append(kinds, faultKind{"the " + age + " plugin of BROKER " + what + " for TIME", onePlugin, func(m *machine, d time.Duration) {
			if running := m.c.quorum.of(m); len(running) > 0 {
				inject(running[min(i, len(running)-1)], d)
			}
		}})
	}
	return kinds
}

func (m *machine) next() *machine { return m.c.machines[m.host%len(m.c.machines)] }

// fault is a scheduled fault.
type fault struct {
	faultKind
	machine   int
	at, lasts time.Duration // at counts from the start of the workload
}

// plan is what a seed decides before the run.
type plan struct {
	founders      int               // brokers, except in the runs of one or two nodes
	settings      map[string]string // broker settings
	crawl         time.Duration     // how long each sync of a very slow disk takes
	distance      time.Duration     // between brokers, one way; followers then fetch early
	inPlaceBytes  int64             // see shim.InPlaceBytes
	segmentBytes  string
	classicGroup  bool
	reassignments bool
	deliveryLimit int16   // of the share group, or 0 if there is none
	faults        []fault // in chronological order
	partial       bool    // some of them leave a node half working

	invitesDeletions bool // see inviteEarlyDeletions
	skew             skew
	stray            strayFile

	backends  []*backend // the cluster starts on the first; only the last is bad
	lie       *lie       // replaces the faults in the series of Lies
	stranding *stranding // likewise in the series of LastCopies
	upgrade   *upgrade   // precedes the faults in the series of Upgrades
	flood     *flood     // set in the series of Floods
	learner   int        // the host whose replica does not vote, or 0
	guest     string     // the role of a fourth node, if there is one
	switching bool       // an operator keeps changing the wished backend
	ambushes  []ambush
	moves     moves
	tiers     *tierPlan    // set in the series of Tiers
	trial     *trial       // replaces the faults and the switching in a run of the sweep
	mishap    *mishap      // likewise in the series of Disks
	ordeal    *ordeal      // likewise in the series of Liveness
	situation *situation   // replaces the workload too, in the series of NoHarm
	mirror    mirrorEnding // empty outside the series of Mirrors
}

// String returns the description that -only searches.
func (p plan) String() string {
	text := "on one backend"
	if p.switching {
		text = "with switches"
	}
	if p.mishap != nil {
		text = p.mishap.text
	}
	for _, part := range []struct {
		applies bool
		text    string
	}{
		{p.moves.planned(), "with moves"},
		{p.moves.lazy, "with lazy syncs"},
		{p.moves.recycling, "with deletions"},
		{p.moves.transactions, "with transactions"},
		{slices.ContainsFunc(p.faults, func(f fault) bool { return f.text == loseDisk.text }), "with a lost disk"},
		{p.hasShares(), "with shares"},
		{p.inPlaceBytes > 0, "with syncs in place"},
		{p.distance > 0, "with distance"},
		{p.partial, "with partial faults"},
		{p.skew.offset > 0, "with a clock ahead"},
		{p.skew.offset < 0, "with a clock behind"},
		{p.stray.host > 0 && !p.stray.founds, "with another file"},
		{p.stray.founds, "with another file at the founding"},
	} {
		if part.applies {
			text += ", " + part.text
		}
	}
	return text
}

func (p plan) good() []*backend { return p.backends[:len(p.backends)-1] }
func (p plan) bad() *backend    { return p.backends[len(p.backends)-1] }

func (p plan) backend(name string) *backend {
	return p.backends[slices.IndexFunc(p.backends, func(b *backend) bool { return b.name == name })]
}

const (
	faultsPerSeed   = 10
	ambushesPerSeed = 6 // at most, in a seed with switches
)

// seedPlan returns the plan of a run of TestSeeds.
func seedPlan(s seed) plan {
	p := newPlan(s)
	p.addSkew(s)
	p.addStrayFile(s)
	return p
}

// newPlan returns the plan of a seed. In a fifth of them the topics move.
func newPlan(s seed) plan {
	p := planWithoutMoves(s)
	if r := s.stream("moves"); r.IntN(5) == 0 {
		p.addMoves(r)
		p.addMoveFaults(r)
		if p.reassignments && p.guest == "" && r.IntN(2) == 0 {
			p.guest = staysObserver
		}
	}
	if r := s.stream("partial faults"); r.IntN(4) == 0 {
		p.addPartialFaults(r)
	}
	p.distance, p.inPlaceBytes = distanceOf(s), inPlaceBytesOf(s)
	return p
}

// inPlaceBytesOf makes some of the simulation's small appends count as large, in one seed of four.
func inPlaceBytesOf(s seed) int64 { return oneOf[int64](s.stream("in place"), 0, 0, 0, 100) }

// distanceOf is 0 for all but one seed in twenty, because early fetches make a run slow.
func distanceOf(s seed) time.Duration {
	if r := s.stream("distance"); r.IntN(20) == 0 {
		return between(r, 3*wireLatency, 15*wireLatency)
	}
	return 0
}

func planWithoutMoves(s seed) plan {
	r := s.stream("plan")
	p := plan{
		founders: brokers,
		settings: map[string]string{
			"min.insync.replicas":                           oneOf(r, "1", "2", "2"),
			"replica.lag.time.max.ms":                       oneOf(r, "1000", "2500"),
			"replica.fetch.max.bytes":                       oneOf(r, "200", "1048576"),
			"replica.high.watermark.checkpoint.interval.ms": oneOf(r, "500", "5000"),
			"leader.imbalance.check.interval.seconds":       oneOf(r, "1", "300"),
			"max.connections":                               "100",
			"offsets.topic.num.partitions":                  "1",
			"offsets.topic.replication.factor":              "3",
			"group.min.session.timeout.ms":                  strconv.Itoa(sessionMillis),
			"group.consumer.session.timeout.ms":             strconv.Itoa(sessionMillis),
			"group.consumer.heartbeat.interval.ms":          "500",
			"wal.segment.bytes":                             "65536", // small, so that the ring wraps
			"wal.size.bytes":                                "262144",
		},
		segmentBytes:  oneOf(r, "1000", "1048576"),
		classicGroup:  r.IntN(2) == 0,
		reassignments: r.IntN(3) == 0,
	}
	if r := s.stream("shares"); r.IntN(6) == 0 {
		p.addShares(r)
	}
	for i, name := range []string{"alpha", "beta", "gamma", "broken"} {
		p.backends = append(p.backends, newBackend(r, name, peerPort+100*(i+1)))
	}
	p.bad().defect = oneOf(r, defects(1+r.IntN(brokers))...)
	kinds, hosts := slices.Concat(machineFaults, otherFaults), brokers
	if p.switching = r.IntN(5) == 0; p.switching {
		kinds = append(kinds, pluginFaults...)
		p.learner = oneOf(r, 0, 0, 0, 1+r.IntN(brokers))
		if p.guest = oneOf(r, "", "", staysObserver, mayBePromoted); p.guest != "" {
			hosts++
		}
	} else {
		// The bugs of partitions need a controller that reacts while a fault lasts.
		p.backends[0].latency, p.backends[0].election, p.backends[0].startup = 5*time.Millisecond, 150*time.Millisecond, 10*time.Millisecond
	}
	// Each seed uses only a few kinds, so that rare combinations of them occur repeatedly.
	r.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	kinds = kinds[:3+r.IntN(5)]
	at := 300 * time.Millisecond
	for range faultsPerSeed {
		at += between(r, 0, oneOf(r, 50*time.Millisecond, time.Second, 3*time.Second))
		p.faults = append(p.faults, fault{oneOf(r, kinds...), r.IntN(hosts), at, duration(r)})
	}
	if p.switching {
		// A switch needs every member, so most of these faults wait for one to start.
		r.Shuffle(len(p.faults)-1, func(i, j int) { p.faults[i], p.faults[j] = p.faults[j], p.faults[i] })
		for _, f := range p.faults[:ambushesPerSeed] {
			a := ambush{faultKind: f.faultKind, point: point{oneOf(r, steps...), moment(r.IntN(int(saving)))}, skip: r.IntN(2), machine: f.machine, lasts: f.lasts}
			if r.IntN(4) == 0 {
				a.point = point{oneOf(r, savedSteps...), oneOf(r, saving, saved)}
			}
			p.ambushes = append(p.ambushes, a)
		}
		p.faults = p.faults[ambushesPerSeed:]
		slices.SortStableFunc(p.faults, func(a, b fault) int { return cmp.Compare(a.at, b.at) })
	}
	return p
}

func duration(r *rand.Rand) time.Duration {
	return between(r, 10*time.Millisecond, oneOf(r, 500*time.Millisecond, 4*time.Second))
}

// injectFaults follows the plan, and returns when the last fault has struck.
func (c *cluster) injectFaults(ctx context.Context) {
	c.ambushes.set(c.plan.ambushes...)
	defer c.ambushes.set()
	for _, f := range c.plan.faults {
		if !sleep.For(ctx, f.at-time.Since(*c.began.Load())) {
			return
		}
		c.strike(f.faultKind, c.all()[f.machine], f.lasts)
	}
}

// strike injects a fault, and notes which invariants it excuses.
func (c *cluster) strike(kind faultKind, m *machine, lasts time.Duration) {
	words := strings.NewReplacer("BROKER", m.String(), "NEXT", m.next().String(), "TIME", lasts.Round(time.Millisecond).String())
	c.trace.add("FAULT", anyPartition, "%s", words.Replace(kind.text))
	// A single fault in a run leaves the other machines and their majority intact.
	contained := kind.scope != anyMachine && c.plan.trial != nil
	for _, other := range c.all() {
		if other == m || !contained {
			other.disturbed.extend(lasts + retransmission)
		}
	}
	if !contained {
		c.outage.extend(lasts + retransmission)
	}
	c.faulty.extend(lasts + retransmission)
	kind.inject(m, lasts)
}

// outlastFaults returns when the last fault is over.
func (c *cluster) outlastFaults(ctx context.Context) {
	for c.faulty.left() > 0 {
		if !sleep.For(ctx, c.faulty.left()) {
			return
		}
	}
	c.trace.add("FAULT", anyPartition, "all faults are over")
}

// untilFault returns the time left until the next fault, or an hour if none is scheduled.
func (c *cluster) untilFault() time.Duration {
	began := c.began.Load()
	if began == nil {
		return time.Hour
	}
	for _, f := range c.plan.faults {
		if left := f.at - time.Since(*began); left > 0 {
			return left
		}
	}
	return time.Hour
}
