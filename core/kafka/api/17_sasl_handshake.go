package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// saslHandshake answers SaslHandshake (key 17) on a listener without SASL, as Kafka does. On SASL
// listeners, package server answers it.
func (a *connectionAPI) saslHandshake(context.Context, *Session, *kmsg.SASLHandshakeRequest) (*kmsg.SASLHandshakeResponse, error) {
	resp := kmsg.NewPtrSASLHandshakeResponse()
	resp.ErrorCode = int16(protocol.IllegalSASLState)
	return resp, nil
}
