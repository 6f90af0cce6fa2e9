package consensus

import (
	"encoding/json"
	"io"
	"strings"
)

// Salvager is a Backend that can read a stopped replica's data without its peers, to
// recover a cluster that has permanently lost its majority. It is used without calling
// Start.
type Salvager interface {
	// Salvage opens a group in dir, the DataDir of a stopped replica. It may modify dir as
	// a start would, so callers pass a copy. It returns ErrGroupNotFound if dir has no
	// data for the group.
	Salvage(dir string, options json.RawMessage, g GroupID) (Remains, error)
}

// Remains gives access to one replica's data for a group. It is not safe for concurrent
// use.
type Remains interface {
	Extent() Extent
	// Snapshot opens the newest snapshot, or returns ErrNoSnapshot.
	Snapshot() (SnapshotMeta, io.ReadCloser, error)
	// Read returns at least one entry starting at from, committed or not. It returns none
	// past the end of the log.
	Read(from uint64) ([]Entry, error)
	Close() error
}

// Extent describes the range of a replica's log.
type Extent struct {
	Term                uint64 // the highest term that the replica has seen
	LastIndex, LastTerm uint64 // position of the last entry, or of the snapshot if that is newer
	// Committed is the highest index recorded as committed on this disk, which may be far
	// below the true commit index. A backend that does not persist it reports the
	// snapshot's index.
	Committed     uint64
	SnapshotIndex uint64 // 0 = none
}

// incarnationMark separates a cluster's name from its incarnation.
const incarnationMark = "#"

// ClusterIncarnation returns the cluster id for the replicas of a recovered cluster. They
// refuse replicas of other incarnations, so members of the lost majority can never rejoin.
func ClusterIncarnation(cluster, incarnation string) string {
	if incarnation == "" {
		return cluster
	}
	return cluster + incarnationMark + incarnation
}

// ClusterName extracts the name used in certificates from a cluster id.
func ClusterName(id string) string {
	if i := strings.LastIndex(id, incarnationMark); i > 0 {
		return id[:i]
	}
	return id
}
