package stalediskguard

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/storage/disk"
)

// Applied is the last entry that a node is known to have applied from its own metadata log. It is zero if there is none.
type Applied struct {
	Term, Index uint64
	dataDir     string
	alone       bool // the node is the log's only voter
}

func (s *state) applied(dataDir string) Applied {
	if s.StoredBy == "" {
		return Applied{}
	}
	return Applied{Term: s.Position.Term, Index: s.Position.Index, dataDir: dataDir, alone: s.Members.onlyVoter(s.Replica)}
}

// AppliedIn returns what a stopped node has applied. It changes nothing.
func AppliedIn(fsys disk.FS, dataDir string, local Local) (Applied, error) {
	s, err := stateFor(fsys, dataDir, local)
	if err != nil {
		return Applied{}, err
	}
	return s.applied(dataDir), nil
}

// CheckStoppedLog returns the fault that a start would find in a stopped node's metadata log before it opens that.
func CheckStoppedLog(dataDir string, local Local) error {
	s, err := stateFor(disk.OS{}, dataDir, local)
	if err != nil {
		return err
	}
	if err := olderLog(s, dataDir, local.LogPosition); err != nil {
		return refusal("%w; %s", err, olderLogAdvice)
	}
	return nil
}

// stateFor returns a stopped node's state. That is empty if it describes a log that has been replaced since the last start.
func stateFor(fsys disk.FS, dataDir string, local Local) (*state, error) {
	f, err := openFile(fsys, dataDir)
	if err != nil && !errors.Is(err, errDamaged) {
		return nil, err
	}
	s := f.get()
	if s.Replica != local.Replica || s.Incarnation != local.Incarnation || s.StoredBy != local.Backend {
		return &state{}, nil
	}
	return s, nil
}

const olderLogAdvice = "put the newest log back, or " + humanize.RestoreAdvice

// Check fails if a newly opened log lacks entries that the node has applied.
func (a Applied) Check(ctx context.Context, log consensus.Client) error {
	if a.Index == 0 {
		return nil
	}
	onStore := log.Describe().OnStore()
	// Only a log that can elect without the other nodes grows over the entries that it lacks.
	mayHaveGrown := onStore || a.alone
	lacksEntry := a.endsBefore(ctx, log) || (mayHaveGrown && a.isOverwritten(ctx, log))
	switch {
	case !lacksEntry:
		return nil
	case onStore:
		return StoreWentBack(log.Describe().Backend, a.Index)
	}
	return refusal("the metadata log in %s/consensus is an old copy, or was cut short: this node has applied position %d, but %w; %s",
		a.dataDir, a.Index, consensus.ErrAheadOfLog, olderLogAdvice)
}

// StoreWentBack is the refusal of a node whose store lacks the entry at a position that the node has applied. All replicas
// share that log, so rejoining cannot cure it.
func StoreWentBack(backend string, applied uint64) error {
	what := fmt.Sprintf("the store of the backend %s has lost entries of the metadata log, which this node has applied up to position %d", backend, applied)
	return refusal("%s; %s", what, humanize.LostStoreAdvice)
}

// endsBefore reports whether the log is known to end before the applied entry.
func (a Applied) endsBefore(ctx context.Context, log consensus.Client) bool {
	// After a switch, the log has no status until a subscription has found its start.
	for wait := 10 * time.Millisecond; wait < callTimeout && ctx.Err() == nil; wait *= 2 {
		if status, err := log.Status(ctx, consensus.Metadata); err == nil && status.LastIndex >= a.Index {
			return false
		}
		attempt, cancel := context.WithTimeout(ctx, wait)
		err := log.Subscribe(attempt, consensus.Metadata, a.Index+1, func(consensus.Batch) error { return io.EOF })
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			return errors.Is(err, consensus.ErrAheadOfLog) // the broker will hit any other error itself
		}
	}
	return false
}

// isOverwritten reports whether the log is known to have another entry in place of the applied one. Every election adds an
// entry, so a log that has gone back soon has its former length again.
func (a Applied) isOverwritten(ctx context.Context, log consensus.Client) (overwritten bool) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	// An error leaves the question open. Usually a snapshot has replaced the entry.
	_ = log.Subscribe(ctx, consensus.Metadata, a.Index, func(b consensus.Batch) error {
		if len(b.Entries) == 0 {
			return nil
		}
		first := b.Entries[0]
		overwritten = first.Index == a.Index && first.Term != a.Term
		return io.EOF
	})
	return overwritten
}
