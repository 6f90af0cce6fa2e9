// Package backups has the calls with which `quorate backup` reads and restores a cluster. Each needs the permission to
// alter the cluster, and may be repeated.
package backups

import (
	"time"

	"github.com/quorate/quorate/protocol/adminrpc"
)

// The calls. Any broker answers those for which no other is named.
const (
	// Describe returns metadata that is as new as the controller's.
	Describe adminrpc.Call[struct{}, Cluster] = "backup.describe"
	// Inspect describes the data directory of the broker that is asked.
	Inspect adminrpc.Call[struct{}, Directory] = "backup.inspect"
	// DescribeCompaction asks the leader of a partition what compaction has removed.
	DescribeCompaction adminrpc.Call[Led, Compaction] = "backup.compaction"
	// Hold makes a transaction coordinator delay commits, and returns once earlier commits have all their markers.
	Hold adminrpc.Call[Held, struct{}] = "backup.hold"
	// Release ends a Hold. It fails if a commit may have been decided meanwhile.
	Release adminrpc.Call[Held, struct{}] = "backup.release"
	// Apply changes the metadata, and returns why it has left out some of Change.Add.
	Apply adminrpc.Call[Change, []string] = "backup.apply"
	// Settle makes the leader of a partition that is being restored commit its log, and returns the log's end. If that has
	// reached Position.Offset, the log then starts there.
	Settle adminrpc.Call[Position, int64] = "backup.settle"
	// Commit stores groups' offsets in topics that are being restored. It returns the groups that have members or offsets
	// of their own, which stay as they are.
	Commit adminrpc.Call[[]Group, []string] = "backup.commit"
)

// CallTimeout is how long a broker works on a call.
const CallTimeout = 15 * time.Second

// RestoreID in place of a transactional id marks a Produce request whose batches keep their offsets. A tagged field would come
// too late, because brokers append while a request is still arriving.
const RestoreID = "\x00quorate.restore"

// Cluster is a broker's view of its cluster.
type Cluster struct {
	Broker   int32  `json:"broker"`
	Snapshot []byte `json:"snapshot"` // of the metadata, with the users' SCRAM keys
	// Static has the settings in the broker's config file that affect topics.
	Static       map[string]string `json:"static"`
	EnforcesACLs bool              `json:"enforces_acls"`
	Access       Access            `json:"access"`
	// Time is the cluster's time, which dates the point. It is zero if the broker does not know it.
	Time time.Time `json:"time,omitzero"`
	// Reached is the earlier bound of that time. It differs if no majority of the clocks agrees.
	Reached time.Time `json:"reached,omitzero"`
}

// Access has what decides on a request apart from the ACLs.
type Access struct {
	SuperUsers   []string `json:"super_users"`
	AllowIfNoACL bool     `json:"allow_if_no_acl"`
	// Principal and Host are those of the caller.
	Principal string `json:"principal"`
	Host      string `json:"host"`
}

// Directory tells a data directory from its copies. It is zero if the broker cannot inspect it.
type Directory struct {
	ID      uint64    `json:"id"`
	Created time.Time `json:"created"` // the latest time at which the files may have been copied there
}

// Led is a partition in one leader epoch.
type Led struct {
	Topic       [16]byte `json:"topic"`
	Partition   int32    `json:"partition"`
	LeaderEpoch int32    `json:"leader_epoch"`
}

// Compaction says how far compaction has changed a log.
type Compaction struct {
	// Opened identifies the time during which the log has been open.
	Opened int64 `json:"opened"`
	// Clean is the offset before which no key occurs twice.
	Clean int64 `json:"clean"`
	// Erased is the offset after the last expired tombstone that was removed since Opened, or 0.
	Erased int64 `json:"erased"`
}

// Held names a hold, and the partitions of __transaction_state that the broker should lead.
type Held struct {
	ID         string  `json:"id"`
	Partitions []int32 `json:"partitions"`
}

// Change is a step of a restore.
type Change struct {
	// Add has the encoded metadata records of users, ACLs, quotas and settings, in groups that apply together.
	Add [][]byte `json:"add,omitempty"`
	// Begin creates read-only topics.
	Begin []Topic `json:"begin,omitempty"`
	// DryRun only checks Add and Begin.
	DryRun bool `json:"dry_run,omitempty"`
	// Finish makes topics writable.
	Finish []Complete `json:"finish,omitempty"`
}

// Topic is a topic to restore.
type Topic struct {
	Name string `json:"name"`
	// Origin identifies its records. Only a restore with the same origin continues an interrupted one.
	Origin     string            `json:"origin"`
	Partitions int32             `json:"partitions"`
	Replicas   int16             `json:"replicas"`
	Settings   map[string]string `json:"settings"`
	// Assignment has the brokers of each partition. Without it, the controller places them.
	Assignment [][]int32 `json:"assignment,omitempty"`
}

// Complete names a topic, and the leader epochs in which its partitions had all records.
type Complete struct {
	ID           [16]byte `json:"id"`
	LeaderEpochs []int32  `json:"leader_epochs"`
}

// Position is an offset in a partition.
type Position struct {
	Topic     [16]byte `json:"topic"`
	Partition int32    `json:"partition"`
	Offset    int64    `json:"offset"`
	Metadata  []byte   `json:"metadata,omitempty"` // of a committed offset
}

// Group has committed offsets, or the start offsets of a share group.
type Group struct {
	Name    string     `json:"name"`
	Share   bool       `json:"share"`
	Offsets []Position `json:"offsets"`
}
