package hashicorpraft

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/membership"
)

// handover transfers the leadership to another voter.
type handover struct {
	raft       *raft.Raft
	store      *store
	leadership *leadership
	timing     consensus.Timing
	stop       <-chan struct{}

	self     raft.ServerID
	peers    *peers
	proposer *proposer
}

// transfer hands over to a voter and returns once it leads. NoLeader selects the
// most up-to-date voter. Proposals are rejected until the leader is known, which may be
// this replica again in the same term.
func (h *handover) transfer(ctx context.Context, to uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 3*h.timing.ElectionTimeout)
	defer cancel()
	server, err := h.target(to)
	if err != nil || server.ID == h.self {
		return err
	}
	drained, err := h.proposer.pause()
	if err != nil {
		return err
	}
	l, _ := h.leadership.get()
	if err := h.prepare(ctx, server.ID, l.Term, drained); err != nil {
		h.proposer.resume()
		return err
	}
	done := make(chan error, 1)
	go func() { // the library may never answer; see close
		err := h.raft.LeadershipTransferToServer(server.ID, server.Address).Error()
		h.releaseProposals(l.Term)
		done <- err
	}()
	select {
	case err = <-done:
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())
	case <-h.stop:
		return consensus.ErrShuttingDown
	}
	if err != nil {
		return transferError(err)
	}
	return membership.AwaitTransfer(ctx, &h.leadership.current, h.stop, l.Term, replicaID(server.ID))
}

// target selects the next leader. It refuses an unresponsive replica, for which
// the library would reject proposals until its timeout.
func (h *handover) target(to uint64) (raft.Server, error) {
	if l, _ := h.leadership.get(); l.Role != consensus.Leader && l.Role != consensus.LeaderReady {
		return raft.Server{}, consensus.ErrNotLeader
	}
	c := h.store.configuration()
	if to == consensus.NoLeader {
		server, ok := h.peers.best(c.Servers, h.self)
		if !ok {
			return server, fmt.Errorf("%w: no other voter answers", consensus.ErrNoQuorum)
		}
		return server, nil
	}
	server, known := serverOf(c.Configuration, to)
	switch {
	case !known || server.Suffrage != raft.Voter:
		return server, fmt.Errorf("%w: replica %d is not a voter", consensus.ErrInvalidArgument, to)
	case server.ID != h.self && !h.peers.answers(server.ID):
		return server, fmt.Errorf("%w: replica %d does not answer", consensus.ErrTimeout, to)
	}
	return server, nil
}

func transferError(err error) error {
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		return consensus.ErrNotLeader
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return consensus.ErrTransferPending
	case errors.Is(err, raft.ErrRaftShutdown):
		return consensus.ErrShuttingDown
	}
	return fmt.Errorf("%w: %w", consensus.ErrTimeout, err)
}

// prepare waits up to one election timeout until every proposal is answered and target has
// the whole log.
//
// During a transfer the library rejects queued proposals and may then accept later ones,
// leaving a gap (rule P2). It also must not catch the target up itself: if it loses
// leadership meanwhile, the transfer can hang and block all proposals until the process
// restarts (v1.8.0).
func (h *handover) prepare(ctx context.Context, target raft.ServerID, term uint64, drained <-chan struct{}) error {
	ctx, cancel := context.WithTimeout(ctx, h.timing.ElectionTimeout)
	defer cancel()
	select {
	case <-drained:
	case <-ctx.Done():
		return fmt.Errorf("%w: proposals are in flight: %w", consensus.ErrTimeout, ctx.Err())
	}
	for {
		match, answered := h.peers.matchOf(target, term)
		switch l, changed := h.leadership.get(); {
		case l.Term != term || l.Role != consensus.Leader && l.Role != consensus.LeaderReady:
			return consensus.ErrNotLeader
		case match >= h.raft.LastIndex():
			return nil
		default:
			select {
			case <-answered:
			case <-changed:
			case <-ctx.Done():
				return fmt.Errorf("%w: replica %s is behind: %w", consensus.ErrTimeout, target, ctx.Err())
			}
		}
	}
}

// releaseProposals resumes proposals once the library accepts them. It keeps rejecting
// them briefly after reporting a failed transfer.
func (h *handover) releaseProposals(term uint64) {
	for h.raft.State() == raft.Leader && h.raft.CurrentTerm() == term {
		err := h.raft.Barrier(time.Second).Error()
		if !errors.Is(err, raft.ErrLeadershipTransferInProgress) && !errors.Is(err, raft.ErrEnqueueTimeout) {
			break
		}
		select {
		case <-time.After(time.Millisecond):
		case <-h.stop:
			return
		}
	}
	h.proposer.resume()
}
