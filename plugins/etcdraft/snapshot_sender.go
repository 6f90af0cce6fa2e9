package etcdraft

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/consensus"
)

// snapshotSender sends snapshots, each from its own goroutine over its own connection.
type snapshotSender struct {
	ctx       context.Context // ends when the group stops
	snapshots *snapshots
	link      *link
	log       *slog.Logger
	running   sync.WaitGroup
}

// start begins sending the snapshot that m refers to. The result is always reported to
// raft, which would otherwise leave the peer in its snapshot state permanently.
func (s *snapshotSender) start(m *raftpb.Message) {
	to, index := m.GetTo(), snapshotPosition(m).Index
	report := func(status raft.SnapshotStatus) {
		s.link.inbox.call(func(l *loop) { l.node.ReportSnapshot(to, status) })
	}
	p := s.link.transport.peer(to)
	if p == nil || !s.snapshots.transfers.begin(to, index) {
		report(raft.SnapshotFailure)
		return
	}
	s.running.Go(func() {
		status := raft.SnapshotFinish
		if err := s.send(s.ctx, p, m); err != nil {
			status = raft.SnapshotFailure
			s.snapshots.counts.failed.Add(1)
			s.log.Warn("send snapshot", "peer", to, "index", index, "error", err)
			pause(s.ctx, snapshotCooldown)
		} else {
			s.snapshots.counts.sent.Add(1)
			s.log.Info("sent a snapshot", "peer", to, "index", index)
		}
		s.snapshots.transfers.end(to)
		report(status)
	})
}

func (s *snapshotSender) send(ctx context.Context, p *peer, m *raftpb.Message) error {
	opened, content, err := s.snapshots.files.Open()
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }() // read-only
	mark := s.snapshots.store.info().Mark
	if want := snapshotPosition(m).Index; opened.Index != want || mark.Index != want {
		return fmt.Errorf("%w: snapshot %d was replaced", consensus.ErrSnapshotStale, want)
	}
	head, err := newSnapshotHead(s.link.group, m, mark.Data)
	if err != nil {
		return err
	}
	conn, err := p.transport.dial(ctx, p, snapshotConn)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	defer func() { _ = conn.Close() }() // only the response matters
	out := &deadlineConn{conn, snapshotIdle}
	if _, err := out.Write(head); err != nil {
		return err
	}
	if _, err := io.Copy(out, content); err != nil {
		return err
	}
	if err := conn.SetReadDeadline(time.Now().Add(snapshotStoring)); err != nil {
		return err
	}
	return readAnswer(conn, p.id)
}

// transferLimit is how long a transfer may delay compaction.
const transferLimit = 10 * time.Minute

// transfers tracks the snapshots being sent, because their receivers will need the
// entries that follow. It is safe for concurrent use.
type transfers struct {
	mu     sync.Mutex
	byPeer map[uint64]transfer
}

type transfer struct {
	index   uint64
	started time.Time
}

// begin registers a transfer. It returns false if the peer is already receiving one.
func (t *transfers) begin(peer, index uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, busy := t.byPeer[peer]; busy {
		return false
	}
	if t.byPeer == nil {
		t.byPeer = make(map[uint64]transfer)
	}
	t.byPeer[peer] = transfer{index: index, started: time.Now()}
	return true
}

func (t *transfers) end(peer uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byPeer, peer)
}

// lowestIndex returns the index that compaction must not pass, or math.MaxUint64.
func (t *transfers) lowestIndex() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	lowest := uint64(math.MaxUint64)
	for _, one := range t.byPeer {
		if time.Since(one.started) < transferLimit {
			lowest = min(lowest, one.index)
		}
	}
	return lowest
}
