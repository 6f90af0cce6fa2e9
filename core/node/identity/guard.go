package identity

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/protocol"
)

// clientIDPrefix begins the client id of a broker that names its origin. Earlier releases and empty nodes name none.
const clientIDPrefix = "quorate/"

func (o origin) clientID() string { return clientIDPrefix + o.Founding + "/" + o.Incarnation }

func originOf(clientID string) (o origin, ok bool) {
	if rest, named := strings.CutPrefix(clientID, clientIDPrefix); named {
		o.Founding, o.Incarnation, ok = strings.Cut(rest, "/")
	}
	return o, ok
}

var errStarting = errors.New("this node is starting")

// guard is the handler of the cluster listener. It answers this package's calls, and hangs up on other foundings.
type guard struct {
	file   *file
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
	if o, named := originOf(r.ClientID); named && o.differs(g.file.get().origin) {
		return hangUp(fmt.Errorf("the broker belongs to another founding of the cluster: %.64s, not %s", o.name(), g.file.get().name()))
	}
	return g.broker.Begin(ctx, s, r)
}

func hangUp(reason error) server.Answer {
	return func(context.Context) (protocol.Response, error) { return nil, reason }
}
