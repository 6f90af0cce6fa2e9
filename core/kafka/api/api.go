package api

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/protocol"
)

// Config holds the broker settings that the APIs need.
type Config struct {
	BrokerID int32
	// Static holds the values from the broker's config file.
	Static metadata.Static
	// OffsetsPartitions applies to __consumer_offsets when it is created.
	OffsetsPartitions int32
	// Transactions holds the settings that __transaction_state is created with.
	Transactions InternalTopic
	// MaxFetchBytes bounds one fetch response, whatever the client asks for
	// (fetch.max.bytes). Default 55 MiB, as in Kafka.
	MaxFetchBytes int
	// FetchSessionSlots is the maximum number of incremental fetch sessions; 0 disables them. Default
	// 1000. Kafka: max.incremental.fetch.session.cache.slots.
	FetchSessionSlots int
	// RequestTimeout bounds how long a request without a timeout of its own may wait.
	RequestTimeout time.Duration
	// AdmitsAnonymous and HasLogins say whether there is a listener without a login, and one with. The APIs only report
	// these, so that health can compare the brokers.
	AdmitsAnonymous, HasLogins bool
}

// DefaultConfig returns Kafka's defaults. BrokerID and Static have none.
func DefaultConfig() Config {
	return Config{
		OffsetsPartitions: 50,
		Transactions:      InternalTopic{Partitions: 50, SegmentBytes: 100 << 20},
		MaxFetchBytes:     55 << 20,
		FetchSessionSlots: 1000,
		RequestTimeout:    30 * time.Second,
	}
}

// Controller handles the requests that only the active controller decides, locally or remotely.
type Controller interface {
	// Do returns once the decision is committed and visible in this broker's image.
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	// HandleForwarded answers a request forwarded by another broker (KIP-590).
	HandleForwarded(ctx context.Context, req *kmsg.EnvelopeRequest) *kmsg.EnvelopeResponse
	// HandleDirect answers the requests that brokers send to the controller without an envelope.
	HandleDirect(ctx context.Context, req kmsg.Request) kmsg.Response
	// Leader returns the active controller's broker id.
	Leader() (id int32, ok bool)
}

// API passes each request to the handler that a family has registered for it. It implements server.Handler, and is
// safe for concurrent use.
type API struct {
	table   *table
	creator *topicCreator
	lost    *atomic.Bool
}

// These are short names for the types in every handler's signature.
type (
	// Kind is the kind of listener that a request arrived on.
	Kind = server.Kind
	// Session describes the sender of a request.
	Session = server.Session
	// Request is a decoded request.
	Request = server.Request
	// Answer waits for the response to a request.
	Answer = server.Answer
)

// Clients reach Client listeners; only brokers reach the Cluster listener.
const (
	Client  = server.Client
	Cluster = server.Cluster
)

// Versions returns the versions of an API that a kind of listener serves.
func (a *API) Versions(kind Kind, key int16) (minVersion, maxVersion int16, ok bool) {
	e := a.table.byKey[key]
	if e == nil || !e.on(kind) {
		return 0, 0, false
	}
	return e.minVersion, e.maxVersion, true
}

// Begin starts a request. Requests on a connection are started one at a time, in order.
func (a *API) Begin(ctx context.Context, s *Session, r *Request) Answer {
	e := a.table.byKey[r.Key]
	if e == nil || !e.on(s.Kind) {
		err := fmt.Errorf("no handler for API key %d on listener %s", r.Key, s.Listener)
		return func(context.Context) (protocol.Response, error) { return nil, err }
	}
	r.MayWait = mayWait(r)
	return e.begin(ctx, s, r)
}
