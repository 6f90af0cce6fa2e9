package membership

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/protocol"
)

const (
	// leaderless is how long a node waits without a leader before it asks its peers whether it is
	// still a member.
	leaderless = 3 * time.Second
	// removalInterval is the time between two such checks.
	removalInterval = 5 * time.Second
)

// Excluded reports whether err means that the node cannot be part of the cluster, so that a
// restart would not help.
func Excluded(err error) bool {
	switch protocol.CodeOf(err) {
	case protocol.InconsistentClusterID, protocol.InvalidVoterKey, protocol.UnsupportedVersion:
		return true
	}
	return errors.Is(err, ErrRemoved) || errors.Is(err, metadata.ErrNewer)
}

// RemovalWatch detects that this node's replica was removed while the node was down. Its peers
// no longer talk to it and its backend may not know why (rule M3), so it would wait for a
// leader indefinitely.
type RemovalWatch struct {
	Self       Node
	Replica    uint64
	Leadership func() (consensus.Leadership, <-chan struct{})
	Log        *slog.Logger
}

// Run returns ErrRemoved if the replica is no longer a member, and nil when ctx ends.
func (w *RemovalWatch) Run(ctx context.Context) error {
	pause := leaderless
	for {
		lead, changed := w.Leadership()
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-changed:
			timer.Stop()
			pause = leaderless
			continue
		case <-ctx.Done():
			timer.Stop()
			return nil
		}
		if lead.Leader != consensus.NoLeader {
			continue
		}
		if w.removed(ctx) {
			return ErrRemoved
		}
		pause = removalInterval
	}
}

// removed finds the leader through the peers, and reports whether the replica is missing
// from its member list.
func (w *RemovalWatch) removed(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	j := newJoiner(w.Self, w.Log)
	defer j.pool.Close()
	j.admission.Replica = w.Replica
	leader, err := j.leader(ctx)
	if err != nil {
		return false
	}
	member, err := j.fetchMembers(ctx, leader)
	return err == nil && !member && len(j.admission.Members) > 0
}
