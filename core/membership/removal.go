package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/core/observer"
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
	return slices.ContainsFunc([]error{ErrRemoved, ErrRetired, ErrStaleObserver, observer.ErrUnknownDisk, metadata.ErrNewer},
		func(target error) bool { return errors.Is(err, target) })
}

// ErrRetired is returned when this node's log is older than a switch of backends that the node took
// part in.
var ErrRetired = errors.New("this data directory is an old copy: start the node with its newer data directory, or move this one aside and start with cluster/join: true")

// RemovalWatch detects that this node's replica was removed while the node was down. Its peers
// no longer talk to it and its backend may not know why (rule M3), so it would wait for a
// leader indefinitely. The same goes for a replica of a generation that has been retired.
type RemovalWatch struct {
	Self       Node
	Replica    uint64
	Leadership func() (consensus.Leadership, <-chan struct{})
	// Brokers returns the cluster listeners of the brokers that this node knows, in case its peers
	// have been replaced.
	Brokers func() map[int32]string
	// Generation returns the highest generation of which this node has a log.
	Generation func() uint64
	Log        *slog.Logger
}

// Run returns ErrRemoved if the replica is no longer a member, ErrRetired if its log is no longer
// in use, and nil when ctx ends.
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
		if err := w.check(ctx); err != nil {
			return err
		}
		pause = removalInterval
	}
}

// check finds the leader through the peers, and returns why this replica will never hear from it.
// It returns nil if it cannot tell.
func (w *RemovalWatch) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	j := newJoiner(w.Self, w.Log)
	defer j.pool.Close()
	maps.Copy(j.addresses, w.Brokers())
	delete(j.addresses, w.Self.BrokerID)
	j.admission.Replica = w.Replica
	leader, err := j.leader(ctx)
	if err != nil {
		return nil //nolint:nilerr // the cluster may have no leader at all
	}
	if member, err := j.fetchMembers(ctx, leader); err == nil && !member && len(j.admission.Members) > 0 {
		return ErrRemoved
	}
	if formation, _ := j.formation(ctx, leader); formation.Level < metadata.SwitchLevel {
		return nil
	}
	// A switch ends only after every member has recorded the new generation.
	view, err := j.view(ctx, leader)
	if own := w.Generation(); err == nil && view.Generation.Number > own {
		return fmt.Errorf("the cluster has switched to generation %d of its metadata log, on %s, but this node has only generation %d: %w",
			view.Generation.Number, view.Generation.Backend, own, ErrRetired)
	}
	return nil
}
