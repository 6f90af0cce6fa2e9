// Package replicaio separates a replica's decisions, which package replicated makes, from its disk, network and clock. The
// backend supplies real ones, and package simulation supplies its own.
package replicaio

import (
	"encoding/json"
	"log/slog"
	"math/rand/v2"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/peers"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

// Log reads what has been written, as [seglog.Log] does.
type Log interface {
	Info(group uint64) (seglog.Info, bool)
	Term(group, index uint64) (uint64, error)
	Stat(group, index uint64) (seglog.Stat, error)
	Entries(group, lo, hi uint64, maxBytes int64) ([]seglog.Entry, error)
}

// Store writes in the background and releases entries to the host, as package logstore does.
type Store interface {
	Submit(logstore.Task)
	Deliver(index uint64)
	Installed(*logstore.Received)
	Discard(*logstore.Received) error
}

// Link reaches the peers, as [peers.Link] does.
type Link interface {
	Send(to uint64, m peers.Message) bool
	SetMembers(peers.Membership)
	Peer(replica uint64) consensus.PeerStatus
}

// Machine is what one replica of one group runs on.
type Machine struct {
	ID            uint64
	Group         consensus.GroupID
	ElectionTicks int
	BatchBytes    int // limits the entries of one message
	Options       json.RawMessage
	Rand          *rand.Rand
	Logger        *slog.Logger

	Log          Log
	Store        Store
	Link         Link
	SendSnapshot func(to, term uint64)
}

// Backend is implemented by the result of replicated.New.
type Backend interface {
	consensus.Backend
	// CheckMessage returns an error if fields of the algorithm's message would not reach a peer.
	CheckMessage() error
	// FirstWrite returns what a replica stores when it creates a group.
	FirstWrite(self uint64, spec consensus.GroupSpec) (seglog.Write, error)
	// StartStepped recovers a replica and starts its algorithm, without a goroutine.
	StartStepped(Machine) (Replica, error)
	// ParseMessage splits an encoded message into the algorithm's JSON and the entries.
	ParseMessage(data []byte) ([]byte, []seglog.Entry, error)
}

// Replica is a group's loop that runs only when its caller says so. The inputs take effect in the next Turn.
type Replica interface {
	Receive(from uint64, data []byte) error
	ReceiveSnapshot(senderTerm uint64, in *logstore.Received) error
	Gone(peer uint64)
	Removed(peer, index uint64)
	Propose(term uint64, data []byte, done func(consensus.Result))
	ReadIndex(done func(index uint64, err error))
	// ChangeMembers and HandOver may be refused, which shows only in the state.
	ChangeMembers(consensus.Change)
	HandOver(to uint64)

	// Turn handles the inputs and reports whether another turn is due. It panics if the algorithm does.
	Turn(ticked bool) (again bool)
	// Close tells the algorithm that no turn follows. The methods below still work.
	Close()

	State() State
	// Entry returns an entry of the log, which need not be written yet.
	Entry(index uint64) (seglog.Entry, bool)
	// Configuration returns the members for a snapshot at index, as [logstore.Meta] holds them.
	Configuration(index uint64) (json.RawMessage, error)
}

// State describes a replica between two turns. Its slices must not be modified.
type State struct {
	Term, Vote, Leader       uint64
	Role                     consensus.Role       // as the algorithm has declared it
	Reported                 consensus.Leadership // as the host sees it
	Last, Durable, Committed uint64
	// The newest configuration in the log.
	ConfigIndex uint64
	Members     []consensus.Member
	Voters      []uint64
}
