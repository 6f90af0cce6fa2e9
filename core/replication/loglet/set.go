package loglet

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/checkquorum"
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// shared is what all parts of a Set share. It never changes once there is an image.
type shared struct {
	cfg         Config
	node        Node
	peers       Peers
	controller  Controller
	brokerEpoch func() int64
	log         *slog.Logger
	vitals      Vitals
	space       *memberSpace
	witness     *checkquorum.Witness
}

func (s *shared) report(ctx context.Context, r logletreport.Report) error {
	r.Broker, r.BrokerEpoch = s.cfg.BrokerID, s.brokerEpoch()
	return s.controller.ReportLoglets(ctx, r)
}

// A Set is this broker's members of loglets, and the backends that they need.
type Set struct {
	shared
	cleanup cleanup
	// wantsImage makes the next image wake the supervisor, even if the members stay the same.
	wantsImage atomic.Bool
	stopping   grayfailure.Step // the supervisor's wait for a member whose loglet is gone
	offers     offers
	kick       chan struct{} // members has changed

	// Update replaces these, one call at a time.
	state atomic.Pointer[setState]

	mu        sync.Mutex
	processes map[string]*process
}

// setState is the newest image, and the members that it calls for.
type setState struct {
	img     *metadata.Image // nil before the first
	members map[consensus.GroupID]*member
	unborn  consensus.GroupID // the next loglet in the first image
}

// NewSet returns a set without members; it starts nothing. cfg must be valid. brokerEpoch returns the epoch of this
// broker's registration.
func NewSet(cfg Config, node Node, peers Peers, controller Controller, brokerEpoch func() int64, log *slog.Logger) *Set {
	if cfg.Findings == nil {
		cfg.Findings = logchecksum.NewRegistry(logchecksum.Findings{})
	}
	s := &Set{
		shared:    shared{cfg, node, peers, controller, brokerEpoch, log.With("component", "loglet"), unwatched{}, nil, nil},
		kick:      make(chan struct{}, 1),
		processes: map[string]*process{},
	}
	s.witness = checkquorum.NewWitness(checkquorum.Config{ReplicaID: cfg.ReplicaID, Lease: cfg.silentAfter(), Peers: peers}, log)
	s.state.Store(&setState{})
	ledger := newLedger()
	s.cleanup = cleanup{
		broker: cfg.BrokerID, node: node, log: s.log, ledger: ledger, evacuator: &evacuator{ledger: ledger},
		released: func() { wake(s.kick) }, postponed: s.matchAfter,
	}
	s.offers = offers{
		shared: &s.shared, image: func() *metadata.Image { return s.state.Load().img },
		kick: make(chan struct{}, 1), troubles: map[string]trouble{},
	}
	return s
}

// UseWitness makes the members answer through the broker's witness, and use its lease. Call it before the first image.
func (s *Set) UseWitness(w *checkquorum.Witness) { s.witness = w }

// Update passes on an image, and the slots on this broker that differ from the last one. Call it after Prepare for every
// image from this process's registration on, one call at a time. It does not block.
func (s *Set) Update(img *metadata.Image, changes []Change) {
	old := s.state.Load()
	byLoglet := map[consensus.GroupID][]Change{}
	for _, c := range changes {
		byLoglet[c.Slot.Loglet] = append(byLoglet[c.Slot.Loglet], c)
	}
	next := &setState{img: img, unborn: cmp.Or(old.unborn, img.NextLoglet()), members: map[consensus.GroupID]*member{}}
	for l := range img.Loglets() {
		if _, ok := l.Member(s.cfg.BrokerID); !ok {
			continue
		}
		m := old.members[l.ID]
		if m == nil {
			m = newMember(&s.shared, l, s.process(l.Backend))
		}
		m.inbox.post(img, l, byLoglet[l.ID])
		next.members[l.ID] = m
	}
	s.state.Store(next)
	wanted := s.wantsImage.Swap(false)
	if wanted || old.img == nil || !maps.Equal(old.members, next.members) {
		wake(s.kick)
	}
	if old.img == nil || !slices.Equal(old.img.Offers(s.cfg.BrokerID), img.Offers(s.cfg.BrokerID)) {
		wake(s.offers.kick)
	}
}

// matchAfter has the supervisor run again once there is a later image than img.
func (s *Set) matchAfter(img *metadata.Image) {
	s.wantsImage.Store(true) // before the comparison, so that no image slips through
	if s.state.Load().img != img {
		wake(s.kick)
	}
}

// process returns a backend's process, which may not be running.
func (s *Set) process(backend string) *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.processes[backend] == nil {
		s.processes[backend] = &process{
			name: backend, cfg: &s.cfg, vitals: s.vitals, node: s.node, log: s.log.With("backend", backend), removed: make(chan struct{}, 1), errands: make(chan func()),
			trouble: func(err error) { s.offers.note(backend, err) }, cleanup: &s.cleanup,
		}
	}
	return s.processes[backend]
}

// Run runs the members and their backends until ctx ends, and returns when all have stopped.
func (s *Set) Run(ctx context.Context) error {
	var offering sync.WaitGroup
	defer offering.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	offering.Go(func() { s.offers.run(ctx) })
	defer s.vitals.Watch("loglet member", s.oldestStep)()
	running := newSupervisor(s)
	defer running.stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.kick:
			if err := running.match(ctx, s.state.Load()); err != nil {
				return err
			}
		}
	}
}

// oldestStep returns how long the busiest member has been in one turn of its loop, or has taken to stop.
func (s *Set) oldestStep() (age time.Duration) {
	age = s.stopping.Age()
	for _, m := range s.state.Load().members {
		age = max(age, m.step.Age())
	}
	return age
}

// Flush proposes whatever Pipeline.Append has deferred.
func (s *Set) Flush() {
	for _, m := range s.state.Load().members {
		if p := m.pipeline.Load(); p != nil {
			p.flush()
		}
	}
}

// Join asks the controller to let partitions join their loglets.
func (s *Set) Join(ctx context.Context, joins []logletreport.Join) error {
	return s.report(ctx, logletreport.Report{Joins: joins})
}

// Hear answers ProgressCall.
func (s *Set) Hear(_ context.Context, p Progress) (Outlook, error) {
	m, now := s.state.Load().members[p.Loglet], time.Now()
	if m == nil || m.pipeline.Load() == nil || p.Broker == s.cfg.BrokerID || !m.roster.hear(p, now) {
		return Outlook{}, protocol.Errorf(protocol.NotLeaderOrFollower, "broker %d does not lead loglet %d, or broker %d is not a member", s.cfg.BrokerID, p.Loglet, p.Broker)
	}
	if s.space != nil {
		s.space.Peers.Hear(p.Broker, p.Space, s.cfg.silentAfter())
	}
	wake(m.poke)
	return m.roster.outlook(now), nil
}

// SyncedByAll reports whether every member on a live broker has synced up to an index of a loglet that this broker leads.
func (s *Set) SyncedByAll(id consensus.GroupID, index uint64) bool {
	state := s.state.Load()
	m := state.members[id]
	return m != nil && m.roster.syncedBy(index, func(broker int32) bool {
		b, ok := state.img.Broker(broker)
		return ok && !b.Fenced
	})
}
