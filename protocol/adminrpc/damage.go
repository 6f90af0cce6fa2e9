package adminrpc

import (
	"fmt"
	"slices"
)

// The calls that deal with damage. StartScrub needs the permission to alter the cluster, and SkipDamage also the one to
// delete from the topic.
const (
	StartScrub    Call[ScrubOrder, Scrub]        = "scrub.start"
	DescribeScrub Call[int64, Scrub]             = "scrub.describe" // by Scrub.ID
	ListDamage    Call[string, DamageSummary]    = "damage.list"    // of one topic, or of all
	SkipDamage    Call[PartitionRange, struct{}] = "damage.skip"    // ListDamage shows the outcome
)

// MaxRanges limits the ranges in one answer.
const MaxRanges = 1000

// PartitionRange is a run of a partition's offsets, including both ends.
type PartitionRange struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	First     int64  `json:"first_offset"`
	Last      int64  `json:"last_offset"`
}

func (r PartitionRange) String() string {
	return fmt.Sprintf("%s-%d: offsets %d to %d", r.Topic, r.Partition, r.First, r.Last)
}

// Overlaps reports whether the two ranges share a record.
func (r PartitionRange) Overlaps(other PartitionRange) bool {
	return r.Topic == other.Topic && r.Partition == other.Partition && r.First <= other.Last && other.First <= r.Last
}

// SkipCommand returns the command that gives up the range.
func (r PartitionRange) SkipCommand() string {
	return fmt.Sprintf("quorate cluster skip-damage %s --partition %d --offsets %d-%d", r.Topic, r.Partition, r.First, r.Last)
}

// DamageState says how far the repair of a range has come.
type DamageState string

// A broker keeps trying in every state but Repaired, which only a Scrub reports.
const (
	Repairing DamageState = "repairing"
	Waiting   DamageState = "waiting" // see Damage.Obstacle
	NoCopy    DamageState = "no-copy" // every replica has answered, and none has the records
	Repaired  DamageState = "repaired"
)

// Damage is a range that one replica cannot read.
type Damage struct {
	PartitionRange
	Broker   int32       `json:"broker"`
	File     string      `json:"file"` // in the partition's directory
	Position int64       `json:"position"`
	Reason   string      `json:"reason"`
	State    DamageState `json:"state"`
	Obstacle string      `json:"obstacle,omitempty"`
}

// DamageSummary is a broker's unrepaired damage.
type DamageSummary struct {
	Total  int      `json:"total"`
	Ranges []Damage `json:"ranges,omitempty"` // at most MaxRanges, of topics that the client may describe
}

// ScrubOrder asks a broker to read its replicas now.
type ScrubOrder struct {
	Topic          string `json:"topic,omitempty"`            // empty for all
	BytesPerSecond int64  `json:"bytes_per_second,omitempty"` // 0 for no limit
	// Partitions narrows the order, unless it is empty.
	Partitions map[string][]int32 `json:"partitions,omitempty"`
}

// Covers reports whether the order asks for a partition.
func (o ScrubOrder) Covers(topic string, partition int32) bool {
	return (o.Topic == "" || o.Topic == topic) && (len(o.Partitions) == 0 || slices.Contains(o.Partitions[topic], partition))
}

// Scrub is the progress of a ScrubOrder.
type Scrub struct {
	ID           int64 `json:"id"`
	Replicas     int   `json:"replicas"`
	ReplicasRead int   `json:"replicas_read"`
	Bytes        int64 `json:"bytes"` // when the order was given
	BytesRead    int64 `json:"bytes_read"`
	// Done is set when everything has been read, and each repair has been tried.
	Done  bool   `json:"done"`
	Error string `json:"error,omitempty"`
	// Found and Unrepaired count ranges. Damage lists up to MaxRanges of each kind.
	Found      int      `json:"found"`
	Unrepaired int      `json:"unrepaired"`
	Damage     []Damage `json:"damage,omitempty"`
}
