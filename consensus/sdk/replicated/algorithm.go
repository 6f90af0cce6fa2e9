package replicated

import (
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/options"
)

// Config describes a backend. M is the algorithm's message, which travels as JSON, so a release may add fields.
// The backend refuses to start if a field would be lost, such as an unexported one, unless it has the tag `json:"-"`.
type Config[M any] struct {
	// Name is stamped into the data directory. Replicas with different names refuse each other.
	Name    string
	Version string
	// PeerProtocol must change when a release can no longer work beside the previous one (rule V5).
	PeerProtocol uint16
	// Capabilities lists what the algorithm offers, out of these:
	//
	//   - CapPreVote and CapCheckQuorum: see rule V4.
	//   - CapLearners: it stays correct when one member at a time is changed; see [Members]. Otherwise the members are
	//     fixed.
	//   - CapLeaderTransfer: a leader acts on [Replica.Successor].
	Capabilities []consensus.Capability
	// Options declares the backend's settings, in a new set on each call. It may be nil. See [Replica.Options].
	Options func() *options.Set
	// New starts the algorithm for a group. The replica is a follower without a leader, and its log is recovered.
	New func(*Replica[M]) Algorithm[M]
}

// Algorithm is one replica of one group. Its methods must not block. If it also has a method Close(), that is called
// after all others, when the replica stops.
type Algorithm[M any] interface {
	// Receive handles a message. The sender need not be a known member, because this replica's log may be behind.
	Receive(from uint64, m M, entries []Entry)
	// Tick is called once per heartbeat interval.
	Tick()
	// Gone reports that a peer's process has probably ended. It is a hint that can save an election timeout.
	Gone(peer uint64)
	// Advance is called after each batch of events. The log may have grown by proposals or become more durable, and the
	// round, the successor or the members may have changed. It is the place to send and to commit.
	Advance()
	// Match returns the index up to which a leader knows that a peer has its log on disk. The host uses it to promote
	// learners and to choose successors.
	Match(peer uint64) uint64
}

// Failure is a value for panic. It ends the process like any other, but is reported without Go's stack. It serves an
// algorithm whose decisions are made elsewhere, such as in another process.
type Failure struct {
	Problem string // one line
	Detail  string // shown in place of the stack
	// Lost reports that no replica of the backend can run any more, so a simulation cannot repeat the failure.
	Lost bool
}

func (f *Failure) Error() string { return strings.TrimSpace(f.Problem + "\n" + f.Detail) }

// events is the part of an Algorithm that does not depend on its message.
type events interface {
	Tick()
	Gone(peer uint64)
	Advance()
	Match(peer uint64) uint64
}
