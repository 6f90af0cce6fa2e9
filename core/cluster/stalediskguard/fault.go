package stalediskguard

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/protocol"
)

// rejoinSpace is the free space that a node needs to replace an unreadable log. With less, a full disk may have caused the
// failure, and a new log would fail too.
const rejoinSpace = 128 << 20

// ErrLogUnreadable means that a storage error kept the backend from opening the metadata log.
var ErrLogUnreadable = errors.New("the metadata log cannot be read")

// CheckLog detects a metadata log that was restored from a copy without the rest of the directory. It fails if the newly
// opened log lacks entries that this node has applied.
func (k *Keeper) CheckLog(ctx context.Context, log consensus.Client) error {
	if err := k.Applied().Check(ctx, log); err != nil {
		return err
	}
	return k.stopReason()
}

// Applied returns how far this node has applied its own metadata log, in this run or an earlier one.
func (k *Keeper) Applied() Applied { return k.handler.file.get().applied(k.handler.cfg.DataDir) }

// RestartError means that the node has stopped, but can recover by calling Enter again.
type RestartError struct {
	Reason error
	// Fault is the value of Local.Fault for that call.
	Fault error
}

func (e *RestartError) Error() string { return fmt.Sprintf("this node must start again: %v", e.Reason) }

// Again decides whether the node restarts after err has stopped it. It returns nil if the node must exit.
func (k *Keeper) Again(err error) *RestartError {
	h := k.handler
	matches := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}
	switch retired := h.file.get().Retired; {
	case err == nil:
	case retired != "":
		return &RestartError{Reason: err, Fault: errors.New(retired)}
	case matches(errForeignReplica):
		return &RestartError{Reason: err}
	case h.hasNoOtherVoter():
	case matches(membership.ErrRetired, membership.ErrStaleObserver, consensus.ErrAheadOfLog), protocol.CodeOf(err) == protocol.InvalidVoterKey:
		return &RestartError{Reason: err, Fault: err}
	case k.repeatsJoin && !h.file.get().hasApplied() && matches(membership.ErrRemoved): // an operator has removed the failed join's replica
		return &RestartError{Reason: err, Fault: err}
	case matches(ErrLogUnreadable, consensus.ErrSnapshotInvalid):
		if h.cfg.hasRoomForLog() {
			return &RestartError{Reason: err, Fault: err}
		}
	}
	return nil
}

// hasRoomForLog reports whether the data directory and the metadata log each have rejoinSpace free. An error counts as no
// room.
func (c Config) hasRoomForLog() bool {
	hasRoom := func(dir string) bool {
		free, err := c.FS.Free(dir)
		return err == nil && free >= rejoinSpace
	}
	if c.LogDir != nil {
		if dir, err := c.LogDir(); err != nil || !hasRoom(dir) {
			return false
		}
	}
	return hasRoom(c.DataDir)
}
