package httpserver

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/testcert"
	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// selfSigned returns a client certificate, and the authorities that accept it.
func selfSigned(t *testing.T) (*x509.Certificate, *x509.CertPool) {
	t.Helper()
	c := testcert.SelfSigned(testcert.Subject{CommonName: "alice"})
	return c.Leaf, c.Pool()
}

func tcp(host string) net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(host), 9092))
}

// arrivingAt returns a request that has come to a local address. It opens no socket.
func arrivingAt(host string, cert *x509.Certificate) *http.Request {
	ctx := context.WithValue(context.Background(), http.LocalAddrContextKey, tcp(host))
	r := httptest.NewRequestWithContext(context.WithValue(ctx, connKey{}, &conn{}), http.MethodGet, "/", nil)
	r.Host, r.RemoteAddr = tcp(host).String(), tcp(host).String()
	if cert != nil {
		r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}, VerifiedChains: [][]*x509.Certificate{{cert}}}
	}
	return r
}

// only512 gives every user a credential for SCRAM-SHA-512 only.
func only512(_ string, m metadata.ScramMechanism) (metadata.ScramCredential, bool) {
	return metadata.ScramCredential{StoredKey: []byte("key")}, m == metadata.ScramSHA512
}

func newGate(t *testing.T, authenticate bool, listeners ...KafkaListener) (*Gate, *guarded) {
	g := serveGuarded(t, func(c *Config) { c.Authenticate = authenticate })
	g.setUsers()
	g.caughtUp.Store(true)
	return g.Gate(listeners, only512), g
}

func TestGateGrantsOnlyWhatAKafkaListenerWould(t *testing.T) {
	cert, authorities := selfSigned(t)
	stranger, _ := selfSigned(t)
	const loopback, alice, anonymous, refused = "127.0.0.1", "User:alice", "User:ANONYMOUS", ""
	requiring := &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: authorities}, nil
	}}
	open := func(host string) KafkaListener { return KafkaListener{Addr: tcp(host)} }
	sasl := func(mechanism string) KafkaListener { return KafkaListener{Addr: tcp(lan), SASL: []string{mechanism}} }
	mutual := KafkaListener{Addr: tcp(lan), TLS: requiring}
	both := KafkaListener{Addr: tcp(lan), TLS: requiring, SASL: []string{auth.Plain}}
	type on = []KafkaListener

	for _, tc := range []struct {
		name         string
		kafka        on
		authenticate bool
		at           string
		cert         *x509.Certificate
		proof        Proof
		want         string
	}{
		{"no login anywhere", on{open(loopback)}, false, loopback, nil, NoProof, anonymous},
		{"Kafka on every address", on{open("::")}, false, lan, nil, NoProof, anonymous},
		{"Kafka on the same address", on{open(lan)}, false, lan, nil, NoProof, anonymous},
		{"Kafka on loopback, the admin listener beyond", on{open(loopback)}, false, lan, nil, NoProof, refused},
		{"Kafka on another network", on{open("198.51.100.1")}, false, lan, nil, NoProof, refused},
		{"only Kafka needs a password", on{sasl(auth.ScramSHA512)}, false, loopback, nil, NoProof, refused},
		{"only Kafka needs a certificate", on{mutual}, false, loopback, nil, NoProof, refused},
		{"only the admin listener needs a user", on{open(loopback)}, true, loopback, nil, NoProof, refused},
		{"a password that only the admin listener takes", on{open(loopback)}, true, loopback, nil, Password, anonymous},
		{"a password", on{open(loopback), sasl(auth.ScramSHA512)}, true, loopback, nil, Password, alice},
		{"a password for another mechanism", on{sasl(auth.ScramSHA256)}, true, loopback, nil, Password, refused},
		{"a password where Kafka takes tokens", on{sasl(auth.OAuthBearer)}, true, loopback, nil, Password, refused},
		{"a password where Kafka takes certificates", on{mutual}, true, loopback, nil, Password, refused},
		{"a password and a certificate where Kafka takes only certificates", on{mutual}, true, loopback, cert, Password, refused},
		{"a password without the certificate that Kafka also needs", on{both}, true, loopback, nil, Password, refused},
		{"a password with it", on{both}, true, loopback, cert, Password, alice},
		{"a token", on{sasl(auth.OAuthBearer)}, true, loopback, nil, Token, alice},
		{"a token where Kafka takes passwords", on{sasl(auth.Plain)}, true, loopback, nil, Token, refused},
		{"a certificate", on{mutual}, false, lan, cert, Certificate, alice},
		{"a certificate that only the admin listener trusts", on{mutual}, false, lan, stranger, Certificate, refused},
		{"a certificate where Kafka also needs a password", on{both}, true, lan, cert, Certificate, refused},
		{"a certificate where Kafka asks for none", on{open(lan)}, true, lan, cert, Certificate, anonymous},
	} {
		t.Run(tc.name, func(t *testing.T) {
			gate, _ := newGate(t, tc.authenticate, tc.kafka...)
			login := Login{User: "alice", Proof: tc.proof, Fingerprint: gate.credentials.Fingerprint("alice")}
			p, err := gate.Admit(arrivingAt(tc.at, tc.cert), login)
			if p.Principal != tc.want || errors.Is(err, ErrNoLogin) != (tc.want == refused) {
				t.Errorf("got %q, %v; want %q", p.Principal, err, tc.want)
			}
		})
	}
}

func TestGateLogIn(t *testing.T) {
	gate, g := newGate(t, true, KafkaListener{Addr: tcp("::"), SASL: []string{auth.ScramSHA512, auth.OAuthBearer}})
	try := func(at, user, secret string, want error, failures int64) {
		t.Helper()
		w := httptest.NewRecorder()
		before := g.failures.Load()
		if _, err := gate.LogIn(w, arrivingAt(at, nil), user, secret); !errors.Is(err, want) || g.failures.Load()-before != failures {
			t.Errorf("%q with %q: got %v and %d failures, want %v and %d", user, secret, err, g.failures.Load()-before, want, failures)
		}
		if closes := w.Header().Get("Connection") == "close"; closes != (failures > 0) {
			t.Errorf("%q with %q: the connection closes: %v", user, secret, closes)
		}
	}
	try("127.0.0.1", "alice", "pw", nil, 0)
	try("127.0.0.1", "alice", "guess", ErrWrongPassword, 1)
	try("127.0.0.1", "", "not a token", ErrWrongToken, 1)
	try("192.0.2.1", "alice", "pw", ErrWrongPassword, 1)
	if ways := gate.Ways(arrivingAt("192.0.2.1", nil)); ways != (Ways{Unencrypted: true}) {
		t.Errorf("beyond loopback and without TLS, the gate offers %+v", ways)
	}
	g.tooFast.Store(true)
	try("127.0.0.1", "alice", "pw", ErrTooManyLogins, 0)
	g.caughtUp.Store(false)
	try("127.0.0.1", "alice", "pw", ErrStarting, 0)
}

func TestGateEndsExpiredTokens(t *testing.T) {
	gate, _ := newGate(t, true, KafkaListener{Addr: tcp("::"), SASL: []string{auth.OAuthBearer}})
	for left, want := range map[time.Duration]error{time.Hour: nil, -time.Second: ErrNoLogin} {
		login := Login{User: "alice", Expires: time.Now().Add(left), Proof: Token}
		if _, err := gate.Admit(arrivingAt("127.0.0.1", nil), login); !errors.Is(err, want) {
			t.Errorf("with %v left: got %v, want %v", left, err, want)
		}
	}
}

func TestGateIdentifiesCertificates(t *testing.T) {
	cert, _ := selfSigned(t)
	gate, _ := newGate(t, true)
	r := arrivingAt("127.0.0.1", cert)
	r.SetBasicAuth("meant for", "a proxy")
	if login, err := gate.Identify(httptest.NewRecorder(), r); login.User != "CN=alice" || login.Proof != Certificate {
		t.Errorf("got %+v, %v", login, err)
	}
}

func TestPrefersHTML(t *testing.T) {
	for accept, want := range map[string]bool{
		"text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8": true,
		"Text/HTML":                          true,
		"":                                   false,
		"*/*":                                false,
		"text/html;q=0":                      false,
		"application/json, text/html":        false,
		"text/html; q=0.5, application/json": false,
		"text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2": false, // Java
	} {
		if got := PrefersHTML(&http.Request{Header: http.Header{"Accept": {accept}}}); got != want {
			t.Errorf("%q: got %v", accept, got)
		}
	}
}
