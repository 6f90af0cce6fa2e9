package adminrpc

import (
	"cmp"
	"slices"
	"time"
)

// The calls for set-aside data.
const (
	// ListAside returns the next entries after a name, and none at the end of the list.
	ListAside Call[string, []Aside] = "aside.list"
	// ReadAside returns the next batches of an entry.
	ReadAside Call[Cursor, Page] = "aside.read"
	// RemoveAside permanently deletes the entry with a name.
	RemoveAside Call[string, struct{}] = "aside.remove"
	// CountLeftovers returns what would be lost with a drained broker's disk.
	CountLeftovers Call[struct{}, Leftovers] = "aside.leftovers"
	// ListMovedOff returns the partitions that moves have taken from a broker. Any broker can answer for it.
	ListMovedOff Call[int32, MovedOff] = "aside.moved"
)

// MovedOff lists the partitions of which a broker may still have a copy, although it is no longer a replica.
type MovedOff struct {
	Partitions map[string][]int32 `json:"partitions"` // by topic
	Complete   bool               `json:"complete"`   // otherwise there may be others
}

// Leftovers counts what a broker has besides the replicas that are assigned to it.
type Leftovers struct {
	Index     uint64 `json:"index"`     // of the metadata that the broker has
	Open      int    `json:"open"`      // replicas that it has yet to close
	Unchecked int    `json:"unchecked"` // replicas that it keeps until a remaining one is found intact
	Failing   int    `json:"failing"`   // those of them whose checks keep failing
	Steps     int    `json:"steps"`     // that their checks have taken
	Aside     int    `json:"aside"`     // entries that ListAside shows
}

// Kind says what an entry consists of.
type Kind string

// The kinds of entries.
const (
	Partition  Kind = "partition"   // a partition's whole directory
	Records    Kind = "records"     // a range of a partition's log
	Files      Kind = "files"       // copies of files, which may be damaged
	BackendLog Kind = "backend-log" // in the format of a consensus backend
)

// AwaitsCheck is the reason of a replica that may still be needed for a repair. Released nodes send the same words.
const AwaitsCheck = "it was moved away, and is removed once a remaining replica is found intact"

// Aside is something that a node has taken out of use without deleting it.
type Aside struct {
	// Name is its path in the data directory.
	Name string `json:"name"`
	Kind Kind   `json:"kind"`
	// Topic is empty unless the entry belongs to one partition.
	Topic     string    `json:"topic,omitempty"`
	TopicID   string    `json:"topic_id,omitempty"`
	Partition int32     `json:"partition"`
	Offsets   *Range    `json:"offsets,omitempty"` // nil if unknown
	Bytes     int64     `json:"bytes,omitempty"`
	Time      time.Time `json:"time,omitzero"`
	Reason    string    `json:"reason"`
	// NoRecords reports that it cannot hold any record: it is a metadata log, or a log whose data was in a store.
	NoRecords bool `json:"no_records,omitempty"`
}

// Range is the offsets from Start up to, but not including, End.
type Range struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
}

// summarized is how many entries an AsideSummary names.
const summarized = 20

// AsideSummary sums up the set-aside data on one node.
type AsideSummary struct {
	Entries int     `json:"entries"`
	Bytes   int64   `json:"bytes"`
	Largest []Aside `json:"largest,omitempty"`
	// NoRecords counts the entries that cannot hold any record.
	NoRecords int `json:"no_records,omitempty"`
}

// Summarize adds up entries.
func Summarize(entries []Aside) AsideSummary {
	bySize := slices.SortedStableFunc(slices.Values(entries), func(a, b Aside) int { return cmp.Compare(b.Bytes, a.Bytes) })
	s := AsideSummary{Entries: len(entries), Largest: bySize[:min(len(bySize), summarized)]}
	for _, e := range entries {
		s.Bytes += e.Bytes
		if e.NoRecords {
			s.NoRecords++
		}
	}
	return s
}

// Cursor is a place in an entry. With only a name, it is the entry's beginning.
type Cursor struct {
	Name     string `json:"name"`
	Segment  int64  `json:"segment"`  // base offset
	Position int64  `json:"position"` // bytes
}

// Page is a part of an entry.
type Page struct {
	// Batches are whole, and their checksums match.
	Batches []byte `json:"batches"`
	// Start is the log start offset. Records before it had been deleted, although Batches may hold some.
	Start int64 `json:"start"`
	// Skipped is the number of damaged bytes that were left out.
	Skipped int64 `json:"skipped"`
	// Next is nil at the end.
	Next *Cursor `json:"next"`
}
