package hashicorpraft

import (
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/testcert"
)

// newIssuer returns a function that signs certificates for 127.0.0.1 with a new authority.
func newIssuer() func(names ...string) *consensus.PeerTLS {
	ca := testcert.NewAuthority(testcert.Subject{CommonName: "peers"})
	return func(names ...string) *consensus.PeerTLS { return ca.Issue(testcert.Loopback(names...)).PeerTLS() }
}

func allow(who *consensus.PeerTLS, names ...string) *consensus.PeerTLS {
	who.AllowedSANs = names
	return who
}

func listenAs(t *testing.T, replica uint64, who *consensus.PeerTLS) *layer {
	t.Helper()
	return listenWith(t, consensus.StartConfig{ClusterID: "c", ReplicaID: replica, Peer: consensus.PeerEndpoint{Listen: "127.0.0.1:0", TLS: who}})
}

// connects reports whether a handshake between from and to succeeds. from knows to as replica 2.
func connects(t *testing.T, from, to *layer) bool {
	t.Helper()
	from.owner = func(raft.ServerAddress) uint64 { return 2 }
	conn, err := from.Dial(raft.ServerAddress(to.Addr().String()), 20*time.Second)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }() // only needed for one byte
	echoed := make(chan struct{})
	go func() {
		defer close(echoed)
		select {
		case in := <-to.accepted:
			_, _ = io.CopyN(in, in, 1) // if it fails, so does the read below
		case <-t.Context().Done():
		}
	}()
	if err := conn.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write([]byte{1}); err != nil {
		return false
	}
	_, err = io.ReadFull(conn, make([]byte, 1))
	return err == nil
}

func TestCertificateOfAnotherReplica(t *testing.T) {
	t.Parallel()
	issue, untrusted := newIssuer(), newIssuer()
	two := issue("replica-2.c")
	tests := []struct {
		name     string
		from, to *consensus.PeerTLS
		want     bool
	}{
		{"matching names", issue("replica-1.c"), two, true},
		{"no replica names", issue("brokers"), issue("brokers"), true},
		{"name from another cluster", issue("replica-9.d"), two, true},
		{"two names", issue("replica-9.c", "replica-1.c"), two, true},
		{"dialer has another replica's certificate", issue("replica-3.c"), two, false},
		{"listener has another replica's certificate", issue("replica-1.c"), issue("replica-3.c"), false},
		{"names configured, replica name missing", allow(issue("brokers"), "brokers"), allow(issue("brokers"), "brokers"), false},
		{"names configured", allow(issue("brokers", "replica-1.c"), "brokers"), allow(issue("brokers", "replica-2.c"), "brokers"), true},
		{"untrusted CA", untrusted("replica-1.c"), two, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := connects(t, listenAs(t, 1, tt.from), listenAs(t, 2, tt.to)); got != tt.want {
				t.Errorf("connected: %t, want %t", got, tt.want)
			}
		})
	}
}
