package hashicorpraft

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/peertls"
)

// identity is this replica's certificate and its requirements for peers.
type identity struct {
	peer   consensus.PeerTLS
	server *tls.Config
}

// reload sets the identity for new connections.
func (s *streams) reload(peer consensus.PeerTLS) error {
	peer.CA, peer.Cert, peer.Key = slices.Clone(peer.CA), slices.Clone(peer.Cert), slices.Clone(peer.Key)
	peer.AllowedSANs = slices.Clone(peer.AllowedSANs)
	server, err := peertls.Server(&peer)
	if err != nil {
		return fmt.Errorf("%w: %w", consensus.ErrInvalidArgument, err)
	}
	s.identity.Store(&identity{peer: peer, server: server})
	return nil
}

// client returns the TLS configuration for dialing replica at address. The replica is
// NoLeader if it is unknown.
func (i *identity) client(address, cluster string, replica uint64) (*tls.Config, error) {
	cfg, err := peertls.Client(&i.peer, address)
	if err != nil || replica == consensus.NoLeader {
		return cfg, err
	}
	names := cfg.VerifyConnection
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		if names != nil {
			if err := names(state); err != nil {
				return err
			}
		}
		return i.checkOwner(state, cluster, replica)
	}
	return cfg, nil
}

// secure performs the client handshake and closes conn if it fails.
func (i *identity) secure(ctx context.Context, conn net.Conn, address, cluster string, replica uint64) (net.Conn, error) {
	cfg, err := i.client(address, cluster, replica)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	secured := tls.Client(conn, cfg)
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return secured, nil
}

// checkOwner refuses another replica's certificate.
func (i *identity) checkOwner(state tls.ConnectionState, cluster string, replica uint64) error {
	return peertls.CheckReplica(state, cluster, replica, len(i.peer.AllowedSANs) > 0)
}
