// Package offsetmessages holds what a mirror tells group coordinators.
package offsetmessages

import "github.com/quorate/quorate/core/cluster/metadata"

// Reading identifies one pass over a source's offsets, so that a delayed copy cannot undo a later one.
type Reading struct {
	Source string
	Term   uint64 // of the controller that read them
	Number uint64
}

// Before reports whether r was read earlier than other.
func (r Reading) Before(other Reading) bool {
	return r.Term < other.Term || r.Term == other.Term && r.Number < other.Number
}

// Group is a consumer group's committed offsets, or a share group's start offsets.
type Group struct {
	Name    string
	Share   bool
	Offsets []Offset
}

// Offset is a position in a mirrored partition, between 0 and its high watermark.
type Offset struct {
	Topic     metadata.UUID
	Partition int32
	Offset    int64
	Metadata  []byte `json:",omitempty"` // not always UTF-8
}

// Outcome is what a coordinator knows of a group once it has stored its offsets.
type Outcome struct {
	// Moved means that some were left alone, because the group has members here or has committed them here.
	Moved bool
	// Occupied means that the group has offsets of its own here, in any topic.
	Occupied bool
}
