package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/coordinator/share/progress"
)

// beginEnvelope lets the calls for share groups overlap, because each waits for replication. All others keep their order.
func beginEnvelope(ctx context.Context, a *API, s *Session, r *Request) Answer {
	if req, ok := r.Body.(*kmsg.EnvelopeRequest); ok && interbroker.CallName(req) == progress.Call {
		return handleAtOnce((*API).envelope)(ctx, a, s, r)
	}
	return handle((*API).envelope)(ctx, a, s, r)
}

// envelope answers Envelope (key 58, KIP-590): a client request that another broker has forwarded
// because this broker leads the metadata log.
func (a *API) envelope(ctx context.Context, _ *Session, req *kmsg.EnvelopeRequest) (*kmsg.EnvelopeResponse, error) {
	return a.controller.HandleForwarded(ctx, req), nil
}
