package stalediskguard

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/core/storage/disk"
)

// Config is a node's configuration.
type Config struct {
	membership.Node
	// Join prevents an empty directory from founding a cluster.
	Join bool
	// Founded guards against founding a cluster twice. Set it if a cluster may exist although no peer shows one. A founding
	// then needs every founder, and waits while Founded returns an error.
	Founded func() error
	// TakeOver lets the directory rejoin although the cluster knows the node at another address.
	TakeOver bool
	// ListenEarly opens the cluster listener and answers calls on it. It is nil if the node has no such listener. Bind and
	// Advertise are the listener's addresses.
	ListenEarly     func(context.Context, interbroker.Calls) (EarlyListener, error)
	Bind, Advertise string
	FS              disk.FS // nil: the operating system's
	DataDir         string
	// ReplicaAddresses holds the addresses of this node's replicas of the metadata log, by generation.
	ReplicaAddresses map[uint64]string
	// LogDir, if set, returns the directory of the metadata log, which may be on a disk of its own.
	LogDir func() (string, error)
	// CanRejoin, if set, returns an error if Directory.Join would be unable to set the logs aside.
	CanRejoin func() error
	// Patience is how long a majority waits for the other voters before it starts without them.
	Patience time.Duration
}

// EarlyListener is the cluster listener of a node whose broker does not run yet.
type EarlyListener interface {
	// HandOver stops answering, and returns the socket, which stays bound.
	HandOver() net.Listener
	Close() error
}

// founders returns the nodes with which this one would found a cluster, or none if it would join one.
func (c Config) founders() []int32 {
	founders := membership.Founders(c.Peers)
	if len(founders) == 0 {
		founders = []int32{c.BrokerID}
	}
	if c.Join || c.Role == membership.Observer || !slices.Contains(founders, c.BrokerID) {
		return nil
	}
	return founders
}

// foundingForbidden returns an error if founding a cluster is currently not allowed.
func (c Config) foundingForbidden() error {
	if c.Founded == nil {
		return nil
	}
	return c.Founded()
}

// Local is what a data directory says about itself.
type Local struct {
	Replica  uint64 // 0 if the directory is empty
	Observer bool
	// Joining is set from the admission of a replica until it has its final role.
	Joining     bool
	Incarnation string
	// Backend is the backend of the current metadata log.
	Backend string
	// Addresses are the cluster listeners that the node has stored outside the identity file, by node.
	Addresses map[int32]string
	// Fault is why the replica cannot be used, if that is already known.
	Fault error
	// LogPosition is stored with the current metadata log. It may be nil.
	LogPosition LogPosition
}

// Directory records durably what Enter has decided.
type Directory interface {
	// Found records that the node is a founder of an incarnation. Its replica id is then its node id.
	Found(incarnation string) error
	// Join sets the logs of all consensus backends aside, if there are any, and records the admission. Partitions stay.
	Join(membership.Admission) error
	// CanRun returns an error if the node cannot run a replica of the generation.
	CanRun(context.Context, observer.Generation) error
}

// ErrRefused is wrapped by every refusal to let a data directory into the cluster. A restart does not help.
var ErrRefused = errors.New("the data directory has no place in the cluster")

type refusedError struct{ error }

func (e refusedError) Unwrap() []error { return []error{ErrRefused, e.error} }

func refusal(format string, args ...any) error { return refusedError{fmt.Errorf(format, args...)} }
