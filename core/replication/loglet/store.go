package loglet

import (
	"context"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// A backend on an external store has one log for all members of a loglet, and deleting the backend's directory does not
// remove it. This file decides when that log goes (rule E4 of the contract).

func onStore(backend Backend) bool { return backend != nil && backend.Describe().OnStore() }

// noteEnd marks the log of a stopped member as ended, if the member can tell that the log holds the last copy of no
// record. That takes labels for all of the loglet's partitions, so a member that was down at the removal cannot tell. The
// evacuator then reads the log to find out.
func (s *supervisor) noteEnd(m *member, img *metadata.Image) {
	if !onStore(m.backend) {
		return
	}
	_, last := m.inbox.newest()
	p := m.feed.process
	groups, err := s.set.node.Groups(p.name)
	if err != nil {
		m.log.Warn("cannot read a loglet's labels; its log stays in the store for now", "error", err)
		return
	}
	if slices.ContainsFunc(groups, func(g StoredGroup) bool {
		return g.ID == m.id && len(g.Labels) == int(last.Slots) && g.removed(img) && g.released(img)
	}) {
		p.ended.Store(m.id, true)
	}
}

// owesStore reports whether a backend without members has to run, because only it can release its groups in the store.
func (s *supervisor) owesStore(ctx context.Context, name string) bool {
	groups, err := s.set.node.Groups(name) // clearAway reports an error
	due := func(g StoredGroup) bool { return s.spent(g) || s.set.evacuator.wants(g, s.matched.Load().img) }
	return err == nil && slices.ContainsFunc(groups, due) && s.set.node.OnStore(ctx, name)
}

// destroy destroys a spent group on this node, and in the store if its log has ended.
func (p *process) destroy(ctx context.Context, backend Backend, id consensus.GroupID) error {
	end := backend.DestroyGroup
	if _, ended := p.ended.Load(id); ended {
		end = backend.RetireGroup
	}
	err := end(ctx, id)
	if err == nil && onStore(backend) {
		p.ended.Delete(id)
		p.tidied()
	}
	return err
}
