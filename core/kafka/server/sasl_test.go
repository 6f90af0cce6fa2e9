package server

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/auth"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

const password = "s3cret"

// startSASL connects to a server on which every user has the same password.
func startSASL(t *testing.T, change func(*Config)) (*harness, *client) {
	t.Helper()
	req, err := auth.PasswordRequest("", password)
	if err != nil {
		t.Fatal(err)
	}
	certificate, pool := testCertificate(t)
	h := start(t, func(c *Config) {
		c.Listeners[0].TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
		c.Listeners[0].SASL = []string{auth.Plain, auth.ScramSHA256}
		c.DrainTimeout, c.HandshakeTimeout = patience, 2*patience
		c.Authentication.Authenticator = auth.New(func(_ string, m metadata.ScramMechanism) (metadata.ScramCredential, bool) {
			u := req.Upsertions[m-1]
			return metadata.NewScramCredential(m, u.Salt, u.SaltedPassword, u.Iterations), true
		}, nil)
		if change != nil {
			change(c)
		}
	})
	return h, &client{tls.Client(h.dial(t, "clients"), &tls.Config{RootCAs: pool, ServerName: "127.0.0.1"}), t}
}

func handshake(mechanism string) []byte {
	return request(1, &kmsg.SASLHandshakeRequest{Mechanism: mechanism}, 1)
}

func plain(user, password string) []byte {
	return request(2, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00" + user + "\x00" + password)}, 1)
}

// wantCodes reads responses that begin with these error codes.
func (c *client) wantCodes(codes ...protocol.ErrorCode) {
	c.t.Helper()
	for i, want := range codes {
		if _, body := c.answer(); protocol.ErrorCode(binary.BigEndian.Uint16(body)) != want {
			c.t.Fatalf("response %d is %x, want %v", i, body, want)
		}
	}
}

func TestLogin(t *testing.T) {
	t.Parallel()
	h, c := startSASL(t, nil)
	c.send(handshake("GSSAPI"))
	c.wantCodes(protocol.UnsupportedSASLMechanism)
	for range maxLoginRequests { // re-authentication
		c.send(handshake(auth.Plain), plain("alice", password), request(3, &kmsg.MetadataRequest{}, 1))
		c.wantCodes(0, 0, 0)
		if s := <-h.handler.seen; s.Principal != "User:alice" || s.Host != "127.0.0.1" {
			t.Fatalf("got the session %+v", s)
		}
	}
}

func TestBareLogin(t *testing.T) {
	t.Parallel()
	for _, typed := range []string{password, "wrong"} {
		h, c := startSASL(t, nil)
		message := "\x00alice\x00" + typed
		c.send(request(1, &kmsg.SASLHandshakeRequest{Mechanism: auth.Plain}, 0), append([]byte{0, 0, 0, byte(len(message))}, message...))
		c.wantCodes(0)
		if typed != password {
			c.wantClosed()
			continue
		}
		var reply [4]byte
		if _, err := io.ReadFull(c, reply[:]); err != nil || reply != [4]byte{} {
			t.Fatalf("got %x, %v; want an empty message", reply, err)
		}
		c.send(request(3, &kmsg.MetadataRequest{}, 1))
		c.answer()
		if s := <-h.handler.seen; s.Principal != "User:alice" {
			t.Errorf("got the session %+v", s)
		}
	}
}

func TestRejectedLogins(t *testing.T) {
	t.Parallel()
	type codes = []protocol.ErrorCode
	hello, alice := handshake(auth.Plain), plain("alice", password)
	for _, tt := range []struct {
		log  string
		send [][]byte
		want codes
	}{
		{"Metadata without SASL", nil, nil},
		{"Produce without SASL", [][]byte{hello, request(1, &kmsg.ProduceRequest{}, 9)}, codes{0}},
		{"wrong password", [][]byte{hello, plain("alice", password+"!"), alice}, codes{0, protocol.SASLAuthenticationFailed}},
		{"without a SaslHandshake", [][]byte{alice}, codes{protocol.IllegalSASLState}},
		{"a second SaslHandshake", [][]byte{hello, hello}, codes{0, protocol.IllegalSASLState}},
		{"ApiVersions request of more than", [][]byte{{0, 1, 0, 1, 0, 18, 0, 3}}, nil},
		{"SASLAuthenticate request of more than", [][]byte{request(1, &kmsg.SASLHandshakeRequest{Mechanism: auth.Plain}, 0), {255, 0, 0, 0}}, codes{0}},
		{"re-authenticate as User:bob", [][]byte{hello, alice, hello, plain("bob", password)}, codes{0, 0, 0, protocol.SASLAuthenticationFailed}},
		{"re-authenticate with SCRAM", [][]byte{hello, alice, handshake(auth.ScramSHA256)}, codes{0, 0, protocol.IllegalSASLState}},
	} {
		t.Run(tt.log, func(t *testing.T) {
			t.Parallel()
			h, c := startSASL(t, nil)
			var all []byte
			for _, frame := range append(tt.send, request(9, &kmsg.MetadataRequest{}, 1)) {
				all = append(all, frame...)
			}
			began := time.Now()
			c.send(all)
			c.wantCodes(tt.want...)
			c.wantClosed()
			if took := time.Since(began); took < h.cfg.Authentication.FailureDelay {
				t.Errorf("closed after only %v", took)
			}
			h.stop()
			if log := h.log.String(); h.handler.begunCount() > 0 || !strings.Contains(log, tt.log) || strings.Contains(log, password) {
				t.Errorf("%d requests reached the handler; the log is %q", h.handler.begunCount(), log)
			}
		})
	}
}

func TestLoginIsBounded(t *testing.T) {
	t.Parallel()
	_, c := startSASL(t, nil)
	versions := request(1, &kmsg.ApiVersionsRequest{}, 0)
	for range maxLoginRequests {
		c.send(versions)
		c.wantCodes(0)
	}
	c.send(versions)
	c.wantClosed()

	h, _ := startSASL(t, func(c *Config) {
		c.Listeners[0].TLS, c.Listeners[0].SASL, c.HandshakeTimeout = nil, []string{auth.ScramSHA256}, 20*time.Millisecond
	})
	h.dial(t, "clients").wantClosed()
}

func TestSessionLifetime(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, tt := range []struct {
		token         time.Time
		setting, want time.Duration
	}{
		{time.Time{}, 0, 0},
		{time.Time{}, time.Hour, time.Hour},
		{now.Add(time.Minute), 0, time.Minute},
		{now.Add(time.Minute), time.Hour, time.Minute},
		{now.Add(time.Hour), time.Minute, time.Minute},
		{now.AddDate(1000, 0, 0), 0, longestSession},
	} {
		l := &login{cfg: &Authentication{MaxSession: func() time.Duration { return tt.setting }}}
		got := l.accept(auth.Identity{User: "alice", Expires: tt.token}, now)
		end := now.Add(tt.want)
		allowed := errors.Join(l.admit(protocol.KeyFetch, 1<<20, end), l.admit(kmsg.SASLHandshake.Int16(), 20, end.Add(time.Hour)))
		late := l.admit(protocol.KeyFetch, 20, end.Add(1))
		if got != tt.want.Milliseconds() || allowed != nil || (late == nil) != (tt.want == 0) {
			t.Errorf("%+v: got %d ms; in time: %v; late: %v", tt, got, allowed, late)
		}
	}
}
