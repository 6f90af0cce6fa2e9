package cluster

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

// switcher is the operator who edits consensus/backend in the config files.
type switcher struct {
	*client
	expected *backend // on which the cluster must end
}

// everywhere is more than the number of machines.
const everywhere = guestHost + 1

// wish changes the files of up to n machines in a random order, and reloads each.
func (s *switcher) wish(ctx context.Context, b *backend, n int) {
	all := s.all()
	for _, i := range s.rand.Perm(len(all))[:min(n, len(all))] {
		m := all[i]
		if m.process.Load() == nil {
			return // the run has failed before the machine started
		}
		s.trace.add(s.name, anyPartition, "%v wishes %s", m, b.name)
		m.stored.edit(b)
		if s.plan.switching && s.rand.IntN(20) == 0 {
			s.strike(stopBroker, m, 0)
		} else {
			m.process.Load().reload()
		}
		sleep.For(ctx, between(s.rand, 0, 30*time.Millisecond))
	}
}

// choose wishes a good backend on all machines, which obliges the cluster to end on it.
func (s *switcher) choose(ctx context.Context, b *backend) {
	s.expected = b
	s.wish(ctx, b, everywhere)
}

// waver keeps changing the wishes while the plan's faults strike, and then settles on a good backend.
func (s *switcher) waver(ctx context.Context) {
	undecided, decide := context.WithCancel(ctx)
	var wavering sync.WaitGroup
	wavering.Go(func() {
		for undecided.Err() == nil {
			s.wish(undecided, oneOf(s.rand, s.plan.backends...), oneOf(s.rand, 1, everywhere, everywhere, everywhere))
			sleep.For(undecided, between(s.rand, 0, oneOf(s.rand, 500*time.Millisecond, 2*time.Second)))
		}
	})
	s.injectFaults(ctx)
	decide()
	wavering.Wait()
	s.choose(ctx, oneOf(s.rand, s.plan.good()...))
	s.outlastFaults(ctx)
	s.insist(ctx, s.settled)
}

// restartAll shows whether the disks alone are enough to continue.
func (s *switcher) restartAll(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	s.strike(cutAllPower, oneOf(s.rand, s.machines...), 10*time.Millisecond)
	s.outlastFaults(ctx)
}

// settled fails until the expected backend is the only one, and every broker has the newest image.
func (s *switcher) settled(context.Context) error {
	newest := s.auditor.newest()
	for _, m := range s.all() {
		if err := s.settledOn(m, newest); err != nil {
			return &violation{oneBackendRemains, anyPartition, fmt.Sprintf("%v %v", m, err)}
		}
	}
	return nil
}

func (s *switcher) settledOn(m *machine, newest *metadata.Image) error {
	state, joinState := m.stored.load()
	running, w := s.quorum.of(m), m.process.Load().metadata.Load()
	switch {
	case w == nil || !m.recovered.Load():
		return errors.New("does not serve clients")
	case newest.Switch.Step != metadata.NoSwitch || !reflect.DeepEqual(w.chain.Switch(), backendswitch.Status{}):
		return fmt.Errorf("is still switching: %+v", w.chain.Switch())
	case joinState == observing && s.plan.guest == staysObserver && len(running) == 0:
		return nil // the editor checks its image
	case joinState != joined:
		return fmt.Errorf("has not found its place in the metadata log, and runs the plugins %v", running)
	case state.Current.Backend != s.expected.name || state.Current.Number != newest.Switch.Generation:
		return fmt.Errorf("is on %s@%d instead of %s@%d", state.Current.Backend, state.Current.Number, s.expected.name, newest.Switch.Generation)
	case (state.Next != nil || state.Previous != nil) && !m.process.Load().unsaved.Load(): // otherwise the next start saves it
		return fmt.Errorf("still records a next or previous generation: %v, %v", state.Next, state.Previous)
	case len(running) != 1 || running[0].generation != state.Current.Number:
		return fmt.Errorf("runs the plugins %v", running)
	case w.position.Load() != newest.Index && !w.late:
		return fmt.Errorf("is at position %d of %d", w.position.Load(), newest.Index)
	}
	return nil
}

// explained fails until every broker can tell why the cluster does not switch to the bad backend.
func (s *switcher) explained(context.Context) error {
	for _, m := range s.all() {
		var status backendswitch.Status
		if w := m.process.Load().metadata.Load(); w != nil {
			status = w.chain.Switch()
		}
		refused := s.plan.bad().defect.kind == isMissing && status.Blocked != "" && len(status.Wishes) == brokers
		if status.GivenUp == "" && !refused {
			return &violation{badBackendFails, anyPartition, fmt.Sprintf("%v gives no reason: %+v", m, status)}
		}
	}
	return nil
}
