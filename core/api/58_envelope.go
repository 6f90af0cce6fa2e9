package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// envelope answers Envelope (key 58, KIP-590): a client request that another broker has forwarded
// because this broker leads the metadata log.
func (a *API) envelope(ctx context.Context, _ *Session, req *kmsg.EnvelopeRequest) (*kmsg.EnvelopeResponse, error) {
	return a.controller.HandleForwarded(ctx, req), nil
}
