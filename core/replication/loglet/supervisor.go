package loglet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// supervisor starts and stops members and backends to match the image. The goroutine in Set.Run owns it.
type supervisor struct {
	set       *Set
	members   map[consensus.GroupID]*task
	processes map[string]*task
	// matched is the last state whose departed members have all stopped.
	matched atomic.Pointer[setState]
	// drained holds the groups whose members, when they stopped, had left no record in the backend's log alone.
	drained sync.Map
	// unlabeled holds the groups whose members, when they stopped, were marked by markUnlabeled.
	unlabeled sync.Map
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
	last := s.matched.Load()
	if last == nil {
		if err := s.preserve(ctx, state); err != nil {
			return err
		}
	}
	for id, t := range s.members {
		if state.members[id] == nil {
			s.set.stopping.Begin()
			t.stop()
			s.set.stopping.End()
			delete(s.members, id)
			s.noteDeparture(last.members[id], state.img)
		}
	}
	s.matched.Store(state)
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
		if !needed[name] && s.owesStore(ctx, name) {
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
		if err := s.clearAway(name, state.img); err != nil { // it only takes up space
			s.set.log.Warn("cannot remove the data of a backend that no longer carries topics", "backend", name, "error", err)
		}
	}
	if len(needed) == 0 {
		s.drained.Clear()
	}
	return nil
}

// noteDeparture keeps what a stopped member knows of its log. img is the first image without its loglet.
func (s *supervisor) noteDeparture(m *member, img *metadata.Image) {
	if m.unlabeled.Load() {
		s.unlabeled.Store(m.id, true)
		return
	}
	if m.spell != nil && m.spell.complete.Load() {
		s.drained.Store(m.id, true)
	}
	s.noteEnd(m, img)
}

// keepRunning starts a backend unless it runs, and has it look for spent groups.
func (s *supervisor) keepRunning(ctx context.Context, p *process) {
	if s.processes[p.name] == nil {
		s.adopt(p)
		s.processes[p.name] = start(ctx, p.run)
	}
	wake(p.removed)
}

// adopt gives a process what it needs to destroy groups.
func (s *supervisor) adopt(p *process) {
	p.spent, p.tidied = s.spent, func() { wake(s.set.kick) }
	p.matched = func() *metadata.Image { return s.matched.Load().img }
}

func (s *supervisor) stored() []string {
	stored, err := s.set.node.Stored()
	if err != nil {
		s.set.log.Warn("cannot list the backends that carry topics", "error", err)
	}
	return stored
}

// preserve saves, before any backend starts, the records that running it would destroy. If the metadata has gone back,
// it will give a stored group's id to another loglet. If a partition has left a loglet uncleanly, the next checkpoint
// trims records that a crash may have taken from that partition's own log. For a log in a store, see strays.
func (s *supervisor) preserve(ctx context.Context, state *setState) error {
	for _, name := range s.stored() {
		groups, err := s.set.node.Groups(name)
		if err != nil {
			return fmt.Errorf("list the loglets of %s: %w", name, err)
		}
		if slices.ContainsFunc(groups, func(g StoredGroup) bool { return g.ID >= state.unborn }) {
			s.set.log.Warn("setting aside a backend's logs for topics, which are newer than the metadata", "backend", name)
			if err := s.set.node.SetAside(name); err != nil {
				return fmt.Errorf("set aside the loglets of %s: %w", name, err)
			}
		} else if s.needsCopy(ctx, name, groups, state.img) {
			s.set.log.Warn("setting aside a copy of a backend's logs for topics, because partitions have left them uncleanly", "backend", name)
			p := s.set.process(name)
			p.uncopied.Store(true)
			if err := p.copyAside(); err != nil { // the node's other partitions do not need this backend
				s.set.log.Warn("cannot copy a backend's logs for topics; it does not start until it can", "backend", name, "error", err)
			}
		}
	}
	return nil
}

// needsCopy reports whether a stopped backend would trim or destroy records of partitions that have left uncleanly.
func (s *supervisor) needsCopy(ctx context.Context, name string, groups []StoredGroup, img *metadata.Image) bool {
	if !hasUncleanPartition(img) {
		return false
	}
	forsaken := slices.ContainsFunc(groups, func(g StoredGroup) bool { return g.forsaken(img) })
	doubtful := slices.DeleteFunc(slices.Clone(groups), func(g StoredGroup) bool { return !g.mayHoldUnlabeled(img) })
	if !forsaken && len(doubtful) == 0 || s.set.node.OnStore(ctx, name) {
		return false
	}
	return forsaken || slices.ContainsFunc(doubtful, func(g StoredGroup) bool { return g.holdsUnlabeled(s.set.node.Salvager(name), img) })
}

// spent reports whether a group's member has stopped, and its log is known to be of no further use.
func (s *supervisor) spent(g StoredGroup) bool {
	img := s.matched.Load().img
	_, drained := s.drained.Load(g.ID)
	_, unlabeled := s.unlabeled.Load(g.ID)
	return g.removed(img) && !unlabeled && (drained || g.released(img))
}

// clearAway takes the directory of a stopped backend out of use, once all its loglets have been removed.
func (s *supervisor) clearAway(name string, img *metadata.Image) error {
	groups, err := s.set.node.Groups(name)
	uncopied := &s.set.process(name).uncopied
	switch {
	case err != nil || slices.ContainsFunc(groups, func(g StoredGroup) bool { return !g.removed(img) }):
		return err
	case uncopied.Load() || slices.ContainsFunc(groups, func(g StoredGroup) bool { return !s.spent(g) }):
		s.set.log.Warn("setting aside a backend's logs for topics, because partitions have left them uncleanly", "backend", name)
		if err = s.set.node.SetAside(name); err == nil {
			uncopied.Store(false)
		}
		return err
	}
	return s.set.node.Discard(name)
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
