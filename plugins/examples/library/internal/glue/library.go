// Package glue turns a library for replicated state machines into a Quorate backend with fixed members. It knows no
// particular library: an adapter implements [Library], and calls [Host].
//
// The library's state machine is a journal, which holds the broker's newest snapshot and the committed entries after
// it. The broker reads only the journal. The library may therefore hide terms and its own entries, drop, repeat or
// forward commands, and take snapshots at any index. The price is that every entry is written and synced twice.
//
// The journal takes the folders log and snapshots of the data directory.
package glue

import (
	"context"
	"time"
)

// Library runs the groups of one process. Its methods are called concurrently. Only Open, Barrier, Close, Destroy and
// Stop may block. Status and Destroy are also called for groups that are not open.
type Library interface {
	// Open starts a group, or recovers it. Before it returns, it passes the stored term to host.SetLeader.
	Open(group uint64, voters []uint64, host Host) error
	// Propose submits a command, which it must not change. An error means that the command went nowhere. It may be called
	// from within Host.SetLeader, and must not call the Host.
	Propose(group uint64, command []byte) error
	// Barrier returns once Host.Apply has been given every command that was committed before the call.
	Barrier(ctx context.Context, group uint64) error
	// Transfer begins to hand leadership over.
	Transfer(group, to uint64) error
	// Compact begins to drop the library's entries before index. It is repeated until Status shows the effect.
	Compact(group, index uint64) error
	// Receive takes what a peer has passed to Host.Send.
	Receive(group uint64, message []byte) error
	Status(group uint64) Status
	// Close stops a group. Nothing is applied after it has returned.
	Close(group uint64) error
	// Destroy removes the data of a closed group, if there is any.
	Destroy(group uint64) error
	// Stop releases the library after its groups have been closed.
	Stop() error
}

// Status is the library's view of a group.
type Status struct {
	First, Last uint64        // the indexes in its log, committed or not
	LoopAge     time.Duration // since its loop last turned, without SyncAge
	SyncAge     time.Duration // of the sync in progress
	Syncs       uint64        // since the process started, in all groups
}

// Host is what the library's callbacks call for one group. It is safe for concurrent use.
type Host interface {
	// SetLeader reports the leader, or 0, and the term, which must be durable (rule T1).
	SetLeader(leader, term uint64)
	// Apply takes ownership of a committed command. Indexes ascend, may have gaps, and may be replayed after a restart.
	// It blocks while the disk is far behind.
	Apply(index uint64, command []byte) error
	// Sync waits until the applied commands are durable, and returns the last index.
	Sync() (uint64, error)
	// Send queues a message of at most peers.MaxMessageBytes. It never blocks, and may lose the message.
	Send(to uint64, message []byte)
	// CatchUp returns once a peer has stored everything that was applied here. Call it before one of the library's
	// snapshots goes to that peer. The snapshot then needs no content.
	CatchUp(ctx context.Context, peer uint64) error
}
