package etcdraft

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"time"

	"go.etcd.io/raft/v3"

	"github.com/quorate/quorate/consensus"
)

const maxWaitingReads = 4096

type readRequest struct {
	expires time.Time
	done    chan readResult // capacity 1
}

type readResult struct {
	index, term uint64
	err         error
}

// reads batches ReadIndex calls into rounds with the leader. A call that arrives during a
// round waits for the next one. It belongs to the loop.
type reads struct {
	waiting []*readRequest
	round   []*readRequest
	id      uint64 // identifies the newest round
	term    uint64 // term in which the round was started
	started time.Time
}

// newReads starts at a random id. A response meant for this replica's previous process can
// still arrive with a stale commit index, and only the id distinguishes it.
func newReads() reads { return reads{id: rand.Uint64()} }

// ReadIndex implements consensus.Group.
func (g *group) ReadIndex(ctx context.Context) (index, term uint64, err error) {
	limit := 4 * g.backend.timing.election
	r := &readRequest{expires: time.Now().Add(limit), done: make(chan readResult, 1)}
	g.inbox.put(func(i *inboxItems) {
		if len(i.reads) >= maxWaitingReads {
			r.done <- readResult{err: consensus.ErrOverloaded}
			return
		}
		i.reads = append(i.reads, r)
	})
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case result := <-r.done:
		return result.index, result.term, result.err
	case <-ctx.Done():
		return 0, 0, ctx.Err()
	case <-timer.C:
		return 0, 0, fmt.Errorf("read index: %w: no leader confirmed it within %s", consensus.ErrTimeout, limit)
	case <-g.ctx.Done():
		return 0, 0, consensus.ErrShuttingDown
	}
}

// stepReads starts a round if reads are waiting and a leader is available. It retries an
// overdue round, because requests can be lost.
func (l *loop) stepReads(now time.Time) {
	r := &l.reads
	status := l.node.BasicStatus()
	if len(r.round) > 0 && (r.term != status.GetTerm() || now.Sub(r.started) > l.node.timing.election) {
		r.waiting = append(r.round, r.waiting...)
		r.round = nil
	}
	r.expire(now)
	if len(r.round) > 0 || len(r.waiting) == 0 || !l.canRead(status) {
		return
	}
	l.node.ReadIndex(r.begin(status.GetTerm(), now))
}

// canRead reports whether raft would answer. A leader that has not committed an
// entry of its term does not know what is committed.
func (l *loop) canRead(status raft.BasicStatus) bool {
	if status.RaftState == raft.StateLeader {
		return l.node.readyAt(status) != 0
	}
	return status.RaftState == raft.StateFollower && status.Lead != raft.None && l.removal.passiveRole(l.node) != consensus.Removed
}

// begin starts a round for all waiting reads and returns the id that raft echoes in its
// response.
func (r *reads) begin(term uint64, now time.Time) []byte {
	r.id++
	r.round, r.waiting = r.waiting, nil
	r.term, r.started = term, now
	return binary.LittleEndian.AppendUint64(nil, r.id)
}

// expire forgets the requests whose callers have given up.
func (r *reads) expire(now time.Time) {
	kept := r.waiting[:0]
	for _, w := range r.waiting {
		if now.Before(w.expires) {
			kept = append(kept, w)
		}
	}
	clear(r.waiting[len(kept):])
	r.waiting = kept
	if extra := len(r.waiting) - maxWaitingReads; extra > 0 {
		for _, w := range r.waiting[maxWaitingReads:] {
			w.done <- readResult{err: consensus.ErrOverloaded}
		}
		r.waiting = r.waiting[:maxWaitingReads]
	}
}

// finish answers the current round and ignores responses to earlier ones.
func (r *reads) finish(states []raft.ReadState) {
	for _, s := range states {
		if len(s.RequestCtx) != 8 || binary.LittleEndian.Uint64(s.RequestCtx) != r.id {
			continue
		}
		for _, w := range r.round {
			w.done <- readResult{index: s.Index, term: r.term}
		}
		r.round = nil
	}
}

func (r *reads) abandon(err error) {
	for _, w := range append(r.round, r.waiting...) {
		w.done <- readResult{err: err}
	}
	r.round, r.waiting = nil, nil
}
