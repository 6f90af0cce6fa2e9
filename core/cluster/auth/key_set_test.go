package auth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/quorate/quorate/test/must"
)

type members = map[string]any

// publish writes a key set with one key, after changing some of its members.
func publish(t *testing.T, key jose.JSONWebKey, changes members) (path string) {
	encoded, err := json.Marshal(key.Public())
	must.NoError(t, err)
	var all members
	must.NoError(t, json.Unmarshal(encoded, &all))
	maps.Copy(all, changes)
	encoded, err = json.Marshal(members{"keys": []any{all}})
	must.NoError(t, err)
	path = filepath.Join(t.TempDir(), "keys.json")
	must.NoError(t, os.WriteFile(path, encoded, 0o600))
	return path
}

func TestKeysInLooseForms(t *testing.T) {
	t.Parallel()
	r, err := rsa.GenerateKey(rand.Reader, minRSABits)
	must.NoError(t, err)
	e, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must.NoError(t, err)
	point, err := e.PublicKey.Bytes()
	must.NoError(t, err)
	cert, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, r.Public(), r)
	must.NoError(t, err)
	rsaKey, ecKey := jose.JSONWebKey{Key: r, KeyID: "one", Algorithm: "RS256"}, jose.JSONWebKey{Key: e, KeyID: "one", Algorithm: "ES256"}
	standard := base64.StdEncoding.EncodeToString
	for _, tt := range []struct {
		name    string
		key     jose.JSONWebKey
		changes members
		skipped string // the reason
	}{
		{"padding", rsaKey, members{"n": base64.URLEncoding.EncodeToString(r.N.Bytes())}, ""},
		{"standard alphabet, sign byte, line break", rsaKey, members{"n": standard(append([]byte{0}, r.N.Bytes()...)) + "\n"}, ""},
		{"lower case", rsaKey, members{"kty": "rsa", "alg": "rs256"}, ""},
		{"malformed extras", rsaKey, members{"x5t": "AB:CD", "x5c": []string{"?"}}, ""},
		{"only a certificate", rsaKey, members{"n": nil, "e": nil, "x5c": []string{standard(cert)}}, ""},
		{"coordinate with a sign byte", ecKey, members{"x": standard(append([]byte{0}, point[1:33]...))}, ""},
		{"new algorithm name", newKey(t, "one"), members{"alg": "Ed25519"}, ""},
		{"not base64", rsaKey, members{"n": "???"}, "its n is not base64"},
		{"no exponent", rsaKey, members{"e": nil}, "missing n/e"},
		{"wrong JSON type", rsaKey, members{"e": 65537}, "cannot unmarshal number"},
		{"too short", rsaKey, members{"n": standard(r.N.Bytes()[:64])}, "512 bits"},
		{"not on the curve", ecKey, members{"y": standard(point[1:33])}, "not on declared curve"},
		{"other curve", ecKey, members{"crv": "secp256k1"}, "not supported"},
		{"other algorithm", rsaKey, members{"alg": "RSA"}, "its algorithm"},
		{"secret", rsaKey, members{"kty": "oct"}, "shared secret"},
		{"encryption", rsaKey, members{"use": "enc"}, "encryption"},
	} {
		var log strings.Builder
		tokens, err := NewTokens(TokenConfig{
			KeysURL: publish(t, tt.key, tt.changes), // reloaded for every token
		}, slog.New(slog.NewTextHandler(&log, nil)))
		must.NoError(t, err)
		tokens = tokens.Expecting(func() Claims { return Claims{Audiences: []string{"kafka"}, UserClaim: "name"} })
		for range 2 {
			_, err = tokens.check(t.Context(), mint(t, tt.key, nil))
		}
		if tt.skipped == "" && err != nil || tt.skipped != "" && (!strings.Contains(fmt.Sprint(err), tt.skipped) || strings.Count(log.String(), tt.skipped) != 1) {
			t.Errorf("%s: got %v and the log %q, want the reason %q in the error and once in the log", tt.name, err, &log, tt.skipped)
		}
	}
}

func TestFilesThatAreNoKeySets(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"\n": "is empty", "-----BEGIN PUBLIC KEY-----": "in PEM", `{"kty": "RSA"}`: "single key",
		`{"jwks_uri": "https://idp.example/keys"}`: "https://idp.example/keys", `{"keys": [],}`: "invalid character", "{}": "no keys member",
	} {
		if _, err := parseKeySet([]byte(content)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
}

func TestRefusedTokensNameTheCause(t *testing.T) {
	t.Parallel()
	key := newKey(t, "one")
	a, good := verifier(t, publish(t, key, nil), "kafka"), mint(t, key, nil)
	for token, want := range map[string]string{
		good + "==":                             "<nil>",
		strings.Replace(good, ".", "=.", 1):     "padding",
		"Bearer " + good:                        "starts with Bearer",
		`{"access_token": "` + good + `"}`:      "JSON",
		"x7Yq":                                  "opaque",
		"a.b.c.d.e":                             "encrypted",
		mint(t, newKey(t, "two"), nil):          `"two" is not in the key set, which has ["one"]`,
		mint(t, key, claims{"name": 4711}):      "is not a string",
		mint(t, key, claims{"exp": time.Now()}): "malformed claims",
		mint(t, jose.JSONWebKey{Key: make([]byte, 32), Algorithm: "HS256"}, nil): `"HS256"`,
	} {
		if _, err := a.CheckToken(t.Context(), token); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(fmt.Sprint(err), token) {
			t.Errorf("%.20q: got %v, want %q without the token", token, err, want)
		}
	}
}
