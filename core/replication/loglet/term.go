package loglet

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
)

// term is what a member keeps while it leads.
type term struct {
	pipeline *Pipeline
	stop     func() // ends the pipeline's goroutine, and waits for it
	began    time.Time
	// excused is when the term began, or a member's reports were last blocked. Lag counts only from then.
	excused time.Time
	// stays is until when it does not hand back to a preferred leader that has just lost the loglet. That broker may be
	// ill, which takes a few seconds to show.
	stays   time.Time
	checked bool // the pipeline carries checksums

	proposed     position             // where the log was when the last checkpoint was proposed
	checkpointAt time.Time            // when that was, or since when the log has been idle
	requested    uint64               // the index of the backend's last request for a snapshot
	sealing      map[uint32]time.Time // leaving slots, and when their seals were proposed or found
}

func (m *member) beginTerm(ctx context.Context) {
	now := time.Now()
	t := &term{pipeline: newPipeline(m.backend, m.id, m.machine.gate, &m.cfg), began: now, excused: now, checkpointAt: now, sealing: map[uint32]time.Time{}}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		t.pipeline.watch(ctx)
	}()
	t.stop = func() {
		cancel()
		<-done
	}
	if m.loglet.Leader == m.loglet.Members[0].BrokerID {
		t.stays = now.Add(2 * m.cfg.silentAfter())
	}
	m.term = t
	m.beginChecksums()
	m.pipeline.Store(t.pipeline)
	m.roster.begin(m.loglet.InSync, m.machine.index, now)
	m.log.Info("leading a loglet", "term", m.machine.gate.Term, "index", m.machine.index, "partitions", len(m.machine.slots))
}

func (m *member) endTerm() {
	if m.term != nil {
		m.pipeline.Store(nil)
		m.term.pipeline.close()
		m.term.stop()
		m.term = nil
	}
}

// lead proposes what is due. With review, it also looks at everything that need not be done after each entry.
func (m *member) lead(lead consensus.Leadership, review bool, now time.Time) {
	if t := m.term; t != nil {
		m.beginChecksums()
		t.pipeline.applied(m.machine.gate.Sequence)
		if review {
			t.pipeline.setPace(m.pace())
		}
		sealed := review && t.seal(m.machine, now)
		requested := review && m.takeSnapshotRequest()
		t.checkpoint(m.machine, &m.cfg, sealed || requested, now)
		if review && m.cfg.ProveAfter > 0 && now.Sub(t.began) >= m.cfg.ProveAfter {
			t.pipeline.prove()
		}
	}
	if review {
		m.review(lead, now)
	}
}

// takeSnapshotRequest reports whether a backend on a store has newly asked for a snapshot that no checkpoint provides. It does
// so to replace values that its store has lost, and an idle loglet would never make that checkpoint by itself.
func (m *member) takeSnapshotRequest() bool {
	if !m.machine.onStore {
		return false
	}
	wanted, _ := m.backend.SnapshotWanted(m.id)
	if wanted <= max(m.term.requested, m.machine.checked.index) {
		return false
	}
	m.term.requested = wanted
	return true
}

// pace returns that of the farthest member that a commit needs.
func (m *member) pace() interbroker.Pace {
	paces := []interbroker.Pace{{}} // its own
	for _, id := range m.loglet.InSync {
		if id != m.cfg.BrokerID {
			paces = append(paces, m.peers.Pace(id))
		}
	}
	slices.SortFunc(paces, func(a, b interbroker.Pace) int {
		return cmp.Or(cmp.Compare(a.Depth, b.Depth), cmp.Compare(a.Gap, b.Gap))
	})
	return paces[min(len(m.loglet.Members)/2, len(paces)-1)]
}

// seal proposes the seals of leaving partitions, which take no more appends. It reports whether any are new to this term.
func (t *term) seal(m *machine, now time.Time) (fresh bool) {
	for number := range t.sealing {
		if m.leaving[number] == nil {
			delete(t.sealing, number)
		}
	}
	if len(t.sealing) == len(m.leaving) {
		return false
	}
	var seals []op
	for _, s := range byNumber(m.leaving) {
		if _, ok := t.sealing[s.Slot.Number]; !ok {
			t.sealing[s.Slot.Number], seals = now, append(seals, op{kind: opSeal, slot: s.Slot.Number})
		}
	}
	t.pipeline.propose(seals...)
	return true
}

// checkpoint proposes a checkpoint if one is due. Seals and deletions need one at once, because requests wait for it.
func (t *term) checkpoint(m *machine, cfg *Config, urgent bool, now time.Time) {
	unchecked := m.bytes - m.checked.bytes
	switch {
	case urgent:
	case unchecked == 0 || t.proposed.index > 0 && m.checked.index <= t.proposed.index: // idle, or the last one is on its way
		t.checkpointAt = now
		return
	case !m.deleting && unchecked < cfg.CheckpointBytes && now.Sub(t.checkpointAt) < cfg.CheckpointInterval:
		return
	}
	t.proposed, t.checkpointAt = m.position, now
	t.pipeline.propose(op{kind: opCheckpoint})
}
