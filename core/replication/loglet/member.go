package loglet

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// member is this broker's part in one loglet. The goroutine in run applies the log, and decides everything else
// between entries. Whatever may block happens elsewhere.
type member struct {
	*shared
	id  consensus.GroupID
	log *slog.Logger
	// former reports that the broker has a new replica id, and so cannot vote. See runFormer.
	former bool

	// Safe for concurrent use.
	inbox       inbox
	poke        chan struct{} // asks for a review
	feed        feed
	checkpoints checkpoints
	roster      *roster
	starts      starts
	pipeline    atomic.Pointer[Pipeline] // that of term
	outlook     atomic.Pointer[Outlook]  // the last from a leader
	resignation atomic.Pointer[resignation]
	status      atomic.Pointer[Status]
	spell       atomic.Pointer[spell] // nil while there is a leader; only run replaces it
	step        grayfailure.Step      // one turn of run
	followed    atomic.Uint64         // the last term in which its partitions matched the log; see noteFollowed

	// The rest belongs to run.
	img     *metadata.Image
	loglet  *metadata.Loglet
	backend Backend // nil until the group is open
	machine *machine
	pending delivery // what cannot be applied until the image has caught up
	broken  error    // why nothing more is applied
	stop    stop
	view    View
	term    *term // nil unless this broker has begun to lead the backend's current term
	outbox  outbox
	tracker commithealth.Tracker
	labeled uint32 // machine.known when the labels were stored
	// labels is nil unless the log is in a store. It includes the partitions that have left.
	labels map[uint32]Label
	// drainedAt is machine.index when the member last began to drain its log.
	drainedAt uint64
}

// inbox holds the images that a member has yet to see, merged.
type inbox struct {
	mu      sync.Mutex
	img     *metadata.Image
	loglet  *metadata.Loglet
	changes map[uint32]Change
	kick    chan struct{}
}

func (in *inbox) post(img *metadata.Image, l *metadata.Loglet, changes []Change) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.img, in.loglet = img, l
	for _, c := range changes {
		if in.changes == nil {
			in.changes = map[uint32]Change{}
		}
		in.changes[c.Slot.Number] = c
	}
	wake(in.kick)
}

func (in *inbox) take() (*metadata.Image, *metadata.Loglet, map[uint32]Change) {
	in.mu.Lock()
	defer in.mu.Unlock()
	changes := in.changes
	in.changes = nil
	return in.img, in.loglet, changes
}

func (in *inbox) newest() (*metadata.Image, *metadata.Loglet) {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.img, in.loglet
}

func newMember(s *shared, l *metadata.Loglet, p *process) *member {
	m := &member{
		shared: s, id: l.ID, log: s.log.With("loglet", uint64(l.ID), "backend", l.Backend),
		poke: make(chan struct{}, 1), roster: newRoster(&s.cfg, l), machine: newMachine(), view: View{Leader: metadata.NoLeader},
		outbox: newOutbox(),
	}
	self, _ := l.Member(s.cfg.BrokerID)
	m.former = self.ReplicaID != s.cfg.ReplicaID
	m.inbox.kick = make(chan struct{}, 1)
	guard := s.witness.Guard(l.ID, func() []consensus.Member { return l.Members })
	guard.ConfirmIf(func(term uint64) bool { return m.followed.Load() == term })
	m.feed = feed{process: p, guard: guard, loglet: m.inbox.newest, leftBehind: m.cfg.LeftBehind, log: m.log, out: make(chan delivery)}
	m.checkpoints = checkpoints{group: l.ID, log: m.log, kick: make(chan struct{}, 1), progress: func() { wake(m.poke) }}
	m.checkpoints.strays.evacuator = p.cleanup.evacuator
	m.checkpoints.beforeTrim = func(ctx context.Context, backend Backend) (bool, error) {
		return p.cleanup.beforeTrim(ctx, p, backend, l.ID)
	}
	return m
}

func (m *member) logID() logID { return logID{m.feed.process.name, m.id} }

// run works until ctx ends. The inbox must hold the first image.
func (m *member) run(ctx context.Context) {
	var helpers sync.WaitGroup
	defer helpers.Wait()
	defer m.endTerm()
	failed := make(chan error, 1)
	m.takeImage()
	if m.rolledBack() {
		m.fail(errors.New("its data directory is an older copy"))
	} else if !m.heedStop() {
		helpers.Go(func() { m.feed.run(ctx) })
	}
	helpers.Go(func() { (&warden{shared: m.shared, member: m, log: m.log}).run(ctx) })
	helpers.Go(func() { m.outbox.toProcess.run(ctx, maxRescue) })
	helpers.Go(func() { failed <- m.checkpoints.run(ctx) })
	for _, e := range []*caller{m.outbox.toLeader, m.outbox.toController, m.outbox.toBackend} {
		helpers.Go(func() { e.run(ctx, m.cfg.silentAfter()) })
	}
	tick := time.NewTicker(m.cfg.ReportInterval)
	defer tick.Stop()
	for review := true; ; {
		m.step.Begin()
		lead, changed := m.leadership()
		review = m.heedStop() || review
		review = m.applyPending() || review
		review = m.follow(ctx, lead) || review
		m.lead(lead, review, time.Now())
		if p := m.view.Pipeline; p != nil {
			p.awaitRoom(m.roster.awaitsRoom())
		}
		deliveries := m.feed.out
		if m.broken != nil || m.pending.snapshot != nil || len(m.pending.entries) > 0 {
			deliveries = nil
		}
		review = true
		m.step.End()
		select {
		case <-ctx.Done():
			return
		case d := <-deliveries:
			m.step.Begin()
			m.take(d)
			review = len(d.entries) == 0
		case <-m.inbox.kick:
			m.step.Begin()
			m.takeImage()
		case err := <-failed:
			m.fail(err)
		case <-changed:
		case <-m.poke:
		case <-tick.C:
			m.outbox.due = true
		}
	}
}

// rolledBack reports whether the group may have forgotten votes and entries. It must then stay closed.
func (m *member) rolledBack() bool {
	return slices.ContainsFunc(byNumber(m.machine.slots), func(s *slot) bool { return s.Partition.Copy().LossRisk == election.RolledBack })
}

func (m *member) leadership() (consensus.Leadership, <-chan struct{}) {
	if m.backend == nil {
		return consensus.Leadership{}, nil
	}
	if m.machine.onStore {
		return m.feed.guard.Wrap(m.backend).LeaderFor(m.id)
	}
	return m.backend.LeaderFor(m.id)
}

// fail stops applying permanently. The leader hears of it and ends the loglet.
func (m *member) fail(err error) {
	if err != nil && m.broken == nil && !m.refuse(err) {
		m.broken, m.pending = err, delivery{}
		m.log.Error("cannot apply a loglet; this broker stays out of it", "error", err)
	}
}

func (m *member) takeImage() {
	var changes map[uint32]Change
	m.img, m.loglet, changes = m.inbox.take()
	m.machine.known = m.loglet.Slots
	m.roster.see(m.img, m.loglet)
	for _, number := range slices.Sorted(maps.Keys(changes)) {
		added, err := m.machine.change(changes[number])
		m.fail(err)
		if added != nil && m.broken == nil {
			m.show(added)
		}
	}
	m.label()
}

func (m *member) take(d delivery) {
	m.pending = d
	if d.backend != nil {
		m.backend = d.backend
		m.machine.onStore = onStore(d.backend)
		m.checkpoints.use(d.backend)
		m.label()
	}
	m.fail(d.err)
}

// applyPending applies as much of the last delivery as the image allows. It reports whether a partition was sealed
// or found lacking.
func (m *member) applyPending() (closed bool) {
	var err error
	if snap := m.pending.snapshot; snap != nil {
		if err = m.machine.restore(*snap); err == nil {
			m.pending.snapshot = nil
			m.roster.addCheckpoint(snap.position)
			m.checkpoints.restored(snap.position)
			m.view.Terms = -1 // seals may have been skipped, so follow shows every slot
		}
	}
	for len(m.pending.entries) > 0 && err == nil {
		if err = m.machine.apply(m.pending.entries[0]); err == nil {
			m.pending.entries = m.pending.entries[1:]
		}
	}
	if len(m.pending.entries) == 0 {
		m.pending.entries = nil
	}
	if !errors.Is(err, errEarly) {
		m.fail(err)
	}
	m.noteFollowed()
	got := m.machine.effects
	m.machine.effects = effects{}
	for _, s := range got.closed {
		m.show(s)
	}
	m.noteStrays(got.strays) // before a checkpoint can trim them
	for _, c := range got.checkpoints {
		m.roster.addCheckpoint(c.position)
		m.checkpoints.add(c, time.Now())
	}
	m.roster.advance(m.machine.position)
	return len(got.closed) > 0
}

// follow begins and ends terms, and shows the partitions who leads. It reports whether that has changed.
func (m *member) follow(ctx context.Context, lead consensus.Leadership) (changed bool) {
	gate := m.machine.gate
	if m.term != nil && (m.broken != nil || max(lead.Term, gate.Term) > m.term.pipeline.term) {
		m.endTerm()
	}
	view := View{Terms: m.machine.terms, Leader: metadata.NoLeader}
	switch {
	case m.broken != nil || lead.Term != gate.Term || view.Terms > m.loglet.Terms+metadata.MaxUnrecordedTerms:
	case lead.Leader != m.cfg.ReplicaID:
		view.Leader = m.brokerOf(lead.Leader)
	case m.repeatsEpoch(): // handOver ends the term
	case lead.Role == consensus.LeaderReady && m.machine.index >= lead.ReadyIndex:
		if m.term == nil {
			m.beginTerm(ctx)
		}
		view.Leader, view.Pipeline = m.cfg.BrokerID, m.term.pipeline
	}
	if view == m.view {
		return false
	}
	m.view, m.outbox.due = view, true
	m.stop.caughtUp = m.stop.caughtUp || view.Leader != metadata.NoLeader
	if m.term != nil {
		m.term.pipeline.suspend(view.Pipeline == nil)
	}
	for _, s := range byNumber(m.machine.slots) {
		m.show(s)
	}
	return true
}

// repeatsEpoch reports whether this member would begin to lead in a leader epoch that the metadata records for another term.
// A store that has gone back counts its terms again, and no replica could tell the records of the two leaders apart.
func (m *member) repeatsEpoch() bool {
	l := m.loglet
	recorded := m.machine.terms < l.Terms || (m.machine.terms == l.Terms && l.Leader != m.cfg.BrokerID)
	return recorded && m.machine.onStore && m.term == nil && len(l.Members) > 1
}

// show tells a partition who leads. Its leader epoch stands still from its seal on, so that the controller knows the
// last one.
func (m *member) show(s *slot) {
	view := m.view
	if s.sealed != 0 {
		if view.Pipeline = nil; view.Terms != s.sealedTerms {
			view = View{Terms: s.sealedTerms, Leader: metadata.NoLeader}
		}
	}
	if s.lacking {
		view.Leader, view.Pipeline = metadata.NoLeader, nil
	}
	view.OnStore, view.Sealed = m.machine.onStore, s.sealed != 0
	s.Partition.Show(view)
}

func (m *member) brokerOf(replica uint64) int32 {
	for _, other := range m.loglet.Members {
		if other.ReplicaID == replica {
			return other.BrokerID
		}
	}
	return metadata.NoLeader
}

// noteFollowed lets the member confirm the leader of the term that it has reached. A store that has gone back repeats leader
// epochs, so its new term may apply without an error. It then only shows that a partition has committed more than the log has.
func (m *member) noteFollowed() {
	term := m.machine.gate.Term
	if !m.machine.onStore || m.broken != nil || m.followed.Load() == term {
		return
	}
	for _, s := range byNumber(m.machine.slots) {
		if !s.lacking && s.Partition.Committed() > s.end {
			return
		}
	}
	m.followed.Store(term)
}
