package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

const (
	noFalseAlarm invariant = "an honest backend is never stopped"
	liesAreFound invariant = "a lying backend is stopped"
)

// A lie is how a backend keeps misinforming one broker, from some moment until a log is stopped.
type lie struct {
	lieKind
	victim int

	mu      sync.Mutex
	telling bool
	told    bool
	last    map[consensus.GroupID][]byte // the previous proposal of each log
	fork    *metadata.Image              // the victim's, once it follows another leader
	alarmed map[int]bool                 // the hosts that have announced a stop
}

type lieKind struct {
	text    string
	loglets bool
	change  func(*lie, *machine, consensus.GroupID, *consensus.Entry) // called with mu held
}

var lieKinds = []lieKind{
	{"changes entries of the metadata log", false, (*lie).corrupt},
	{"loses entries of the metadata log", false, (*lie).lose},
	{"repeats entries of the metadata log", false, (*lie).repeat},
	{"has a second leader of the metadata log", false, (*lie).forge},
	{"changes entries of loglets", true, (*lie).corrupt},
	{"loses entries of loglets", true, (*lie).lose},
	{"repeats entries of loglets", true, (*lie).repeat},
}

// Lies is like Run, for the series in which a backend gives one broker other entries than the rest.
func Lies(ctx context.Context, number uint64, w io.Writer, verbose bool) error {
	return run(ctx, seed(number), liePlan(seed(number)), w, verbose)
}

// liePlan takes the kinds of lies in turn.
func liePlan(s seed) plan {
	p, r := planWithoutMoves(s), s.stream("lies")
	p.faults, p.ambushes, p.learner, p.reassignments, p.switching = nil, nil, 0, false, false
	p.guest = oneOf(r, "", staysObserver)
	p.lie = &lie{lieKind: lieKinds[int(s)%len(lieKinds)], victim: 1 + r.IntN(brokers), last: map[consensus.GroupID][]byte{}, alarmed: map[int]bool{}}
	if p.lie.loglets {
		p.addMoves(r)
		p.moves.lazy, p.moves.recycling = false, false
		delete(p.settings, "wal.sync")
		p.settings["unclean.leader.election.enable"] = oneOf(r, "true", "false")
	}
	return p
}

func (l *lie) String() string { return "a backend " + l.text }

// tell returns what a broker receives in place of a batch. l may be nil.
func (l *lie) tell(m *machine, g consensus.GroupID, b consensus.Batch) consensus.Batch {
	if l == nil || m.host != l.victim || l.loglets == (g == consensus.Metadata) {
		return b
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	b.Entries = slices.Clone(b.Entries)
	for i, e := range b.Entries {
		if l.telling && !e.Internal {
			m.c.trace.add(m.String(), anyPartition, "is told a lie about entry %d of group %d", e.Index, g)
			l.change(l, m, g, &b.Entries[i])
			l.told = true
		}
		if !e.Internal {
			l.last[g] = slices.Clone(e.Data)
		}
	}
	return b
}

// misleadsImages reports whether some broker's image may differ from the auditor's. l may be nil.
func (l *lie) misleadsImages() bool {
	if l == nil || l.loglets {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.told
}

// corrupt changes a byte of the envelope or of the payload's first fields. A leader would not notice a change of its
// own records, because it does not read them again.
func (*lie) corrupt(m *machine, _ consensus.GroupID, e *consensus.Entry) {
	const reach = 40
	e.Data = slices.Clone(e.Data)
	e.Data[(uint64(m.c.seed)+e.Index)%uint64(min(len(e.Data), reach))] ^= 0x40
}

func (*lie) lose(_ *machine, _ consensus.GroupID, e *consensus.Entry) { e.Data, e.Internal = nil, true }

func (l *lie) repeat(_ *machine, g consensus.GroupID, e *consensus.Entry) {
	e.Data, e.Internal = l.last[g], l.last[g] == nil
}

// forge replaces a proposal by that of another controller, with a checksum that is right for the victim.
func (l *lie) forge(m *machine, _ consensus.GroupID, e *consensus.Entry) {
	if a := m.c.auditor; l.fork == nil {
		a.mu.Lock()
		l.fork = a.history[e.Index-1].image
		a.mu.Unlock()
	}
	envelope, err := consensus.ParseEnvelope(e.Data)
	if err != nil {
		panic(err)
	}
	records, err := metadata.EncodeRecords([]metadata.Record{metadata.ReplicaIDRecord{Next: l.fork.NextReplicaID + 1}})
	envelope.Payload = l.fork.Seal(records)
	e.Data = envelope.Append(nil)
	if err == nil {
		l.fork, err = replay(l.fork, *e)
	}
	if err != nil {
		panic(err)
	}
}

// checkAlarm takes a broker's log message. Only a lie, or disks too bad for any promise, may stop a log.
func (m *machine) checkAlarm(message string) {
	if !strings.HasPrefix(message, "log stopped") || m.c.history.excused.Load() {
		return
	}
	l := cmp.Or(m.c.plan.lie, &lie{})
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.told {
		m.c.history.violate(noFalseAlarm, anyPartition, "%v has stopped a log", m)
		return
	}
	l.telling, l.alarmed[m.host] = false, true
}

// run lies while the clients work. It reports whether the cluster can recover, which a stopped metadata log cannot
// without a restore.
func (l *lie) run(ctx context.Context, m mover) (recovers bool) {
	if l.loglets {
		m.moveAll(ctx, m.plan.backends[m.rand.IntN(2)].name)
		m.insist(ctx, m.carried)
	}
	sleep.For(ctx, between(m.rand, 0, 2*time.Second))
	m.outage.extend(4 * patience) // a stopped loglet is not trimmed
	l.mu.Lock()
	l.telling = true
	l.mu.Unlock()
	if !l.loglets {
		_ = m.set(ctx, kmsg.ConfigResourceTypeTopic, topic, isr) // the last entry before silence; the stop may keep its answer
	}
	m.insist(ctx, func(context.Context) error { return l.allAlarmed(m.all()) })

	sleep.For(ctx, oneOf(m.rand, 100*time.Millisecond, 2*time.Second)) // the nodes record the stop, and may sync their partitions
	l.mu.Lock()
	clear(l.alarmed)
	l.mu.Unlock()
	for _, machine := range m.all() {
		machine.cutPower(between(m.rand, 0, 500*time.Millisecond))
	}
	m.insist(ctx, func(context.Context) error { return l.allAlarmed(m.machines) })
	if l.loglets {
		m.moveAll(ctx, isr)
		m.insist(ctx, m.leaveStoppedLoglets)
	}
	return l.loglets
}

func (l *lie) allAlarmed(machines []*machine) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range machines {
		if !l.alarmed[m.host] {
			return &violation{liesAreFound, anyPartition, fmt.Sprintf("%v has not stopped a log", m)}
		}
	}
	return nil
}

// leaveStoppedLoglets holds unclean elections as docs/operations/repair.md says, and fails while there is a loglet.
func (m mover) leaveStoppedLoglets(ctx context.Context) error {
	if !m.auditor.newest().HasLoglets() {
		return nil
	}
	asked, err := m.electUncleanly(ctx, m.anyBroker(), func(string) bool { return true })
	return cmp.Or(err, fmt.Errorf("%d partitions are still on loglets", asked))
}
