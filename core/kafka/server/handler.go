package server

import (
	"context"
	"net/netip"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// Kind identifies a listener's audience, which decides the requests that it accepts.
type Kind int

// The kinds of listener.
const (
	Client  Kind = iota // Kafka clients
	Cluster             // the brokers of this cluster
)

// String returns "client" or "cluster".
func (k Kind) String() string {
	if k == Cluster {
		return "cluster"
	}
	return "client"
}

// Anonymous is the principal of a client on a listener without authentication.
const Anonymous = "User:ANONYMOUS"

// Session describes the sender of a request. It is immutable, so any goroutine may read it:
// when a connection authenticates or changes its client id, later requests get a new Session.
type Session struct {
	ID       uint64 // identifies the connection; unique in this process
	Listener string
	Kind     Kind
	Remote   netip.AddrPort
	Host     string // Remote's IP address, as ACLs and group members spell it

	// Principal is the authenticated identity, such as "User:alice", or Anonymous.
	Principal string

	ClientID                      string // from the request's header
	SoftwareName, SoftwareVersion string // from ApiVersions v3+ (KIP-511)
}

// Request is a decoded request. Produce and Fetch have their own codec; kmsg decodes the rest.
type Request struct {
	Key, Version  int16
	CorrelationID int32
	ClientID      string
	Size          int // on the wire, in bytes

	Body kmsg.Request // nil if one of the next two is set
	// Produce is still arriving: Begin reads it, partition by partition, and an Answer
	// must not. If the rest does not arrive, the connection ends, and the partitions that
	// Begin has appended stay appended.
	Produce *protocol.ProduceRequest
	Fetch   *protocol.FetchRequest
	// FirstProduce marks the first Produce request of a connection.
	FirstProduce bool
	// Unsupported marks an ApiVersions request of an unknown version. Its body was not
	// decoded, and the response is sent as version 0 (KIP-511).
	Unsupported bool
	// Malformed is set by Begin if the request decoded but violates the protocol. The
	// connection stays open and is throttled.
	Malformed bool
	// AnswerBytes is set by Begin to the estimated memory of a response that may be much
	// larger than its request. Large responses wait for their turn.
	AnswerBytes int
	// Readiness may be set by Begin for a Produce request. Its response can then share a send with the
	// one before it.
	Readiness Readiness
	// MayWait is set by Begin to how long the Answer may wait before it is overdue; see Server.HangUpOverdue.
	MayWait time.Duration

	conn *conn // nil unless the server created the Request
}

// Readiness reports whether a request's Answer would return without waiting.
type Readiness interface{ Ready() bool }

// Mute stops reading from the request's connection for d, at most 30 s (KIP-219). Any
// goroutine may call it. A response that implements kmsg.ThrottleResponse mutes the connection
// automatically; Mute is for other responses, and for requests without a response.
// Connections between brokers are never muted.
func (r *Request) Mute(d time.Duration) {
	if r.conn != nil {
		r.conn.throttle(kmsg.NameForKey(r.Key), d)
	}
}

// UnmuteWhen ends the connection's throttle as soon as lifted returns true. It replaces any
// earlier condition. The connection's reader polls lifted, which must not block.
func (r *Request) UnmuteWhen(lifted func() bool) {
	if r.conn != nil {
		r.conn.mute.lifted.Store(&lifted)
	}
}

// Delay is like Mute, but also delays the rest of this Produce request, and returns when reading may
// resume. Only Begin may call it, and only before it reads a partition, so that the wait holds no
// records in memory.
func (r *Request) Delay(ctx context.Context, d time.Duration) error {
	if r.conn == nil {
		return nil
	}
	r.Mute(d)
	r.conn.beginning.clear() // a throttled request is not overdue
	if err := r.conn.awaitUnmuted(ctx); err != nil {
		return err
	}
	r.conn.beginning.set(time.Now(), 0)
	return r.conn.allow(ctx, r.Size)
}

// Answer waits for and returns the response to a request. The connection's writer
// calls it exactly once, in the order of the requests. A nil response sends nothing (acks=0);
// an error is logged and closes the connection. The response is one of kmsg's or of
// package protocol. The server releases its records.
//
// ctx ends when the connection is gone, or the server stops or hangs up.
type Answer func(ctx context.Context) (protocol.Response, error)

// Handler processes the requests that the server reads.
type Handler interface {
	// Versions returns the range of versions that a listener of this kind accepts for the request
	// with this key. The server closes a connection that asks for anything else, ApiVersions
	// excepted.
	Versions(kind Kind, key int16) (minVersion, maxVersion int16, ok bool)
	// Begin starts a request. The connection's reader calls it, in the order of the
	// requests: it does what must happen in that order and must not wait for other
	// brokers or, except in Request.Delay, for time to pass. It never returns nil.
	//
	// The request may be kept, and its bytes are not reused, except those of Produce.
	Begin(ctx context.Context, s *Session, r *Request) Answer
}
