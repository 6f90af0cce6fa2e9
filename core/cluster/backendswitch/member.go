package backendswitch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

// member starts and stops this node's backends as the image demands, and is the only writer of the State.
//
// The image may be arbitrarily old, because a restarted node replays its log. Every action here is therefore
// justified by something that was committed at some time, and never by the absence of a record.
type member struct {
	l     *Log
	state State
	joins chan join

	current *process
	// other is the next or the previous generation. There is never one of each.
	other atomic.Pointer[process]
	trial atomic.Pointer[trial] // of the next generation
}

// join is a call of Log.Join.
type join struct {
	Generation
	result chan error // capacity 1
}

func newMember(l *Log) *member { return &member{l: l, state: l.cfg.State, joins: make(chan join)} }

// Run runs this node's backends until ctx ends, and then stops them and returns nil. It fails if the backend
// that keeps the metadata log fails permanently; the failure of any other only ends a switch.
func (l *Log) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	var relays sync.WaitGroup
	relays.Go(func() { l.relay(ctx, &l.leadership, leadershipChanged) })
	relays.Go(func() { l.relay(ctx, &l.snapshotWanted, snapshotWantedChanged) })
	g.Go(func() error { return l.locateCurrent(ctx) })
	g.Go(func() error {
		defer cancel()
		return l.member.run(ctx)
	})
	err := g.Wait()
	relays.Wait()
	return err
}

// locateCurrent finds the origin of a log that this node has reopened or joined.
func (l *Log) locateCurrent(ctx context.Context) error {
	for ctx.Err() == nil {
		k, replaced := l.current.Get()
		if k != nil && k.origin.Load() == nil {
			// A switch may retire this log, and stop its backend, before the origin has been read.
			if _, err := k.locate(ctx, nil); err != nil && ctx.Err() == nil && !closed(replaced) {
				return fmt.Errorf("read the start of the metadata log of %s: %w", k.Backend, err)
			}
			l.leadership.Wake()
			l.snapshotWanted.Wake()
		}
		select {
		case <-replaced:
		case <-ctx.Done():
		}
	}
	return nil
}

// Join gives an observer a replica of g, the cluster's current generation, and returns once its backend runs.
// Run must be running. After an error the node is still an observer, although the State may have been saved.
func (l *Log) Join(ctx context.Context, g Generation) error {
	j := join{g, make(chan error, 1)}
	select {
	case l.member.joins <- j:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-j.result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m *member) run(ctx context.Context) error {
	backends, cancel := context.WithCancel(ctx)
	defer func() {
		cancel() // all at once
		m.trial.Load().stop()
		m.other.Load().stop()
		m.current.stop()
	}()
	_, wished := m.l.cfg.Node.Wish() // kept until it fires, so that no other event hides a change
	m.resume(backends)
	for ctx.Err() == nil {
		img, newer := m.l.image.Get()
		if err := m.follow(backends, img.Switch); err != nil && ctx.Err() == nil {
			return err
		}
		select {
		case <-newer:
		case <-wished:
			_, wished = m.l.cfg.Node.Wish()
			m.l.reported.Wake()
		case <-m.trial.Load().ended():
		case j := <-m.joins:
			j.result <- m.join(backends, j.Generation)
		case <-m.current.ended():
			return m.current.err
		case <-ctx.Done():
		}
	}
	return nil
}

// resume starts the backends that ran before a restart.
func (m *member) resume(ctx context.Context) {
	if m.l.cfg.Current == nil {
		return
	}
	m.current = start(ctx, m.state.Current, func(context.Context) (Backend, error) { return m.l.cfg.Current, nil })
	switch {
	case m.state.Next != nil:
		m.try(ctx, *m.state.Next, launching{})
	case m.state.Previous != nil:
		previous := *m.state.Previous
		m.other.Store(start(ctx, previous, func(running context.Context) (Backend, error) {
			backend, err := m.l.cfg.Node.Launch(running, previous, consensus.OpenRecover)
			if err != nil && running.Err() == nil {
				m.l.log.Warn("the previous consensus backend does not start; continuing without it", "backend", previous.Backend, "error", err)
			}
			return backend, err
		}))
	}
}

func (m *member) launch(ctx context.Context, g Generation, mode consensus.OpenMode) *process {
	return start(ctx, g, func(ctx context.Context) (Backend, error) { return m.l.cfg.Node.Launch(ctx, g, mode) })
}

func (m *member) join(ctx context.Context, g Generation) error {
	if m.current != nil {
		return errors.New("this node already has a replica of the metadata log")
	}
	if err := m.save(State{Current: g, Highest: g.Number}); err != nil {
		return err
	}
	p := m.launch(ctx, g, consensus.OpenJoin)
	select {
	case <-p.launched:
	case <-p.done:
	}
	if !closed(p.launched) {
		return p.err
	}
	m.current = p
	m.l.current.Set(p.link.Load())
	m.l.reported.Wake()
	return nil
}

// follow takes the actions that s and the trial call for.
func (m *member) follow(ctx context.Context, s metadata.Switch) error {
	if m.current == nil {
		return nil
	}
	if t := m.trial.Load(); t != nil {
		switch {
		case t.begun():
			if err := m.promote(); err != nil {
				return err
			}
		case givenUp(s, t.next.Number):
			m.discard(ctx, s)
		case errors.Is(t.failure(), errResigned):
			m.l.log.Warn("restarting the next consensus backend, so that another node leads it", "backend", t.next.Backend, "pause", m.l.cfg.RetryPause)
			t.stop()
			t.next.stop()
			m.try(ctx, t.next.Generation, launching{pause: m.l.cfg.RetryPause})
		case t.failure() != nil && s.Step == metadata.HandedOver && s.Highest == t.next.Number:
			return fmt.Errorf("the metadata log has been handed over to %s, which failed on this node: %w", t.next.Backend, t.failure())
		}
	}
	if m.state.Previous != nil && retired(s, m.state.Current.Number) {
		m.retire(ctx)
	}
	underWay := s.Step == metadata.Prepared || s.Frozen()
	if underWay && s.Highest > max(m.state.Highest, m.state.Current.Number) && m.state.Next == nil && m.state.Previous == nil && includes(s.Members, m.l.cfg.ReplicaID) {
		m.prepare(ctx, s)
	}
	return nil
}

// givenUp reports whether s proves that a generation will never begin.
func givenUp(s metadata.Switch, generation uint64) bool {
	return s.Generation < generation && (s.Highest > generation || s.Highest == generation && s.Step == metadata.NoSwitch)
}

// retired reports whether s proves that every member knows that a generation has begun.
func retired(s metadata.Switch, generation uint64) bool {
	return s.Generation == generation && s.Step != metadata.Begun
}

func includes(members []consensus.Member, replica uint64) bool {
	return slices.ContainsFunc(members, func(m consensus.Member) bool { return m.ReplicaID == replica })
}

// prepare records the next generation and starts its trial.
func (m *member) prepare(ctx context.Context, s metadata.Switch) {
	next := Generation{Number: s.Highest, Backend: s.To}
	for _, member := range s.Members {
		if member.Role == consensus.Voter {
			next.Members = append(next.Members, member)
		}
	}
	m.l.log.Info("starting the next consensus backend", "backend", next.Backend, "generation", next.Number)
	m.try(ctx, next, launching{first: true, unsaved: m.save(State{Current: m.state.Current, Next: &next, Highest: next.Number})})
}

// launching says how the next generation is launched.
type launching struct {
	first   bool          // it has never run on this node, so the log cannot have been handed over to it
	pause   time.Duration // before the launch
	unsaved error         // why it could not be recorded; it is then not launched
}

// try launches the next generation, and starts its trial.
func (m *member) try(ctx context.Context, next Generation, how launching) {
	mode := consensus.OpenJoin // the contract lets only voters bootstrap
	if includes(next.Members, m.l.cfg.ReplicaID) {
		mode = consensus.OpenBootstrap
	}
	p := start(ctx, next, func(ctx context.Context) (Backend, error) {
		if how.unsaved != nil {
			return nil, how.unsaved
		}
		if how.pause > 0 {
			return m.relaunch(ctx, next, mode, how.pause)
		}
		backend, err := m.l.cfg.Node.Launch(ctx, next, mode)
		if !how.first && errors.Is(err, consensus.ErrStoreUnreachable) {
			return m.relaunch(ctx, next, mode, m.l.cfg.RetryPause)
		}
		return backend, err
	})
	m.other.Store(p)
	m.trial.Store(startTrial(ctx, m.l, p, how.first))
	// The trial may have made progress before Report and the Seat could find it.
	m.l.reported.Wake()
	m.l.leadership.Wake()
}

// relaunch starts a backend that has run before. The log may have been handed over to it, and a failure would then stop
// the node, so only a failed disk or the end of the switch ends the attempts.
func (m *member) relaunch(ctx context.Context, g Generation, mode consensus.OpenMode, pause time.Duration) (Backend, error) {
	for sleep.For(ctx, pause) {
		backend, err := m.l.cfg.Node.Launch(ctx, g, mode)
		if err == nil || ctx.Err() != nil || errors.Is(err, consensus.ErrStorageFailed) {
			return backend, err
		}
		m.l.log.Warn("the next consensus backend does not restart; retrying", "backend", g.Backend, "error", err)
	}
	return nil, ctx.Err()
}

// promote makes the next generation the current one. That is saved first, because the report of it allows the
// previous generation to be retired.
func (m *member) promote() error {
	previous, next := m.current, m.other.Load()
	if err := m.save(State{Current: next.Generation, Previous: &previous.Generation, Highest: next.Number}); err != nil {
		return err
	}
	m.current = next
	m.l.current.Set(next.link.Load())
	m.other.Store(previous)
	m.trial.Swap(nil).stop()
	m.l.reported.Wake()
	m.l.log.Info("consensus backend switched", "from", previous.Backend, "to", next.Backend, "generation", next.Number)
	return nil
}

func (m *member) discard(ctx context.Context, s metadata.Switch) {
	m.trial.Swap(nil).stop()
	m.l.log.Warn("discarding the next consensus backend", "backend", m.state.Next.Backend, "generation", m.state.Next.Number, "reason", s.GivenUp)
	m.dropOther(ctx)
}

func (m *member) retire(ctx context.Context) {
	previous := m.state.Previous
	m.dropOther(ctx)
	m.l.log.Info("previous consensus backend stopped", "backend", previous.Backend, "generation", previous.Number)
}

// dropOther leaves only the current generation. If that cannot be saved, the next start repeats it.
func (m *member) dropOther(ctx context.Context) {
	m.removeFromStore(ctx, m.other.Load())
	m.other.Load().stopBecause(consensus.ErrLogUnused)
	m.other.Store(nil)
	if err := m.save(State{Current: m.state.Current, Highest: m.state.Highest}); err != nil {
		m.l.log.Warn("cannot put away an unused metadata log", "error", err)
	}
}

// save adopts s even after an error, because the disk may have it.
func (m *member) save(s State) error {
	m.state = s
	m.l.state.Store(&s)
	if err := m.l.cfg.Node.Save(s); err != nil {
		return fmt.Errorf("record the generations of the metadata log: %w", err)
	}
	return nil
}
