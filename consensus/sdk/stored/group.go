package stored

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

const defaultRetainEntries = 1000

// group is one replica of a log. It implements consensus.Group and consensus.Retirer.
type group struct {
	self   uint64
	joined bool   // it was opened with OpenJoin, so it only reads, and its log may be missing
	retain uint64 // entries that stay behind a snapshot
	log    *storedLog
	view   *view
	gap    atomic.Pointer[gap] // set while the host waits for an entry that cannot be read
	inbox  inbox

	// Only the goroutine of run changes these.
	leadership watched.Value[consensus.Leadership]
	problem    sharedError // of the last look
	setback    setback
	loss       loss
	opened     time.Time
	lastStep   atomic.Int64 // the time of its last step, in nanoseconds since opened

	life    context.Context // ends with close
	cancel  context.CancelFunc
	closed  func(*group)
	stopped chan struct{}  // closed when run has returned
	mu      sync.Mutex     // orders the end of life and new writers
	writers sync.WaitGroup // whatever may still create keys
}

func openGroup(ctx context.Context, c *client, cfg consensus.StartConfig, spec consensus.GroupSpec, closed func(*group)) (*group, error) {
	g := &group{
		self: cfg.ReplicaID, joined: spec.Mode == consensus.OpenJoin, retain: cmp.Or(spec.Tuning.RetainEntries, defaultRetainEntries),
		log: &storedLog{client: c, prefix: prefixOf(cfg.ClusterID, spec.ID)}, view: newView(spec.Tuning),
		inbox: inbox{filled: make(chan struct{}, 1)}, loss: loss{path: lossPath(cfg.DataDir, spec.ID)},
		opened: time.Now(), closed: closed, stopped: make(chan struct{}),
	}
	if spec.Mode == consensus.OpenBootstrap && len(spec.Members) == 0 {
		return nil, fmt.Errorf("%w: a new group needs members", consensus.ErrInvalidArgument)
	}
	if !g.joined {
		if err := g.loss.load(); err != nil {
			return nil, fmt.Errorf("%w: %w", consensus.ErrStorageFailed, err)
		}
	}
	err := g.load(ctx, spec)
	unusable := errors.Is(err, errNoLog) || errors.Is(err, errDamaged) || errors.Is(err, errFormat)
	switch {
	case err == nil, g.joined && unusable: // a host also joins a group to destroy it (rule G2)
	case errors.Is(err, errFormat):
		return nil, fmt.Errorf("%w: %w", consensus.ErrDataIncompatible, err)
	default:
		return nil, forHost(err)
	}
	g.follow(true)
	g.life, g.cancel = context.WithCancel(context.Background())
	go g.run()
	return g, nil
}

// load reads the log. It creates a missing one only for OpenBootstrap.
func (g *group) load(ctx context.Context, spec consensus.GroupSpec) error {
	_, err := g.refresh(ctx)
	if errors.Is(err, errNoLog) && spec.Mode == consensus.OpenBootstrap && g.loss.entry.Load() == nil {
		err = g.create(ctx, spec.Members)
	}
	if err != nil {
		return err
	}
	p, err := g.log.readPointer(ctx)
	g.view.noteSnapshot(p.index)
	return err
}

func (g *group) create(ctx context.Context, members []consensus.Member) error {
	first := &head{leader: members[0].ReplicaID, first: 1, members: members}
	err := g.log.replaceHead(ctx, g.log.timing.head, &head{}, first)
	if err != nil && !errors.Is(err, ErrConflict) { // after a conflict, another member has created the log
		return err
	}
	_, err = g.refresh(ctx)
	return err
}

// refresh reads the head from the store, and publishes it unless the store has gone back.
func (g *group) refresh(ctx context.Context) (*head, error) {
	before := g.view.seen() // taken first, because the read need not return anything newer
	h, err := g.log.readHead(ctx)
	if err != nil {
		return nil, err
	}
	if err := g.loss.check(g.log.name(), h, before.end()); err != nil {
		return nil, err
	}
	g.view.observe(h, before)
	return h, nil
}

// hasNoLogYet reports whether refresh has failed because the replica has joined a log that does not exist. That log counts as empty.
func (g *group) hasNoLogYet(refreshed error) bool {
	return g.joined && g.view.seen().version == "" && errors.Is(refreshed, errNoLog)
}

func (g *group) isVoter(h *head) bool {
	return slices.ContainsFunc(h.members, func(m consensus.Member) bool {
		return m.ReplicaID == g.self && m.Role != consensus.LearnerMember
	})
}

func (g *group) Leadership() (consensus.Leadership, <-chan struct{}) { return g.leadership.Get() }

func (g *group) Propose(term uint64, data []byte, done func(consensus.Result)) {
	if err := g.inbox.put(term, proposal{data, done}); err != nil {
		done(consensus.Result{Outcome: consensus.Rejected, Err: err})
	}
}

func (g *group) Members() consensus.Membership {
	return consensus.Membership{Members: slices.Clone(g.view.seen().members)}
}

func (g *group) Status() consensus.Status {
	lead, _ := g.leadership.Get()
	h := g.view.seen()
	return consensus.Status{Leadership: lead, FirstIndex: h.first, LastIndex: h.last, CommitIndex: h.last, SnapshotIndex: g.view.snapshotIndex()}
}

// storeProblem returns what keeps this replica from using the store, or nil.
func (g *group) storeProblem() error {
	if err := g.problem.get(); err != nil {
		return err
	}
	if err := g.setback.why.get(); err != nil {
		return err
	}
	return g.view.damageProblem()
}

// step notes that the goroutine of run is not stuck.
func (g *group) step() {
	g.lastStep.Store(int64(time.Since(g.opened)))
	g.log.cache.expire(2 * g.log.timing.lease)
}

// LoopAge leaves out the time that a step may wait for the store (rule E3). What remains is a driver that ignores its
// context, which a restart cures.
func (g *group) LoopAge() (loop, sync time.Duration) {
	age := time.Since(g.opened) - time.Duration(g.lastStep.Load())
	return max(0, age-g.log.timing.call-2*g.log.timing.head), 0
}

// addWriter reports false if the group is closed. Otherwise the caller must call writers.Done.
func (g *group) addWriter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.life.Err() != nil {
		return false
	}
	g.writers.Add(1)
	return true
}

func (g *group) Close() error {
	g.close()
	return nil
}

// close returns when every proposal has its outcome. It does not wait for lingering writes.
func (g *group) close() {
	g.mu.Lock()
	g.cancel()
	g.mu.Unlock()
	<-g.stopped
	g.closed(g)
}
