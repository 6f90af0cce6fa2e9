package conformance

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
)

// Front starts replicas of the backend under test, and is the kit's only access to it. The implementations are
// [InProcess] and [Binary].
type Front interface {
	// Name returns where the replicas run: "in process" or "binary".
	Name() string
	// Describe returns the backend's description without starting it.
	Describe(ctx context.Context) (consensus.Description, error)
	// Validate checks options without starting the backend.
	Validate(ctx context.Context, options json.RawMessage) ([]consensus.Diagnostic, error)
	// Launch starts a replica and opens its groups.
	Launch(ctx context.Context, l Launch) (Replica, error)
}

// Launch specifies how to start one replica.
type Launch struct {
	Start  consensus.StartConfig
	Groups []consensus.GroupSpec
	RunDir string // directory for the replica's socket
	// Env is added to the environment of a process.
	Env map[string]string
	// Gated asks for a process whose syncs can be held back.
	Gated bool
	// Strange adds to every message fields that no version of the contract defines.
	Strange bool

	impatient bool // the start fails at the first STORE_UNREACHABLE
}

// Replica is one started backend.
type Replica interface {
	consensus.Client
	// Enqueue proposes without waiting; see host.
	Enqueue(p consensus.Proposal) <-chan consensus.Result
	// RPC returns the raw gRPC client, for calls that a host would never make.
	RPC() (consensuspb.ConsensusClient, error)
	// Kill stops the replica as abruptly as the front allows.
	Kill()
	// Stop stops the replica gracefully, and returns an error if it does not exit cleanly.
	Stop() error
}

// Process is a Replica that runs in its own process.
type Process interface {
	Replica
	PID() int
	Signal(sig os.Signal) error
	// HangUp simulates the death of the plugin's host.
	HangUp()
	Exited() <-chan struct{}
	// ExitCode is valid once Exited is closed.
	ExitCode() int
	// Reconnect breaks the streams and opens them again; see host.Bare.
	Reconnect(ctx context.Context) ([]*consensuspb.SequencePosition, error)
	// Ask returns the age of the loop and of a sync in progress.
	Ask(ctx context.Context) (loop, sync time.Duration, err error)
	// Broken returns why there is no connection to the plugin, if the plugin ended it.
	Broken() error
	// LastWords returns the plugin's last errors on stderr.
	LastWords() []string
}

// faultInjector is a front whose backends can receive injected faults through their environment; see package faults.
type faultInjector interface{ passesEnvironment() bool }

// gatekeeper is a front that can hold back the syncs of its replicas. The error says
// why it cannot do so here.
type gatekeeper interface{ holdsSyncs() error }

// gated is a replica whose syncs can be held back. The error says why that is not possible.
type gated interface{ gate() (gate, error) }

// gate stands between one replica and its disk.
type gate interface {
	Shut()        // hold back every sync that begins from now on
	Open()        // let them pass
	Waiting() int // how many are held back
}

// commander is a front whose backend can also be started by hand.
type commander interface {
	// command returns the plugin's command, with env as its entire environment.
	command(ctx context.Context, env ...string) (*exec.Cmd, error)
}
