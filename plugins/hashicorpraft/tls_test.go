package hashicorpraft

import (
	"io"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/consensus/consensustest/testcert"
)

// selfSigned is a certificate for 127.0.0.1 that is its own authority.
func selfSigned() *consensus.PeerTLS { return testcert.SelfSigned(testcert.Loopback()).PeerTLS() }

func TestClusterOverTLS(t *testing.T) {
	t.Parallel()
	consensustest.Run(t, consensustest.Config{New: New, PeerTLS: selfSigned(), Only: "a follower gets the snapshot"})
}

func TestTLSListenerRefusesPlaintext(t *testing.T) {
	s := listenWith(t, consensus.StartConfig{ClusterID: "c", Peer: consensus.PeerEndpoint{Listen: "127.0.0.1:0", TLS: selfSigned()}})
	conn := dial(t, listenFor(t, "c"), s)
	if _, err := io.ReadAll(conn); err != nil {
		t.Logf("closed with %v", err)
	}
	s.streams.Close() // no connection was handed over, so there is nothing to accept
	select {
	case <-s.accepted:
		t.Fatal("plaintext was accepted")
	default:
	}
}
