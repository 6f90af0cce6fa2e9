package backendswitch

import (
	"context"
	"time"

	"github.com/quorate/quorate/consensus"
)

// Generation is one real log.
type Generation struct {
	Number  uint64
	Backend string
	// Members are the initial voters. They are needed only to bootstrap the log.
	Members []consensus.Member
}

// State is what a node stores about its generations.
type State struct {
	Current Generation
	// Next is being prepared. Previous has handed over, and runs until every member knows that.
	Next, Previous *Generation
	// Highest is the highest generation that this node has ever prepared. It never creates such a log
	// again, because the first one may have voted.
	Highest uint64
}

// Backend is a started consensus backend. Run keeps it running until ctx ends, and then stops it.
type Backend interface {
	consensus.Client
	Run(ctx context.Context) error
}

// Wish is the backend that a node's config file names. The other fields matter only if the node runs another.
type Wish struct {
	Backend string `json:"backend"`
	// Plugin is the name that the backend reports, once it has been checked.
	Plugin string `json:"plugin,omitempty"`
	// Address is where peers will dial the backend on this node.
	Address      string                 `json:"address,omitempty"`
	Version      string                 `json:"version,omitempty"`
	SHA256       string                 `json:"sha256,omitempty"`
	Capabilities []consensus.Capability `json:"capabilities,omitempty"`
	MaxMembers   uint32                 `json:"max_members,omitempty"` // 0: no limit
	// Problem is why this node cannot run the backend. It is empty only after a check.
	Problem string `json:"problem,omitempty"`
	// Serial changes at every reload and restart, which ends the pause after a failed attempt.
	Serial uint64 `json:"serial,omitempty"`
}

// NotChecked is the Problem of a wish until its first check has ended. Other releases send the same text.
const NotChecked = "the node is still checking the backend"

// Node is the machine that a Log runs on.
type Node interface {
	// Launch starts the backend of a generation. Calls for different generations may overlap.
	Launch(ctx context.Context, g Generation, mode consensus.OpenMode) (Backend, error)
	// Save records the state durably. Of the generations that the state does not name, it then removes those
	// after the current one, and sets aside those before it.
	Save(State) error
	// Wish returns the node's wish and a channel that is closed when it changes. It never blocks.
	Wish() (Wish, <-chan struct{})
}

// Config configures a Log.
type Config struct {
	BrokerID  int32
	ReplicaID uint64
	Node      Node
	// State is the state that Node saved last.
	State State
	// Current is the backend of State.Current, launched but not yet run. It is nil on an observer.
	Current Backend
	// RefusedReload returns why the node's last reload has not taken effect, or "". It may be nil, and never blocks.
	RefusedReload func() string

	// PrepareTimeout is how long the new backend has to start and commit on all members. Default 20 s.
	PrepareTimeout time.Duration
	// FreezeTimeout is how long the metadata may stay frozen for the copy. Default 5 s.
	FreezeTimeout time.Duration
	// RetryPause follows a failed attempt, and doubles with each further one. Default 5 s.
	RetryPause time.Duration
}
