package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// saslAuthenticate answers SaslAuthenticate (key 36) on a listener without SASL. On SASL listeners,
// package server answers it.
func (a *connectionAPI) saslAuthenticate(_ context.Context, s *Session, _ *kmsg.SASLAuthenticateRequest) (*kmsg.SASLAuthenticateResponse, error) {
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	resp.ErrorCode, resp.ErrorMessage = int16(protocol.IllegalSASLState), new("listener "+s.Listener+" does not use SASL")
	return resp, nil
}
