package peers

import (
	"errors"
	"slices"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/testcert"
)

// named returns a self-signed identity for 127.0.0.1 and names, which trusts only itself.
func named(names ...string) *consensus.PeerTLS {
	return testcert.SelfSigned(testcert.Loopback(names...)).PeerTLS()
}

func secured(settings *consensus.PeerTLS) func(*Config) {
	return func(c *Config) { c.Start.Peer.TLS = settings }
}

func handshake(t *testing.T, from, to *Transport) error {
	conn, err := from.dial(t.Context(), newPeer(to.self, []string{to.Address()}, 1), streamConn)
	if err == nil {
		conn.Close()
	}
	return err
}

func TestPeersVerifyEachOther(t *testing.T) {
	t.Parallel()
	bound := func(names ...string) *consensus.PeerTLS {
		settings := named(names...)
		settings.AllowedSANs = []string{"brokers"}
		return settings
	}
	tests := []struct {
		name         string
		server, peer *consensus.PeerTLS
		trusted, ok  bool
	}{
		{"no replica names", named("a"), named("b"), true, true},
		{"named for this replica", named("replica-1.test"), named("replica-2.test"), true, true},
		{"named for another replica", named("replica-1.test"), named("replica-3.test"), true, false},
		{"named for another cluster", named("replica-1.test"), named("replica-2.other"), true, false},
		{"server named for another replica", named("replica-3.test"), named("replica-2.test"), true, false},
		{"bound, and both names match", bound("replica-1.test", "brokers"), bound("REPLICA-2.test", "brokers"), true, true},
		{"bound, a peer without a replica's name", bound("replica-1.test", "brokers"), named("brokers"), true, false},
		{"bound, a server without a replica's name", named("brokers"), bound("replica-2.test", "brokers"), true, false},
		{"bound, a peer without an allowed name", bound("replica-1.test", "brokers"), named("replica-2.test"), true, false},
		{"bound, a server without an allowed name", named("replica-1.test"), bound("replica-2.test", "brokers"), true, false},
		{"another ca", named("a"), named("b"), false, false},
		{"plaintext to tls", named("a"), nil, false, false},
		{"tls to plaintext", nil, named("b"), false, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.trusted {
				tt.server.CA = slices.Concat(tt.server.CA, tt.peer.CA)
				tt.peer.CA = tt.server.CA
			}
			if err := handshake(t, listen(t, 2, secured(tt.peer)), listen(t, 1, secured(tt.server))); (err == nil) != tt.ok {
				t.Errorf("dial: %v", err)
			}
		})
	}
}

// New certificates apply to new connections, and invalid ones change nothing.
func TestReloadPeerTLS(t *testing.T) {
	t.Parallel()
	before, after := named("before"), named("after")
	from, to := listen(t, 1, secured(before)), listen(t, 2, secured(before))
	for i, step := range []struct {
		who      *Transport
		settings consensus.PeerTLS
		want     error
		connects bool
	}{
		{listen(t, 3), *after, consensus.ErrUnsupported, true},
		{to, consensus.PeerTLS{CA: []byte("x")}, consensus.ErrInvalidArgument, true},
		{to, *after, nil, false},
		{from, *after, nil, true},
	} {
		if err := step.who.ReloadPeerTLS(step.settings); !errors.Is(err, step.want) {
			t.Errorf("step %d: got %v, want %v", i, err, step.want)
		}
		if err := handshake(t, from, to); (err == nil) != step.connects {
			t.Errorf("step %d: dial: %v", i, err)
		}
	}
}
