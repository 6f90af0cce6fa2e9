package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/coordinator/share/deadletter"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

// overlapping lists the calls that wait for replication.
var overlapping = []string{statestore.Call, deadletter.Call}

// envelopes lets the calls for share groups overlap. All others keep their order.
func (a *controllerAPI) envelopes(p *pipeline) beginFunc {
	inOrder, atOnce := handle(p, a.envelope), handleAtOnce(p, a.envelope)
	return func(ctx context.Context, s *Session, r *Request) Answer {
		if req, ok := r.Body.(*kmsg.EnvelopeRequest); ok && slices.Contains(overlapping, interbroker.CallName(req)) {
			return atOnce(ctx, s, r)
		}
		return inOrder(ctx, s, r)
	}
}

// envelope answers Envelope (key 58, KIP-590): a client request that another broker has forwarded
// because this broker leads the metadata log.
func (a *controllerAPI) envelope(ctx context.Context, _ *Session, req *kmsg.EnvelopeRequest) (*kmsg.EnvelopeResponse, error) {
	return a.controller.HandleForwarded(ctx, req), nil
}

// handleDirect passes a request from another broker on to the controller.
func (a *controllerAPI) handleDirect(_ context.Context, _ *Session, r *Request) Answer {
	return func(ctx context.Context) (protocol.Response, error) {
		resp := a.controller.HandleDirect(ctx, r.Body)
		resp.SetVersion(r.Version)
		return resp, nil
	}
}
