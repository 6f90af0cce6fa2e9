package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/protocol"
)

// Limits on what a client may send before it has authenticated. Config.HandshakeTimeout bounds the time.
const (
	maxLoginBytes    = 64 << 10 // per request
	maxLoginRequests = 10
)

// errLogin is wrapped in every error that closes a connection because it is not authenticated.
var errLogin = errors.New("authentication failed")

// login is the SASL state of a connection. It makes the decisions; sasl.go does the I/O. Only the
// connection's reader uses it.
type login struct {
	cfg     *Authentication
	offered []string // mechanisms

	requests  int // since the last success
	mechanism string
	exchange  auth.Exchange // nil unless an exchange is in progress
	bare      bool          // SASL messages are not wrapped in requests (SaslHandshake v0)

	principal string    // empty until the first success
	expires   time.Time // zero: never
	failure   error     // ends the connection once the response is sent
}

func isSASL(key int16) bool {
	return key == kmsg.SASLHandshake.Int16() || key == kmsg.SASLAuthenticate.Int16()
}

// admit accepts or rejects a request based on its first bytes.
func (l *login) admit(key int16, size int, now time.Time) error {
	if l.principal != "" && !isSASL(key) {
		if !l.expires.IsZero() && now.After(l.expires) {
			return fmt.Errorf("%w: the session of %s has expired, and the client did not re-authenticate", errLogin, l.principal)
		}
		return nil
	}
	l.requests++
	switch {
	case !isSASL(key) && key != protocol.KeyAPIVersions:
		return fmt.Errorf("%w: the client sent %s without SASL; check its security.protocol", errLogin, kmsg.NameForKey(key))
	case size > maxLoginBytes:
		return fmt.Errorf("%w: %s request of more than %d bytes", errLogin, kmsg.NameForKey(key), maxLoginBytes)
	case l.requests > maxLoginRequests:
		return fmt.Errorf("%w: not complete after %d requests", errLogin, maxLoginRequests)
	}
	return nil
}

// handshake selects the mechanism. A client that requests an unsupported mechanism may try another.
func (l *login) handshake(req *kmsg.SASLHandshakeRequest) *kmsg.SASLHandshakeResponse {
	resp := kmsg.NewPtrSASLHandshakeResponse()
	resp.SupportedMechanisms = l.offered
	var err error
	switch {
	case l.exchange != nil:
		err = errors.New("a second SaslHandshake during an exchange")
	case !slices.Contains(l.offered, req.Mechanism):
		resp.ErrorCode = int16(protocol.UnsupportedSASLMechanism)
	case l.principal != "" && req.Mechanism != l.mechanism:
		err = fmt.Errorf("%s tried to re-authenticate with %s", l.principal, req.Mechanism)
	default:
		l.mechanism, l.bare = req.Mechanism, req.Version == 0
		l.exchange, err = l.cfg.Authenticator.Start(req.Mechanism)
	}
	if err != nil {
		l.failure, resp.ErrorCode = err, int16(protocol.IllegalSASLState)
	}
	return resp
}

// step passes a message to the exchange. It returns an identity once the client has authenticated.
func (l *login) step(ctx context.Context, message []byte) (resp *kmsg.SASLAuthenticateResponse, _ *auth.Identity) {
	resp = kmsg.NewPtrSASLAuthenticateResponse()
	if l.exchange == nil {
		l.failure = errors.New("SaslAuthenticate without a SaslHandshake")
		resp.ErrorCode, resp.ErrorMessage = int16(protocol.IllegalSASLState), new(l.failure.Error())
		return resp, nil
	}
	reply, id, err := l.exchange.Step(ctx, message)
	if id != nil && l.principal != "" && id.Principal() != l.principal {
		err = fmt.Errorf("%s tried to re-authenticate as %s", l.principal, id.Principal())
	}
	if err != nil {
		l.failure = fmt.Errorf("%s: %w", l.mechanism, err)
		resp.ErrorCode = int16(protocol.SASLAuthenticationFailed)
		resp.ErrorMessage = new("Authentication failed: invalid credentials for " + l.mechanism) // the same message, whatever the cause
		return resp, nil
	}
	resp.SASLAuthBytes = reply
	if id != nil {
		resp.SessionLifetimeMillis = l.accept(*id, time.Now())
	}
	return resp, id
}

// longestSession caps the session lifetime, so that a token that is valid for years does not
// overflow clients' timers.
const longestSession = 24 * 24 * time.Hour

// accept starts a session and returns its lifetime in milliseconds, or 0 if it never expires (KIP-368).
func (l *login) accept(id auth.Identity, now time.Time) int64 {
	l.principal, l.expires = id.Principal(), time.Time{}
	l.exchange, l.bare, l.requests = nil, false, 0
	var limit time.Duration
	if l.cfg.MaxSession != nil {
		limit = l.cfg.MaxSession()
	}
	if id.Expires.IsZero() && limit == 0 {
		return 0
	}
	lifetime := longestSession
	if !id.Expires.IsZero() {
		lifetime = min(lifetime, id.Expires.Sub(now))
	}
	if limit > 0 {
		lifetime = min(lifetime, limit)
	}
	l.expires = now.Add(lifetime)
	return max(1, lifetime.Milliseconds())
}
