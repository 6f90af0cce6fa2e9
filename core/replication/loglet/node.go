package loglet

import (
	"context"
	"errors"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// ErrRelaunch is returned by a Backend's OpenGroup and Run if its options do not suit its logs. That is no failure, because
// the next launch has others.
var ErrRelaunch = errors.New("the backend is returning to its former options")

// Node runs the backends that carry topics on this broker. They are apart from that of the metadata log.
type Node interface {
	// Offers returns the backends that the node knows, sorted by name, and a channel that is closed when they
	// change. It never blocks, and returns nil until they are known.
	Offers() ([]metadata.Offer, <-chan struct{})
	// Launch starts a backend without groups. The caller must run it.
	Launch(ctx context.Context, backend string) (Backend, error)
	// Stored returns the backends that have a directory for topics.
	Stored() ([]string, error)
	// Discard removes that directory. The backend has stopped.
	Discard(backend string) error
	// SetAside is like Discard, but keeps the data for the operator.
	SetAside(backend string) error
	// CopyAside is like SetAside, but the directory also stays in use.
	CopyAside(backend string) error
	// Groups returns the groups in that directory, by id.
	Groups(backend string) ([]StoredGroup, error)
	// Label replaces a group's labels durably. The backend has opened the group.
	Label(backend string, g consensus.GroupID, labels []Label) error
	// OnStore reports whether a backend, which need not be running, keeps its logs in an external store. It may have
	// to start the plugin to find out.
	OnStore(ctx context.Context, backend string) bool
	// Salvager returns nil if a backend's logs cannot be read without its peers.
	Salvager(backend string) Salvager
}

// A Salvager calls Salvage for a group of a backend that has stopped.
type Salvager func(g consensus.GroupID, sink Sink) error

// Backend is a launched backend whose groups come and go. *host.Host implements it.
type Backend interface {
	consensus.Client
	// Enqueue is like Propose, but never blocks. Proposals are sent in the order of the calls. p.Data is reused once
	// the entry has been delivered.
	Enqueue(p consensus.Proposal) <-chan consensus.Result
	// OpenGroup opens a group, now and after every restart of the plugin. It may be repeated.
	OpenGroup(ctx context.Context, spec consensus.GroupSpec) error
	// DestroyGroup removes a group and its data, if there is any.
	DestroyGroup(ctx context.Context, g consensus.GroupID) error
	// RetireGroup is like DestroyGroup, and also removes the log from the backend's external store, although other
	// members still have the group.
	RetireGroup(ctx context.Context, g consensus.GroupID) error
	// Run supervises the backend until ctx ends or it fails permanently, and stops it.
	Run(ctx context.Context) error
}
