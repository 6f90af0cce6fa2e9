package repository

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/copier"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
)

// Point is a cluster's state at one moment. An incomplete point only records the progress of an unfinished run.
type Point struct {
	ID       string    `json:"id"`
	Complete bool      `json:"complete"`
	Time     time.Time `json:"time"` // the point has every record committed before this time
	Cluster  string    `json:"cluster"`
	Founding string    `json:"founding"`

	// Reached is set if the cluster's clocks disagreed. Time is then the later bound, and this is the earlier one.
	Reached time.Time `json:"reached,omitzero"`

	// The first version with backups wrote none of these four.
	Ended   time.Time         `json:"ended,omitzero"` // the groups' offsets were read before this time
	Writers []Writer          `json:"writers,omitempty"`
	Static  map[string]string `json:"static,omitempty"` // the settings in a broker's config file that affect topics
	Policy  *Policy           `json:"policy,omitempty"`

	Topics   []*Topic `json:"-"` // sorted by name
	Offsets  []Offset `json:"-"`
	Gaps     []Gap    `json:"-"`
	Metadata []byte   `json:"-"` // a snapshot
}

// Writer is the place of a broker of the cluster that made a point. A copy of that cluster has other places.
type Writer struct {
	Broker    int32  `json:"broker"`
	Addresses uint64 `json:"addresses"`
	Directory uint64 `json:"directory"`
	Epoch     int64  `json:"epoch"`
	Process   uint64 `json:"process"`
}

// Policy is how the cluster applied its ACLs.
type Policy struct {
	Enabled      bool     `json:"enabled"`
	SuperUsers   []string `json:"super_users"`
	AllowIfNoACL bool     `json:"allow_if_no_acl"`
}

// Topic is a topic in a point.
type Topic struct {
	Name     string `json:"name"`
	ID       string `json:"id"` // hexadecimal
	Replicas int16  `json:"replicas"`
	// Settings are the topic's overrides. Inherited has the brokers' defaults for the remaining settings that decide which
	// records the topic accepts and keeps.
	Settings  map[string]string `json:"settings"`
	Inherited map[string]string `json:"inherited"`

	Partitions []Partition `json:"-"`
}

// Chain names the chunks that hold a partition's offsets from Start up to End.
type Chain struct {
	Folder string        `json:"-"`
	Start  int64         `json:"start"`
	End    int64         `json:"end"`
	Head   remotelog.Ref `json:"head,omitzero"` // the newest chunk, which lists the others
}

// Partition is a partition in a point.
type Partition struct {
	Chain
	Bytes int64 `json:"bytes"` // of the chunks
	// Open has the first offset of each transaction that was open at the point, by producer id. A restore omits these
	// transactions. The chunks include those that committed afterwards, because later points need them.
	Open map[int64]int64 `json:"open,omitempty"`
	// Secured is the offset at which the last complete point ends, or -1 if there is none. It is read only from an incomplete point.
	Secured int64   `json:"secured,omitempty"`
	History History `json:"history"`
}

// History lets the next run decide whether it may continue a chain.
type History struct {
	Birth int64 `json:"birth,omitempty"`
	// Epoch is the leader epoch of the last batch that was read, which ends at EpochEnd.
	Epoch    int32 `json:"epoch"`
	EpochEnd int64 `json:"epoch_end"`
	// Digest identifies the last copied record, which has the offset Last.
	Last   int64  `json:"last"`
	Digest string `json:"digest,omitempty"`
	// Begun is when the chain was started. The chain has every tombstone that was written before CaughtUp.
	Begun    time.Time `json:"begun"`
	CaughtUp time.Time `json:"caught_up"`

	// Witness identifies the open log that the chain has caught up with, which knows the tombstones that it has removed since.
	// Those before Clean do not matter, because their keys had no other record when the chain began.
	Witness string `json:"witness,omitempty"`
	Clean   int64  `json:"clean,omitempty"`
	// Holes lists where compaction was ahead of the copy, in order. Only if Tracked is set, it has all such places.
	Holes   []Hole `json:"holes,omitempty"`
	Tracked bool   `json:"tracked,omitempty"`
}

// Hole says that records from First on were removed in favor of later ones before End. A log that ends in between would
// have keys in states that they never had together.
type Hole struct {
	First int64 `json:"first"`
	End   int64 `json:"end"`
}

// AddHole records a hole that begins after all known ones. It merges the oldest ones, to keep points small.
func (h *History) AddHole(next Hole) {
	const limit = 4
	n := len(h.Holes)
	if n > 0 && next.End <= h.Holes[n-1].End {
		return
	}
	all := slices.Clone(h.Holes) // earlier copies of the history share them
	if n > 0 && next.First < all[n-1].End {
		all[n-1].End = next.End
	} else if all = append(all, next); n == limit {
		all[1].First = all[0].First
		all = all[1:]
	}
	h.Holes = all
}

// Blurs reports whether a log that ends at an offset lacks records that only later ones have replaced.
func (h *History) Blurs(end int64) bool {
	return slices.ContainsFunc(h.Holes, func(hole Hole) bool { return hole.First < end && end < hole.End })
}

// Offset is a group's committed offset, or a share group's start offset.
type Offset struct {
	Group     string `json:"group"`
	Share     bool   `json:"share,omitempty"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  []byte `json:"metadata,omitempty"`
}

// Gap is a range of offsets that the cluster deleted before any point had them.
type Gap = adminrpc.PartitionRange

// Topic returns the topic with a name, or nil.
func (p *Point) Topic(name string) *Topic {
	i, found := slices.BinarySearchFunc(p.Topics, name, func(t *Topic, name string) int { return cmp.Compare(t.Name, name) })
	if !found {
		return nil
	}
	return p.Topics[i]
}

// Image decodes the metadata of a complete point.
func (p *Point) Image() (*metadata.Image, error) {
	img, err := metadata.ReadSnapshot(bytes.NewReader(p.Metadata))
	if err != nil {
		return nil, &Fault{Entry{ID: p.ID, Complete: true}.name(), ErrDamaged, err.Error()}
	}
	return img, nil
}

// Folder returns the folder of a partition's chunks.
func (t *Topic) Folder(partition int) string {
	return fmt.Sprintf("%s%s/%d/", chunkFolder, t.ID, partition)
}

// Size returns how many offsets the topic has, and the bytes of their chunks.
func (t *Topic) Size() (count, size int64) {
	for _, p := range t.Partitions {
		count, size = count+p.End-p.Start, size+p.Bytes
	}
	return count, size
}

// TombstoneLife returns delete.retention.ms, and whether the topic is compacted.
func (t *Topic) TombstoneLife() (life time.Duration, compacted bool) {
	setting := func(name string) string { return name + "=" + cmp.Or(t.Settings[name], t.Inherited[name]) }
	return copier.TombstoneLife([]string{setting("cleanup.policy"), setting("delete.retention.ms")})
}

// Omits reports whether a batch belongs to a transaction that was open at the point.
func (p Partition) Omits(b record.Batch) bool {
	first, open := p.Open[b.ProducerID()]
	return open && b.IsTransactional() && b.LastOffset() >= first
}
