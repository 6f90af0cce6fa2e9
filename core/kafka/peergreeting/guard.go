package peergreeting

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/protocol"
)

var errStarting = errors.New("this node is starting")

// Guard returns a handler that answers calls itself, and passes other requests to broker. It hangs up on a client whose
// id fails check.
func Guard(broker server.Handler, calls interbroker.Calls, check func(clientID string) error) server.Handler {
	return guard{check: check, calls: calls, broker: broker}
}

type guard struct {
	check  func(clientID string) error
	calls  interbroker.Calls
	broker server.Handler // nil until the broker runs
}

// Versions implements server.Handler.
func (g guard) Versions(kind server.Kind, key int16) (minVersion, maxVersion int16, ok bool) {
	if g.broker == nil {
		return 0, 0, key == int16(kmsg.Envelope)
	}
	return g.broker.Versions(kind, key)
}

// Begin implements server.Handler.
func (g guard) Begin(ctx context.Context, s *server.Session, r *server.Request) server.Answer {
	if req, ok := r.Body.(*kmsg.EnvelopeRequest); ok && g.calls[interbroker.CallName(req)] != nil {
		return func(ctx context.Context) (protocol.Response, error) { return g.calls.Answer(ctx, req), nil }
	}
	if g.broker == nil {
		return hangUp(errStarting)
	}
	if err := g.check(r.ClientID); err != nil {
		return hangUp(err)
	}
	return g.broker.Begin(ctx, s, r)
}

func hangUp(reason error) server.Answer {
	return func(context.Context) (protocol.Response, error) { return nil, reason }
}
