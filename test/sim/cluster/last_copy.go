package cluster

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/record"
)

// A stranding leaves acknowledged records only in backends' logs, and then takes their partitions off the loglet by an
// unclean election. Three machines have a part in it:
//
//   - The leader acknowledges the records, and then loses power.
//   - The keeper has them in its backend's log, but not durably in its partitions.
//   - The straggler does not receive them. It never restarts, so the auditor can follow the metadata through it.
type stranding struct {
	labels  labeling
	absence absence
	// unreadable means that the leader keeps its backend's log, but neither it nor the keeper can run or read a backend
	// until after the election. Otherwise the leader's log is removed.
	unreadable bool
	others     otherTopics
}

// labeling is whether the keeper stores the labels of the partitions.
type labeling string

const (
	labeled    labeling = "has labels"
	diskIsFull labeling = "has no room for labels"
	missesJoin labeling = "misses the join"
)

// absence is where the keeper is during the election.
type absence string

const (
	takesPart  absence = "takes part in the election"
	isCutOff   absence = "is cut off"
	isPaused   absence = "is paused"
	losesPower absence = "loses power"
)

// otherTopics is what becomes of the internal topics, which may share a loglet with the main one.
type otherTopics string

const (
	leaveTogether otherTopics = "leave together"
	leaveLater    otherTopics = "leave later"
	stay          otherTopics = "stay"
)

// strandingWrites is how long the leader acknowledges records without the straggler. It is below the lag that ends a loglet.
const strandingWrites = 400 * time.Millisecond

// LastCopies is like Run, for the series in which a backend's log has the last copy of acknowledged records.
func LastCopies(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	return run(ctx, seed(number), strandingPlan(seed(number)), w, verbose)
}

func strandingPlan(s seed) plan {
	p, r := planWithoutMoves(s), s.stream("stranding")
	p.faults, p.ambushes = nil, nil
	p.reassignments, p.switching = false, false
	p.learner, p.guest = 0, ""
	p.addMoves(r)
	p.moves.lazy = false
	delete(p.settings, "wal.sync")
	p.stranding = &stranding{
		labels:     oneOf(r, labeled, labeled, diskIsFull, missesJoin),
		absence:    oneOf(r, takesPart, isCutOff, isCutOff, isPaused, losesPower, losesPower),
		unreadable: r.IntN(3) == 0,
		others:     oneOf(r, leaveTogether, leaveLater, stay),
	}
	return p
}

func (s *stranding) String() string {
	logs := "the leader's log is removed"
	if s.unreadable {
		logs = "the logs are unreadable"
	}
	return fmt.Sprintf("the keeper %s and %s, %s, other topics %s", s.labels, s.absence, logs, s.others)
}

// strander is the operator under whom a stranding happens.
type strander struct {
	mover
	*stranding
	leader, keeper, straggler *machine
	away                      time.Duration // the keeper's absence, which may end at any point of the election
	// alone means that the keeper misses the first election, and that no partition has the records by luck.
	alone bool
}

// run ends with a check that every acknowledged record is still somewhere. The cluster need not recover.
func (s *stranding) run(ctx context.Context, m mover) {
	m.trace.add("plan", anyPartition, "%v", s)
	m.moveAll(ctx, m.plan.backends[0].name)
	m.insist(ctx, m.carried)
	if ctx.Err() != nil {
		return
	}
	o := newStrander(s, m)
	m.outage.extend(time.Hour) // no loglet has to be trimmed
	if s.labels != labeled {
		o.joinWithoutLabels(ctx)
	}
	o.writeWithoutStraggler(ctx)
	returns := time.Now().Add(o.away)
	o.strand(ctx)
	left := m.survivorsInLoglets()
	o.electUntil(ctx, returns, s.others == leaveTogether)
	o.electUntil(ctx, returns.Add(apart/2), s.others != stay)
	o.aftermath(ctx)
	if ctx.Err() == nil {
		(&inspector{client: m.client}).checkKept(left)
	}
}

// newStrander gives out the parts. It prefers a leader whose loglet carries another topic too.
func newStrander(s *stranding, m mover) *strander {
	img := m.auditor.newest()
	offsets, _ := img.Topic(offsetsTopic)
	leader := img.Partition(m.topicID, 0).Replicas[0]
	if second := img.Partition(m.topicID, 1).Replicas[0]; second == offsets.Partitions[0].Replicas[0] {
		leader = second
	}
	o := &strander{mover: m, stranding: s, leader: m.machines[leader-1], away: between(m.rand, 2*time.Second, apart)}
	if s.absence == losesPower && m.rand.IntN(2) == 0 {
		o.alone = true
		o.away += apart / 2 // the leader's start waits for the keeper, and then for its own session to expire
	}
	o.keeper, o.straggler = o.leader.next(), o.leader.next().next()
	if m.rand.IntN(2) == 0 {
		o.keeper, o.straggler = o.straggler, o.keeper
	}
	m.trace.add("plan", anyPartition, "%v leads, %v keeps the records and is away for %v", o.leader, o.keeper, o.away)
	return o
}

// joinWithoutLabels moves the main topic to another backend, where the keeper does not label it.
func (o *strander) joinWithoutLabels(ctx context.Context) {
	to := o.plan.backends[1].name
	o.insist(ctx, func(ctx context.Context) error { return o.set(ctx, kmsg.ConfigResourceTypeBroker, "", to) })
	o.insist(ctx, o.carried)
	lasts := 2*time.Second + o.away
	if o.labels == diskIsFull {
		o.keeper.groups.full.extend(lasts + oneOf(o.rand, 0, apart))
	} else {
		o.keeper.skipsImages.Store(true)
		lag := faultKind{"BROKER receives no metadata for TIME", anyMachine, func(m *machine, d time.Duration) { m.lagging.extend(d) }}
		o.ambushes.set(ambush{faultKind: lag, point: point{stepCarry, proposed}, machine: o.keeper.host - 1, lasts: lasts})
	}
	o.insist(ctx, func(ctx context.Context) error { return o.set(ctx, kmsg.ConfigResourceTypeTopic, topic, to) })
	// The partition may not get there while the keeper lags. The run then goes on with the other one.
	for deadline := time.Now().Add(2 * time.Second); time.Now().Before(deadline) && !o.leads(to); {
		if !sleep.For(ctx, heartbeat) {
			return
		}
	}
}

// leads reports whether the leader leads a partition of the main topic on a backend.
func (o *strander) leads(backend string) bool {
	img := o.auditor.newest()
	t, _ := img.Topic(topic)
	return slices.ContainsFunc(t.Partitions, func(p *metadata.Partition) bool {
		if !p.OnLoglet() || p.Leader != int32(o.leader.host) {
			return false
		}
		l, _ := img.Loglet(p.Slot.Loglet)
		return l.Backend == backend
	})
}

// writeWithoutStraggler has records acknowledged that the keeper does not apply, unless it is about to lose power anyway.
// The straggler's backends stay cut off until the elections are over, so that no loglet finds a leader.
func (o *strander) writeWithoutStraggler(ctx context.Context) {
	cut := strandingWrites + o.away
	if o.others == leaveLater || o.absence == takesPart {
		cut += apart / 2
	}
	if o.alone && o.others == leaveLater {
		cut += apart // a loglet that recovers would give the straggler the records
	}
	o.trace.add("FAULT", anyPartition, "the topics' plugins of %v are cut off for %v", o.straggler, cut)
	o.straggler.process.Load().carriers.cut.extend(cut)
	if o.absence != losesPower || o.alone || o.rand.IntN(2) == 0 {
		o.trace.add("FAULT", anyPartition, "%v receives no entries of loglets", o.keeper)
		o.keeper.logletsLagging.extend(strandingWrites + o.away)
	}
	writing, cancel := context.WithTimeout(ctx, strandingWrites)
	defer cancel()
	for n := 0; sleep.For(writing, heartbeat); n++ {
		p, value := int32(n%partitions), fmt.Sprint("l-", n)
		if o.auditor.newest().Partition(o.topicID, p).Leader != int32(o.leader.host) {
			continue
		}
		if offset, err := o.produce(writing, int32(o.leader.host), target{topic, p}, -1, record.NewBuilder(), value); err == nil {
			o.history.promised(acknowledgedIsDurable, p, offset, value)
		}
	}
}

// strand takes the records from the leader, and sends the keeper away.
func (o *strander) strand(ctx context.Context) {
	o.history.excused.Store(true)
	switch o.absence {
	case isCutOff:
		o.strike(faultKind{"BROKER is cut off from the other brokers for TIME", oneMachine, (*machine).isolate}, o.keeper, o.away)
	case isPaused:
		o.strike(faultKind{"BROKER is paused for TIME", oneMachine, (*machine).pause}, o.keeper, o.away)
	case losesPower:
		o.strike(cutPower, o.keeper, o.away)
	}
	if o.unreadable {
		o.trace.add("FAULT", anyPartition, "%v and %v can neither run nor read their backends for topics", o.leader, o.keeper)
		for _, m := range []*machine{o.leader, o.keeper} {
			m.groups.unusable.extend(o.away)
			m.failCarriers(0)
		}
	}

	o.leader.held.Store(true)
	defer o.leader.held.Store(false)
	o.strike(cutPower, o.leader, 0)
	o.leader.awaitExit(ctx, o.rand)
	if o.unreadable {
		return
	}
	o.trace.add("FAULT", anyPartition, "the loglets of %v are removed", o.leader)
	o.leader.groups.erase()
	if o.alone || o.rand.IntN(2) == 0 { // a power cut may spare the unsynced records
		o.trace.add("FAULT", anyPartition, "so are its partitions of %s", topic)
		for p := range int32(partitions) {
			o.leader.drive.Restore(filepath.Join(dataDir, target{topic, p}.String()), nil)
		}
	}
}

// electUntil keeps asking for unclean elections in the main topic, or in all topics.
func (o *strander) electUntil(ctx context.Context, end time.Time, all bool) {
	for time.Now().Before(end) && sleep.For(ctx, between(o.rand, heartbeat, 500*time.Millisecond)) {
		// Elections are refused until the survivors have reported, and once there is a leader.
		_, _ = o.electUncleanly(ctx, int32(o.straggler.host), func(name string) bool { return all || name == topic })
	}
}

// aftermath gives the nodes every occasion to trim, label and destroy their logs. Its last power cut takes the copies that
// were not durable.
func (o *strander) aftermath(ctx context.Context) {
	if o.rand.IntN(2) == 0 {
		o.strike(cutPower, o.keeper, heartbeat)
	}
	sleep.For(ctx, apart/2)
	to := o.mechanism()
	// Some partitions may have no leader any more, and so the requests may fail.
	_ = o.set(ctx, kmsg.ConfigResourceTypeBroker, "", to)
	_ = o.set(ctx, kmsg.ConfigResourceTypeTopic, topic, to)
	sleep.For(ctx, apart/2)
	o.strike(cutAllPower, o.keeper, heartbeat)
	sleep.For(ctx, apart/2)
}
