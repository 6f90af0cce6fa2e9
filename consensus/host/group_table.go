package host

import (
	"context"
	"maps"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
)

// groupState is what the host knows of one group. It outlives the plugin's process.
type groupState struct {
	// fixed marks a group of the Spec. The process is of no use without it, unlike a group from OpenGroup.
	fixed      bool
	leadership *latest[consensus.Leadership]
	wanted     *latest[uint64]
	opened     *latest[struct{}]         // woken when the group has been opened, or is being destroyed
	kept       atomic.Bool               // it has been opened and not destroyed, so the host reopens it
	originals  atomic.Pointer[originals] // set while SubscribeSharing runs

	turn  chan struct{} // cap 1: held while the group is opened, closed or destroyed; guards the fields below
	spec  consensus.GroupSpec
	delay time.Duration // before the next repair
	since time.Time     // of the last repair
}

func newGroupState(spec consensus.GroupSpec, fixed bool) *groupState {
	g := &groupState{
		fixed: fixed, spec: spec, turn: make(chan struct{}, 1),
		leadership: newLatest(consensus.Leadership{}), wanted: newLatest(uint64(0)), opened: newLatest(struct{}{}),
	}
	g.kept.Store(fixed)
	return g
}

// take waits for the group's turn. The caller calls release unless there is an error.
func (g *groupState) take(ctx context.Context) error {
	select {
	case g.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (g *groupState) release() { <-g.turn }

type groupMap = map[consensus.GroupID]*groupState

// groupTable holds the host's groups. It is copied on write, so that LeaderFor takes no lock.
type groupTable struct{ groups *latest[*groupMap] }

func newGroupTable(fixed []consensus.GroupSpec) groupTable {
	groups := make(groupMap)
	for _, spec := range fixed {
		groups[spec.ID] = newGroupState(spec, true)
	}
	return groupTable{groups: newLatest(&groups)}
}

// all returns the groups, which the caller must not modify.
func (t groupTable) all() groupMap {
	groups, _ := t.groups.get()
	return *groups
}

// get returns a group or nil, and a channel that is closed when a group is added or removed.
func (t groupTable) get(id consensus.GroupID) (*groupState, <-chan struct{}) {
	groups, changed := t.groups.get()
	return (*groups)[id], changed
}

// take returns the group, which it adds if necessary, with its turn taken.
func (t groupTable) take(ctx context.Context, id consensus.GroupID) (g *groupState, added bool, err error) {
	for {
		t.groups.update(func(old *groupMap) *groupMap {
			g = (*old)[id]
			if added = g == nil; !added {
				return old
			}
			groups := maps.Clone(*old)
			g = newGroupState(consensus.GroupSpec{ID: id}, false)
			g.turn <- struct{}{}
			groups[id] = g
			return &groups
		})
		if added {
			return g, true, nil
		}
		if err := g.take(ctx); err != nil {
			return nil, false, err
		}
		if now, _ := t.get(id); now == g {
			return g, false, nil
		}
		g.release() // it was destroyed meanwhile
	}
}

// remove forgets a group whose turn the caller holds, and wakes everything that waits for it.
func (t groupTable) remove(g *groupState) {
	t.groups.update(func(old *groupMap) *groupMap {
		groups := maps.Clone(*old)
		delete(groups, g.spec.ID)
		return &groups
	})
	g.leadership.wake()
	g.wanted.wake()
}

// watchGroup returns one of a group's values and a channel that is closed when it may have changed. While the group is
// unknown the value is zero.
func watchGroup[T comparable](t groupTable, id consensus.GroupID, field func(*groupState) *latest[T]) (T, <-chan struct{}) {
	for {
		g, added := t.get(id)
		if g == nil {
			return *new(T), added
		}
		value, changed := field(g).get()
		if now, _ := t.get(id); now == g { // otherwise remove may have woken the waiters already
			return value, changed
		}
	}
}
