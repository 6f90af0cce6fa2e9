// Package auth establishes who a client is: from a SCRAM proof or a password, both checked
// against the credentials in the metadata log, from a signed token, or from a certificate.
//
// It does not handle connections. Package server carries the SASL messages, package httpserver the HTTP
// headers, and package acl decides what an identity may do.
//
// Errors are written for the broker's log. They never contain a password, a proof or a token,
// but they reveal whether a user exists, so they must not be sent to the client.
package auth

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// The SASL mechanisms, as they are spelled on the wire.
const (
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
	Plain       = "PLAIN"
	OAuthBearer = "OAUTHBEARER"
)

// ParseMechanism returns the wire name of a mechanism, ignoring case and surrounding whitespace.
func ParseMechanism(text string) (string, error) {
	all := []string{ScramSHA256, ScramSHA512, Plain, OAuthBearer}
	name := strings.ToUpper(strings.TrimSpace(text))
	if !slices.Contains(all, name) {
		return "", fmt.Errorf("%q is not one of %s", text, strings.Join(all, ", "))
	}
	return name, nil
}

// Identity is an authenticated client.
type Identity struct {
	User    string
	Expires time.Time // zero if the identity never expires

	proof proof // zero unless the client has shown the password of a stored user
}

// Principal returns the identity's name in ACLs.
func (id Identity) Principal() string { return "User:" + id.User }

// Exchange is the server's side of one SASL authentication.
type Exchange interface {
	// Step returns the reply to a client message. The exchange is over when it
	// returns an identity or an error.
	Step(ctx context.Context, message []byte) (reply []byte, id *Identity, err error)
}

// Credentials looks up a user's current credential.
type Credentials func(user string, m metadata.ScramMechanism) (metadata.ScramCredential, bool)

// Authenticator checks clients' credentials. It is safe for concurrent use.
type Authenticator struct {
	credentials Credentials
	tokens      *Tokens
	decoyKey    []byte
	hashing     *hashQueue
	watchers    watchers
}

// New returns an Authenticator. If tokens is nil, it rejects every token.
func New(credentials Credentials, tokens *Tokens) *Authenticator {
	return &Authenticator{
		credentials: credentials,
		tokens:      tokens,
		decoyKey:    []byte(rand.Text()),
		hashing:     newHashQueue(max(1, runtime.GOMAXPROCS(0)/2)),
	}
}

// Start begins an exchange.
func (a *Authenticator) Start(mechanism string) (Exchange, error) {
	switch mechanism {
	case ScramSHA256:
		return &scramExchange{auth: a, mechanism: metadata.ScramSHA256, nonce: rand.Text()}, nil
	case ScramSHA512:
		return &scramExchange{auth: a, mechanism: metadata.ScramSHA512, nonce: rand.Text()}, nil
	case Plain:
		return oneStep(a.plain), nil
	case OAuthBearer:
		return oneStep(a.bearer), nil
	}
	return nil, fmt.Errorf("unknown SASL mechanism %.32q", mechanism)
}

// oneStep is an exchange of a single message.
type oneStep func(ctx context.Context, message string) (Identity, error)

// Step implements Exchange.
func (f oneStep) Step(ctx context.Context, message []byte) ([]byte, *Identity, error) {
	id, err := f(ctx, string(message))
	if err != nil {
		return nil, nil, err
	}
	return nil, &id, nil
}

var (
	errMalformed     = errors.New("malformed SASL message")
	errImpersonation = errors.New("the authorization id differs from the user")
	// errUnknownUser omits the name: it may be a password typed into the wrong field.
	errUnknownUser = errors.New("unknown user, or no credential for this mechanism")
)

func wrongPassword(user string) error { return fmt.Errorf("wrong password for user %q", user) }

// cutHeader splits off the GS2 header (RFC 5801), with which SCRAM and OAUTHBEARER begin.
// Channel binding is not offered, so a client that insists on it is rejected.
func cutHeader(message string) (authorizationID, rest string, err error) {
	parts := strings.SplitN(message, ",", 3)
	if len(parts) != 3 || parts[0] != "n" && parts[0] != "y" {
		return "", "", errMalformed
	}
	name, ok := strings.CutPrefix(parts[1], "a=")
	if !ok && name != "" {
		return "", "", errMalformed
	}
	return nameEscapes.Replace(name), parts[2], nil
}

var nameEscapes = strings.NewReplacer("=2C", ",", "=3D", "=")
