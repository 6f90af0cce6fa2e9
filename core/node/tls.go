package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/peertls"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/node/certificates"
	"github.com/quorate/quorate/core/node/configs"
)

// reloadWait bounds one handover of new certificates to the consensus plugin.
const reloadWait = 10 * time.Second

// listenerTLS returns the TLS configuration of a client or admin listener, and watches its
// files. name identifies them in the log.
func listenerTLS(name string, c configs.ListenerTLS, certs *certificates.Watcher) (*tls.Config, error) {
	files := certificates.Files{Cert: c.Cert, Key: c.Key}
	if c.ClientAuth != "none" { // cert-manager may leave an unused CA file empty
		files.CA = c.CA
	}
	m, err := files.Read()
	if err != nil {
		return nil, err
	}
	current := &atomic.Pointer[tls.Config]{}
	take := func(m certificates.Material) error {
		fresh, err := serverTLS(c, m)
		if err == nil {
			current.Store(fresh)
		}
		return err
	}
	if err := take(m); err != nil {
		return nil, err
	}
	certs.Add(name, files, m, func(_ context.Context, m certificates.Material) error {
		if _, err := m.Pair(); err != nil {
			return err
		}
		return take(m)
	})
	return newest(current), nil
}

func serverTLS(c configs.ListenerTLS, m certificates.Material) (*tls.Config, error) {
	pair, err := tls.X509KeyPair(m.Cert, m.Key)
	if err != nil {
		return nil, err
	}
	out := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}}
	switch c.ClientAuth {
	case "request":
		out.ClientAuth = tls.VerifyClientCertIfGiven
	case "require":
		out.ClientAuth = tls.RequireAndVerifyClientCert
	}
	out.ClientCAs, err = m.Authorities()
	return out, err
}

// newest returns a server configuration that loads current for every connection.
func newest(current *atomic.Pointer[tls.Config]) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return current.Load(), nil },
	}
}

// clusterTLS secures the traffic between brokers, if the config says so. The files
// are watched.
func clusterTLS(c *broker.Config, cluster configs.Cluster, certs *certificates.Watcher) error {
	if !cluster.TLS.Enabled() {
		return nil
	}
	server, client := &atomic.Pointer[tls.Config]{}, &atomic.Pointer[tls.Config]{}
	take := func(identity *consensus.PeerTLS) error {
		s, err := peertls.Server(identity)
		if err != nil {
			return err
		}
		cl, err := peertls.Client(identity, cluster.Advertise)
		if err != nil {
			return err
		}
		// The pool dials many brokers: it fills in each broker's name, unless a shared
		// name is configured.
		cl.ServerName = identity.ServerName
		server.Store(s)
		client.Store(cl)
		return nil
	}
	m, err := peerFiles(cluster.TLS).Read()
	if err != nil {
		return err
	}
	if err := take(peerTLS(cluster.TLS, m)); err != nil {
		return err
	}
	watchPeers("cluster/tls", cluster.TLS, m, certs, func(_ context.Context, fresh *consensus.PeerTLS) error { return take(fresh) })
	c.ClusterServerTLS, c.ClusterClientTLS = newest(server), client.Load()
	c.ClusterClientTLSNow = client
	return nil
}

// watchPluginTLS passes renewed certificates to a backend that was started with initial, until the result
// is called.
func watchPluginTLS(key string, c configs.PeerTLS, initial *consensus.PeerTLS, certs *certificates.Watcher, backend consensus.Client) (stop func()) {
	if initial == nil {
		return func() {}
	}
	m := certificates.Material{CA: initial.CA, Cert: initial.Cert, Key: initial.Key}
	return watchPeers(key, c, m, certs, func(ctx context.Context, fresh *consensus.PeerTLS) error {
		ctx, cancel := context.WithTimeout(ctx, reloadWait)
		defer cancel()
		err := backend.ReloadPeerTLS(ctx, *fresh)
		switch {
		case errors.Is(err, consensus.ErrUnavailable), errors.Is(err, consensus.ErrShuttingDown):
			return nil // the backend gets them when it restarts
		case errors.Is(err, consensus.ErrUnsupported):
			return fmt.Errorf("the consensus backend reads them only when it starts: restart the node (%w)", err)
		default:
			return err
		}
	})
}

func watchPeers(name string, c configs.PeerTLS, m certificates.Material, certs *certificates.Watcher, take func(context.Context, *consensus.PeerTLS) error) (stop func()) {
	return certs.Add(name, peerFiles(c), m, func(ctx context.Context, fresh certificates.Material) error {
		if err := fresh.CheckPeer(); err != nil {
			return err
		}
		return take(ctx, peerTLS(c, fresh))
	})
}

// readPeerTLS reads a node's peer identity, or returns nil if there is none.
func readPeerTLS(c configs.PeerTLS) (*consensus.PeerTLS, error) {
	if !c.Enabled() {
		return nil, nil
	}
	m, err := peerFiles(c).Read()
	if err != nil {
		return nil, err
	}
	return peerTLS(c, m), nil
}

// peerFiles returns no files if TLS is off.
func peerFiles(c configs.PeerTLS) certificates.Files {
	if !c.Enabled() {
		return certificates.Files{}
	}
	return certificates.Files{CA: c.CA, Cert: c.Cert, Key: c.Key}
}

func peerTLS(c configs.PeerTLS, m certificates.Material) *consensus.PeerTLS {
	return &consensus.PeerTLS{CA: m.CA, Cert: m.Cert, Key: m.Key, ServerName: c.ServerName, AllowedSANs: c.AllowedSANs}
}
