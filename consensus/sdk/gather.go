package sdk

import (
	"time"

	"github.com/quorate/quorate/consensus"
)

const (
	// gatherTime is how long a follower's small entries gather before they are delivered together.
	gatherTime = 10 * time.Millisecond
	// gatherBytes is the size from which a batch is worth its own delivery.
	gatherBytes = 128 << 10
)

// gathers reports whether a subscription pauses after a batch, which must have entries.
//
// A delivery wakes several goroutines in two processes, and no producer waits for a follower's. One delivery for each
// entry would take the cores from the groups that this node leads. The metadata never pauses, because requests
// on every node wait for it.
func gathers(id consensus.GroupID, role consensus.Role, sent consensus.Batch) bool {
	caughtUp := sent.Entries[len(sent.Entries)-1].Index >= sent.Commit
	return id != consensus.Metadata && role == consensus.Follower && caughtUp && dataBytes(sent.Entries) < gatherBytes
}

func dataBytes(entries []consensus.Entry) (size int) {
	for _, e := range entries {
		size += len(e.Data)
	}
	return size
}
