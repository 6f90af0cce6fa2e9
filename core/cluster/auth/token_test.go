package auth

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/quorate/quorate/test/must"
)

type claims = map[string]any

func newKey(t *testing.T, id string) jose.JSONWebKey {
	_, private, err := ed25519.GenerateKey(nil)
	must.NoError(t, err)
	return jose.JSONWebKey{Key: private, KeyID: id, Algorithm: string(jose.EdDSA)}
}

// published returns a key set that also has a key of an unknown type.
func published(t *testing.T, key jose.JSONWebKey) []byte {
	encoded, err := json.Marshal(key.Public())
	must.NoError(t, err)
	return fmt.Appendf(nil, `{"keys": [{"kty": "future"}, %s]}`, encoded)
}

// mint returns a valid token with the changes applied; nil removes a claim.
func mint(t *testing.T, key jose.JSONWebKey, changes claims) string {
	all := claims{"sub": "4711", "name": "alice", "iss": "idp", "aud": "kafka", "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(all, changes)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(key.Algorithm), Key: key}, nil)
	must.NoError(t, err)
	token, err := jwt.Signed(signer).Claims(all).Serialize()
	must.NoError(t, err)
	return token
}

func verifier(t *testing.T, url string, audiences ...string) *Authenticator {
	tokens, err := NewTokens(TokenConfig{KeysURL: url, Refresh: time.Hour}, slog.New(slog.DiscardHandler))
	must.NoError(t, err)
	tokens = tokens.Expecting(func() Claims {
		return Claims{Issuer: "idp", Audiences: audiences, UserClaim: "name", ClockSkew: 10 * time.Minute}
	})
	return New(nil, tokens)
}

func TestTokens(t *testing.T) {
	t.Parallel()
	key := newKey(t, "one")
	var loads atomic.Int32
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		loads.Add(1)
		w.Write(published(t, key))
	}))
	defer provider.Close()
	a := verifier(t, provider.URL, "other", "kafka")
	good, now := mint(t, key, nil), time.Now().Unix()
	unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + strings.Split(good, ".")[1] + "."
	for _, tt := range []struct{ name, as, token, want string }{
		{"valid", "", good, ""},
		{"expired within the skew", "alice", mint(t, key, claims{"exp": now - 1}), ""},
		{"impersonation", "admin", good, "authorization id"},
		{"expired", "", mint(t, key, claims{"exp": now - 3600}), "expired"},
		{"not valid yet", "", mint(t, key, claims{"nbf": now + 3600}), "not valid yet"},
		{"no expiry", "", mint(t, key, claims{"exp": nil}), "no expiry"},
		{"no user", "", mint(t, key, claims{"name": nil}), "sub.claim.name"},
		{"other issuer", "", mint(t, key, claims{"iss": "x"}), "expected.issuer"},
		{"other audience", "", mint(t, key, claims{"aud": []string{"x"}}), "expected.audience"},
		{"no audience", "", mint(t, key, claims{"aud": nil}), "expected.audience"},
		{"other key", "", mint(t, newKey(t, "one"), nil), "invalid signature"},
		{"unsigned", "", unsigned, "not a JWT"},
		{"HMAC", "", mint(t, jose.JSONWebKey{Key: published(t, key), KeyID: "one", Algorithm: "HS256"}, nil), "not a JWT"},
	} {
		id, err := logIn(t, a, oauth.Auth{Zid: tt.as, Token: tt.token, Extensions: map[string]string{"trace": "1"}}.AsMechanism())
		if tt.want == "" && (err != nil || id.User != "alice" || id.Expires.Before(time.Now())) ||
			tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: got %v, %v; want the error %q", tt.name, id, err, tt.want)
		}
	}
	if n := loads.Load(); n != 1 {
		t.Errorf("the keys were loaded %d times, want once", n)
	}
	if _, err := verifier(t, provider.URL).CheckToken(t.Context(), good); err == nil {
		t.Error("a token with an audience was accepted, want an error because no audience is configured")
	}
}

// The test is not parallel, because it replaces the default transport to trust its provider.
func TestKeysOverHTTPS(t *testing.T) {
	key, mux := newKey(t, "one"), http.NewServeMux()
	provider, plain := httptest.NewTLSServer(mux), httptest.NewServer(mux)
	defer provider.Close()
	defer plain.Close()
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) { w.Write(published(t, key)) })
	for path, to := range map[string]string{"/moved": "/keys", "/loop": "/loop", "/downgrade": plain.URL + "/keys"} {
		mux.Handle(path, http.RedirectHandler(to, http.StatusFound))
	}
	check := func(path, want string) {
		t.Helper()
		id, err := verifier(t, provider.URL+path, "kafka").CheckToken(t.Context(), mint(t, key, nil))
		if got := fmt.Sprint(id.User, " ", err); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
	check("/keys", "failed to verify certificate")

	defer func(system http.RoundTripper) { http.DefaultTransport = system }(http.DefaultTransport)
	http.DefaultTransport = provider.Client().Transport
	check("/keys", "alice <nil>")
	check("/moved", "alice <nil>")
	check("/loop", "redirected too often")
	check("/downgrade", "without TLS")
	check("/missing", "404 Not Found")
}

func TestKeyRotation(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "keys.json")
	synctest.Test(t, func(t *testing.T) {
		old, fresh := newKey(t, "old"), newKey(t, "fresh")
		a := verifier(t, "file://"+path, "kafka")
		for _, step := range []struct {
			name  string
			file  []byte
			after time.Duration
			key   jose.JSONWebKey
			want  bool
		}{
			{"the first key", published(t, old), 0, old, true},
			{"no reload right after a load", published(t, fresh), 0, fresh, false},
			{"an unknown key causes a reload", published(t, fresh), loadPause, fresh, true},
			{"the replaced key", published(t, fresh), 0, old, false},
			{"the provider is broken", []byte("<html>"), time.Hour, fresh, true},
			{"the key is withdrawn", []byte(`{"keys": []}`), loadPause, fresh, false},
		} {
			must.NoError(t, os.WriteFile(path, step.file, 0o600))
			time.Sleep(step.after)
			if _, err := a.CheckToken(t.Context(), mint(t, step.key, nil)); (err == nil) != step.want {
				t.Errorf("%s: got %v, want accepted = %v", step.name, err, step.want)
			}
		}
	})
}

func TestParseKeysURL(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]bool{
		"keys.json": true, "file:keys.json": true, "file:/etc/keys.json": true, "https://idp.example/keys": true, "http://localhost:1/keys": true,
		"http://idp.example/keys": false, "https://me:pw@idp.example/": false, "file://keys.json": false, "ftp://idp.example/": false,
	} {
		if _, err := parseKeysURL(url); (err == nil) != want {
			t.Errorf("%s: got %v, want accepted = %v", url, err, want)
		}
	}
}
