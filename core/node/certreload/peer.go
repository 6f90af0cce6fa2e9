package certreload

import (
	"context"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/node/configs"
)

// AddPeer is like Add for the identity that a node shows to its peers.
func (w *Watcher) AddPeer(name string, c configs.PeerTLS, m Material, take func(context.Context, *consensus.PeerTLS) error) (stop func()) {
	return w.Add(name, PeerFiles(c), m, func(ctx context.Context, fresh Material) error {
		if err := fresh.CheckPeer(); err != nil {
			return err
		}
		return take(ctx, PeerIdentity(c, fresh))
	})
}

// ReadPeer reads a node's peer identity, or returns nil if there is none.
func ReadPeer(c configs.PeerTLS) (*consensus.PeerTLS, error) {
	if !c.Enabled() {
		return nil, nil
	}
	m, err := PeerFiles(c).Read()
	if err != nil {
		return nil, err
	}
	return PeerIdentity(c, m), nil
}

// PeerFiles returns the files of a peer identity, or none if TLS is off.
func PeerFiles(c configs.PeerTLS) Files {
	if !c.Enabled() {
		return Files{}
	}
	return Files{CA: c.CA, Cert: c.Cert, Key: c.Key}
}

// PeerIdentity combines the settings of a peer identity with the content of its files.
func PeerIdentity(c configs.PeerTLS, m Material) *consensus.PeerTLS {
	return &consensus.PeerTLS{CA: m.CA, Cert: m.Cert, Key: m.Key, ServerName: c.ServerName, AllowedSANs: c.AllowedSANs}
}
