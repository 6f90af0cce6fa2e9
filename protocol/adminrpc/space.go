package adminrpc

// Space is a broker's free disk space.
type Space struct {
	Dir  string `json:"dir"`
	Free int64  `json:"free_bytes"`
	// Floor is disk.min.free.bytes.
	Floor int64 `json:"min_free_bytes"`
	// Full reports that the broker refuses records, until Resume bytes are free.
	Full   bool  `json:"full"`
	Resume int64 `json:"resume_bytes"`
	// Limit is disk.max.bytes if Free is what that leaves, and otherwise 0.
	Limit int64 `json:"max_bytes,omitempty"`
	// CommitLog reports that Dir is the commit log's own disk, on which no topic frees anything.
	CommitLog bool `json:"commit_log,omitempty"`
	// Records is the size of all its partitions.
	Records int64 `json:"record_bytes"`
	// Largest lists its largest topics that the client may describe, if the space is Low.
	Largest []TopicSize `json:"largest_topics,omitempty"`
}

// TopicSize is the size of a topic's replicas on one broker.
type TopicSize struct {
	Topic string `json:"topic"`
	Bytes int64  `json:"bytes"`
	// Cleanup is empty for a topic with trims and retention.
	Cleanup Cleanup `json:"cleanup,omitempty"`
	// CompactionLacks is how many more bytes must be free before compaction can rewrite one of its segments.
	CompactionLacks int64 `json:"compaction_lacks_bytes,omitempty"`
}

// Cleanup says what removes a topic's records from a disk.
type Cleanup string

// The kinds of cleanup other than trims and retention.
const (
	Compacted       Cleanup = "compacted"
	CompactedLate   Cleanup = "compacted-late"   // with min.compaction.lag.ms
	CompactionStuck Cleanup = "compaction-stuck" // for lack of room, or at a batch that it cannot read
	Internal        Cleanup = "internal"         // compacted, and needed by the cluster
	Mirrored        Cleanup = "mirrored"         // it deletes what its source deletes
	Tiered          Cleanup = "tiered"
	TrimsOnly       Cleanup = "trims-only" // cleanup.policy is empty
)

// lowPercent is the share of the partitions' space that should stay free. On a large disk, two floors last only seconds.
const lowPercent = 15

// IsKnown reports whether the broker has answered.
func (s Space) IsKnown() bool { return s.Dir != "" }

// Low reports whether an operator should act.
func (s Space) Low() bool {
	return s.Full || s.Free/2 < s.Floor || s.Free < (s.Free+s.Records)/100*lowPercent
}
