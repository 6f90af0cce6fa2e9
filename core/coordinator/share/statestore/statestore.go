// Package statestore describes how far a share group has come in a partition, and how the partition's leader stores that
// with the group's coordinator.
//
// The leader loads the state under a lease of its own choice, and then saves it whole after each change. The coordinator
// keeps only the newest lease, so a load stops all earlier leaders from saving. Resetting or deleting the offsets ends
// the lease too.
package statestore

import (
	"fmt"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// Call is the name under which brokers exchange a Request for a Response.
const Call = "share.progress"

// NoStart is the start offset of a group that has not read the partition yet.
const NoStart int64 = -1

// MaxOffset is far above any offset of a log, and far enough below the largest integer for sums of offsets.
const MaxOffset = 1 << 62

// MaxRanges bounds a State. A leader never has more offsets in progress.
const MaxRanges = 20_000

// Key names a partition.
type Key struct {
	Topic     metadata.UUID
	Partition int32
}

// State is the progress of one group in one partition. Locks are not part of it.
type State struct {
	// Start is the first offset that is not finished, or NoStart.
	Start int64
	// Ranges ascend from Start without overlap. Offsets that they omit have never been delivered.
	Ranges []Range `json:",omitempty"`
	// Epoch is that of the latest leader that has saved the state, or NoEpoch. A later leader whose log has less of that
	// epoch has lost records, and their offsets now belong to new ones.
	Epoch int32
}

// NoEpoch is the epoch of a state that no leader has saved.
const NoEpoch int32 = -1

// Range is a run of offsets in the same state.
type Range struct {
	First, Last int64
	// Deliveries is how often the records were handed out, or 0 if they are finished: accepted or archived.
	Deliveries int16 `json:",omitempty"`
	// Reason is set if the records are not delivered again, but wait for their dead letters to be written.
	Reason Reason `json:",omitempty"`
}

// Check returns an error unless s has the documented shape.
func (s State) Check() error {
	if s.Start < NoStart || len(s.Ranges) > MaxRanges || s.Start == NoStart && len(s.Ranges) > 0 {
		return fmt.Errorf("start offset %d with %d ranges", s.Start, len(s.Ranges))
	}
	end := s.Start - 1
	for _, r := range s.Ranges {
		if r.First <= end || r.Last < r.First || r.Deliveries < 0 || !r.hasValidReason() {
			return fmt.Errorf("range %d to %d with %d deliveries and reason %d after offset %d", r.First, r.Last, r.Deliveries, r.Reason, end)
		}
		end = r.Last
	}
	return nil
}

// Request loads and saves partitions of one group. The coordinator answers once its records are committed. An error of
// the whole call leaves the outcome open, except GROUP_ID_NOT_FOUND, which means that there is no such share group.
type Request struct {
	Group string
	Loads []Load `json:",omitempty"`
	Saves []Save `json:",omitempty"`
}

// Load takes a partition over. It fails with FENCED_LEADER_EPOCH if the coordinator knows of a later leader.
type Load struct {
	Key
	LeaderEpoch int32
	Lease       uint64 // random, not zero, and new in each attempt, because one that timed out may still arrive
}

// Save replaces a partition's state. It fails with FENCED_STATE_EPOCH unless Lease is the stored one and Sequence is
// above the stored one, because a call that timed out may still arrive.
type Save struct {
	Key
	Lease, Sequence uint64
	State
}

// Response has one result for each load and each save, in their order.
type Response struct {
	Loads []Loaded             `json:",omitempty"`
	Saves []protocol.ErrorCode `json:",omitempty"`
}

// Loaded is the result of a Load.
type Loaded struct {
	Error protocol.ErrorCode `json:",omitempty"`
	State
}
