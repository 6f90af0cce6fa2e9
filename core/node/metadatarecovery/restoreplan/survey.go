package restoreplan

import (
	"cmp"
	"net"
	"strconv"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
)

// Survey is what a stopped node has on its disk.
type Survey struct {
	Node           int32
	Replica        uint64 // of the metadata log; 0 if the data directory is new
	Address        string // of the cluster listener; empty for a single node
	ReplicaAddress string
	Clock          time.Time
	Copies         []partitiondirs.Copy
	// Samples follow in a second exchange; see [SamplesToTake].
	Samples partitiondirs.Samples `json:"-"`
	// Oldest has, by the directory of a copy, the timestamp from which retention ages its oldest segment.
	Oldest map[string]int64 `json:",omitempty"`
	// Defaults holds the result of [RetentionDefaults] for the node's config file.
	Defaults metadata.Static

	// Metadata is a snapshot of the node's metadata log or, if that cannot be read, of its copy. Copied is then when the
	// copy was written. Log is the snapshot's position, or nil if the node has neither.
	Log      *Position
	Metadata []byte
	Copied   time.Time `json:",omitzero"`
	// Changed is when the node last replaced its copy, wherever Metadata comes from. It is zero if there is no copy.
	Changed time.Time `json:",omitzero"`
	// Applied and AppliedTerm identify the last entry that the node is known to have applied in Incarnation.
	Incarnation          string
	Applied, AppliedTerm uint64
	// Clean reports that the node has stopped cleanly, and so has recorded all that it had applied.
	Clean bool
	// Stopped reports that the node has stopped the metadata log, because the replicas differ.
	Stopped bool

	// Backend and Generation are those of the node's log. A node without one names the backend in its config file.
	Backend    string
	Generation uint64
	Observer   bool   // the data directory is an observer's
	Role       string // consensus/role
	Configured string // consensus/backend; empty if the config file leaves it out
}

// Position says how recent a metadata log is.
type Position struct {
	Incarnation string
	Generation  uint64 // outranks the term, because a log that has handed over may hold further elections
	Term, Index uint64
	// BrokerEpoch orders incarnations, whose terms are unrelated: each begins with a higher value.
	BrokerEpoch int64
}

// newest returns the index of the item with the most recent log, or -1 if none has a log. That order holds only within one
// history; see chooseHistory.
func newest[T any](items []T, logOf func(T) *Position) int {
	best := func(better func(a, b *Position) bool) int {
		at := -1
		for i, item := range items {
			if log := logOf(item); log != nil && (at < 0 || better(log, logOf(items[at]))) {
				at = i
			}
		}
		return at
	}
	at := best(func(a, b *Position) bool { return a.BrokerEpoch > b.BrokerEpoch })
	if at < 0 {
		return at
	}
	current := logOf(items[at]).Incarnation
	return best(func(a, b *Position) bool {
		return a.Incarnation == current && (b.Incarnation != current || cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index)) > 0)
	})
}

// brokersOf returns the cluster's brokers. Membership is not rolled back, so a registration in the file counts only if it
// is newer than present, or present is nil.
func brokersOf(file, present *metadata.Image) map[int32]metadata.Broker {
	brokers := map[int32]metadata.Broker{}
	if present != nil {
		for b := range present.Brokers() {
			brokers[b.ID] = *b
		}
	}
	for b := range file.Brokers() {
		if present == nil || b.Epoch >= present.NextBrokerEpoch {
			brokers[b.ID] = *b
		}
	}
	return brokers
}

// NodesOf returns the nodes that must take part, with the addresses of their cluster listeners.
// present is nil if the metadata log cannot be read.
func NodesOf(file, present *metadata.Image) map[int32]string {
	nodes := map[int32]string{}
	for id, b := range brokersOf(file, present) {
		nodes[id] = ""
		if b.Cluster.Host != "" {
			nodes[id] = net.JoinHostPort(b.Cluster.Host, strconv.Itoa(int(b.Cluster.Port)))
		}
	}
	return nodes
}
