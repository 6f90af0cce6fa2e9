package conformance

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
)

// topicSnapshotBytes is the size of a broker's snapshot of a group with thousands of partitions.
const topicSnapshotBytes = 200_000

// topicState is a member's position in a topicGroup. Its JSON is its snapshot.
type topicState struct {
	Group  consensus.GroupID
	Index  uint64
	Gate   consensus.Gate
	Serial uint64 // the last entry that the gate admitted
}

// topicMember follows a topicGroup on one replica, for as long as that process lives.
type topicMember struct {
	group  *topicGroup
	node   *node
	client Replica
	ending *atomic.Bool // the kit is stopping the process
	stop   func()

	mu    sync.Mutex
	state topicState
}

// followTopic starts following g on n.
func followTopic(g *topicGroup, n *node) *topicMember {
	ctx, cancel := context.WithCancel(g.t.ctx)
	m := &topicMember{group: g, node: n, client: n.client(), ending: n.ending, stop: cancel, state: topicState{Group: g.id}}
	g.running.Go(func() {
		defer cancel()
		if err := m.follow(ctx); ctx.Err() == nil && m.live() {
			g.t.checks.breaks(g.rule, "group %d on replica %d, after index %d: %v", g.id, n.id, m.applied().Index, err)
			g.broken.Store(true)
		}
	})
	return m
}

func (m *topicMember) live() bool { return !m.ending.Load() }

func (m *topicMember) applied() topicState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state
}

func (m *topicMember) advance(s topicState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state = s
}

// follow applies the newest snapshot and the log after it, until that fails.
func (m *topicMember) follow(ctx context.Context) error {
	switch s, err := m.snapshot(ctx); {
	case err == nil:
		m.advance(s)
	case !errors.Is(err, consensus.ErrNoSnapshot):
		return err
	}
	for repeated := false; ; {
		err := m.client.Subscribe(ctx, m.group.id, m.applied().Index+1, m.take)
		if !errors.Is(err, consensus.ErrCompacted) {
			return err
		}
		// A leader may install a snapshot that the kit saved there, even on a member that does not need it.
		at := m.applied().Index
		s, err := m.snapshot(ctx)
		if err != nil {
			return fmt.Errorf("the next entry is no longer in the log: %w", err)
		}
		if s.Index < at || s.Index == at && repeated {
			return fmt.Errorf("the next entry is no longer in the log, although the newest snapshot is at index %d", s.Index)
		}
		repeated = s.Index == at
		m.advance(s)
	}
}

// take applies a batch.
func (m *topicMember) take(b consensus.Batch) error {
	s := m.applied()
	for _, e := range b.Entries {
		payload, admitted, err := s.Gate.Admit(e)
		if admitted {
			s.Serial++
			if err = m.group.content.compare(s.Serial, payload); err == nil {
				err = m.group.delivered(s.Serial, e.Index)
			}
		}
		if err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
		s.Index = e.Index
		m.advance(s)
	}
	return nil
}

// save saves a snapshot of s, which the member has applied.
func (m *topicMember) save(s topicState) error {
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	data = append(data, bytes.Repeat([]byte(" "), topicSnapshotBytes-len(data))...)
	ctx, cancel := context.WithTimeout(m.group.t.ctx, m.group.t.opts.Patience)
	defer cancel()
	err = m.client.SaveSnapshot(ctx, m.group.id, consensus.SnapshotMeta{Index: s.Index, Term: s.Gate.Term, Format: snapshotFormat}, bytes.NewReader(data))
	if errors.Is(err, consensus.ErrSnapshotStale) {
		return nil // the leader has installed the same one
	}
	return err
}

// snapshot reads the newest snapshot.
func (m *topicMember) snapshot(ctx context.Context) (s topicState, err error) {
	meta, r, err := m.client.Snapshot(ctx, m.group.id)
	if err != nil {
		return s, fmt.Errorf("open the snapshot: %w", err)
	}
	data, err := io.ReadAll(r)
	if err = errors.Join(err, r.Close()); err == nil {
		err = json.Unmarshal(data, &s)
	}
	if err != nil {
		return s, fmt.Errorf("read the snapshot: %w", err)
	}
	if s.Group != m.group.id || s.Index != meta.Index {
		return s, fmt.Errorf("the snapshot at index %d holds what was saved for group %d at index %d", meta.Index, s.Group, s.Index)
	}
	return s, nil
}
