package loglet

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
)

// supervisor starts and stops members and backends to match the image. The goroutine in Set.Run owns it.
type supervisor struct {
	set       *Set
	members   map[consensus.GroupID]*task
	processes map[string]*task
	matched   *setState // the last state whose departed members have all stopped
}

// A task is a goroutine that can be stopped.
type task struct {
	cancel context.CancelFunc
	done   sync.WaitGroup
}

func start(ctx context.Context, run func(context.Context)) *task {
	t := &task{}
	ctx, t.cancel = context.WithCancel(ctx)
	t.done.Go(func() { run(ctx) })
	return t
}

func (t *task) stop() {
	t.cancel()
	t.done.Wait()
}

func newSupervisor(set *Set) *supervisor {
	return &supervisor{set: set, members: map[consensus.GroupID]*task{}, processes: map[string]*task{}}
}

func (s *supervisor) match(ctx context.Context, state *setState) error {
	cleanup := &s.set.cleanup
	if s.matched == nil {
		for _, name := range s.stored() {
			if err := cleanup.preserve(ctx, name, state.img, state.unborn); err != nil {
				return err
			}
		}
	}
	// A member stops before its log is judged. Otherwise its group could be destroyed, and then opened again.
	for id, t := range s.members {
		if state.members[id] == nil {
			s.set.stopping.Begin()
			t.stop()
			s.set.stopping.End()
			delete(s.members, id)
			s.matched.members[id].noteEnd()
		}
	}
	s.matched = state
	cleanup.matched.Store(state.img)
	needed := map[string]bool{}
	for _, id := range slices.Sorted(maps.Keys(state.members)) {
		m := state.members[id]
		if m.former {
			if s.members[id] == nil {
				s.members[id] = start(ctx, m.runFormer)
			}
			continue
		}
		needed[m.feed.process.name] = true
		s.keepRunning(ctx, m.feed.process)
		if s.members[id] == nil {
			s.members[id] = start(ctx, m.run)
		}
	}
	for _, name := range s.stored() {
		if !needed[name] && cleanup.owesStore(ctx, name) {
			needed[name] = true
			s.keepRunning(ctx, s.set.process(name))
		}
	}
	for name, t := range s.processes {
		if !needed[name] {
			t.stop()
			delete(s.processes, name)
		}
	}
	for _, name := range s.stored() {
		if needed[name] {
			continue
		}
		if err := cleanup.clearAway(name); err != nil { // it only takes up space
			s.set.log.Warn("cannot remove the data of a backend that no longer carries topics", "backend", name, "error", err)
		}
	}
	return nil
}

// keepRunning starts a backend unless it runs, and has it look for groups to remove.
func (s *supervisor) keepRunning(ctx context.Context, p *process) {
	if s.processes[p.name] == nil {
		s.processes[p.name] = start(ctx, p.run)
	}
	wake(p.removed)
}

func (s *supervisor) stored() []string {
	stored, err := s.set.node.Stored()
	if err != nil {
		s.set.log.Warn("cannot list the backends that carry topics", "error", err)
	}
	return stored
}

// stop waits for everything; the context of match has ended.
func (s *supervisor) stop() {
	for _, t := range s.members {
		t.stop()
	}
	for _, t := range s.processes {
		t.stop()
	}
}
