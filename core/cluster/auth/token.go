package auth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// TokenConfig says where the keys that sign JSON web tokens are. Its fields and those of Claims are Kafka's settings under
// sasl.oauthbearer (KIP-768).
type TokenConfig struct {
	KeysURL string        // jwks.endpoint.url
	Refresh time.Duration // jwks.endpoint.refresh.ms
}

// Claims says which tokens with a valid signature are accepted.
type Claims struct {
	Issuer    string        // expected.issuer; if empty, any issuer is accepted
	Audiences []string      // expected.audience; if empty, tokens must have no audience
	UserClaim string        // sub.claim.name
	ClockSkew time.Duration // clock.skew.seconds
}

// Tokens verifies JSON web tokens. It is safe for concurrent use.
type Tokens struct {
	expected func() Claims
	keys     *keyCache
}

// Expecting returns a verifier that accepts the tokens which match the present result of claims. It is nil if t is.
func (t *Tokens) Expecting(claims func() Claims) *Tokens {
	if t == nil {
		return nil
	}
	return &Tokens{expected: claims, keys: t.keys}
}

// NewTokens returns a verifier, which must be completed with Expecting. It fetches the keys when the first token arrives, so a node
// can start while the identity provider is down.
func NewTokens(cfg TokenConfig, log *slog.Logger) (*Tokens, error) {
	source, err := parseKeysURL(cfg.KeysURL)
	if err != nil {
		return nil, fmt.Errorf("sasl.oauthbearer.jwks.endpoint.url: %w", err)
	}
	return &Tokens{keys: newKeyCache(source, cfg.Refresh, log.With("component", "auth"))}, nil
}

// algorithms are all asymmetric: with HMAC, anyone who knows a published key could sign.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

// CheckToken verifies a token's signature and claims.
func (a *Authenticator) CheckToken(ctx context.Context, token string) (Identity, error) {
	if a.tokens == nil {
		return Identity{}, errors.New("tokens are not accepted: sasl.oauthbearer.jwks.endpoint.url is not set")
	}
	return a.tokens.check(ctx, token)
}

func (t *Tokens) check(ctx context.Context, text string) (Identity, error) {
	token, err := jwt.ParseSigned(strings.TrimRight(text, "="), algorithms) // a signature's padding is not signed
	if err != nil {                                                         // not wrapped, because it may quote the token
		return Identity{}, fmt.Errorf("the token is not a JWT signed with RSA, ECDSA or Ed25519: %s", whyMalformed(text, err))
	}
	header := token.Headers[0]
	keys, err := t.keys.find(ctx, header.KeyID)
	if err != nil {
		return Identity{}, err
	}
	refusal := fmt.Errorf("the token is signed with %s, but its key %.64q is for %s", header.Algorithm, header.KeyID, keys[0].Algorithm)
	for _, key := range keys {
		if key.Algorithm != "" && !strings.EqualFold(key.Algorithm, header.Algorithm) {
			continue
		}
		if token.Claims(key) != nil {
			refusal = errors.New("the token has an invalid signature")
			continue
		}
		var registered jwt.Claims
		var all map[string]any
		if err := token.UnsafeClaimsWithoutVerification(&registered, &all); err != nil { // verified above
			return Identity{}, fmt.Errorf("the token has malformed claims: %w", err)
		}
		return t.expected().identify(registered, all)
	}
	return Identity{}, refusal
}

// whyMalformed describes a token that cannot be parsed, without quoting it.
func whyMalformed(text string, err error) string {
	if unexpected, ok := errors.AsType[*jose.ErrUnexpectedSignatureAlgorithm](err); ok {
		return fmt.Sprintf("its algorithm is %.16q", unexpected.Got)
	}
	switch parts := strings.Count(text, ".") + 1; {
	case strings.HasPrefix(strings.ToLower(text), "bearer "):
		return "it starts with Bearer, which the client adds itself"
	case strings.HasPrefix(text, "{") || strings.HasPrefix(text, `"`):
		return "it is JSON; send only the value of access_token, without quotes"
	case parts == 5:
		return "it is encrypted; have the provider issue signed tokens"
	case parts != 3:
		return "it is opaque or cut short; have the provider issue JWT access tokens"
	case strings.ContainsAny(text, "=+/"):
		return "it has padding or standard base64, which RFC 7515 forbids"
	}
	return "its encoding or header is damaged"
}

// identify checks the claims of a token whose signature is valid.
func (want Claims) identify(claims jwt.Claims, all map[string]any) (Identity, error) {
	user, isText := all[want.UserClaim].(string)
	err := claims.ValidateWithLeeway(jwt.Expected{Issuer: want.Issuer, AnyAudience: want.Audiences}, want.ClockSkew)
	switch {
	case !isText && all[want.UserClaim] != nil:
		return Identity{}, fmt.Errorf("the token's claim %q is not a string; see sasl.oauthbearer.sub.claim.name", want.UserClaim)
	case strings.TrimSpace(user) == "":
		return Identity{}, fmt.Errorf("the token has no claim %q; see sasl.oauthbearer.sub.claim.name", want.UserClaim)
	case claims.Expiry == nil:
		return Identity{}, fmt.Errorf("the token of %q has no expiry", user)
	case errors.Is(err, jwt.ErrInvalidIssuer):
		return Identity{}, fmt.Errorf("the token of %q was issued by %q; see sasl.oauthbearer.expected.issuer", user, claims.Issuer)
	case errors.Is(err, jwt.ErrInvalidAudience), len(claims.Audience) > 0 && len(want.Audiences) == 0:
		return Identity{}, fmt.Errorf("the token of %q is meant for %q; see sasl.oauthbearer.expected.audience", user, claims.Audience)
	case err != nil:
		return Identity{}, fmt.Errorf("the token of %q: %w", user, err)
	}
	return Identity{User: user, Expires: claims.Expiry.Time().Add(want.ClockSkew)}, nil
}

// bearer checks an OAUTHBEARER message (RFC 7628) and ignores its extensions (KIP-342).
//
// A bad token fails at once. The RFC sends an error challenge first, but Kafka's protocol has
// an error code for the purpose, and clients that expect no challenge mistake it for success.
func (a *Authenticator) bearer(ctx context.Context, message string) (Identity, error) {
	authorizationID, pairs, err := cutHeader(message)
	if err != nil {
		return Identity{}, err
	}
	_, value, _ := strings.Cut(pairs, "\x01auth=")
	value, _, ended := strings.Cut(value, "\x01")
	scheme, token, _ := strings.Cut(value, " ")
	if !ended || !strings.EqualFold(scheme, "Bearer") {
		return Identity{}, errMalformed
	}
	id, err := a.CheckToken(ctx, strings.TrimSpace(token))
	if err == nil && authorizationID != "" && authorizationID != id.User {
		return Identity{}, errImpersonation
	}
	return id, err
}
