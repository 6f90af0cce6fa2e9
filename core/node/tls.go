package node

import (
	"context"
	"crypto/tls"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/peertls"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/node/certreload"
	"github.com/quorate/quorate/core/node/configs"
)

// listenerTLS returns the TLS configuration of a client or admin listener, and watches its
// files. name identifies them in the log.
func listenerTLS(name string, c configs.ListenerTLS, certs *certreload.Watcher) (*tls.Config, error) {
	files := certreload.Files{Cert: c.Cert, Key: c.Key}
	if c.ClientAuth != "none" { // cert-manager may leave an unused CA file empty
		files.CA = c.CA
	}
	m, err := files.Read()
	if err != nil {
		return nil, err
	}
	current := &atomic.Pointer[tls.Config]{}
	take := func(m certreload.Material) error {
		fresh, err := serverTLS(c, m)
		if err == nil {
			current.Store(fresh)
		}
		return err
	}
	if err := take(m); err != nil {
		return nil, err
	}
	certs.Add(name, files, m, func(_ context.Context, m certreload.Material) error {
		if _, err := m.Pair(); err != nil {
			return err
		}
		return take(m)
	})
	return newest(current), nil
}

func serverTLS(c configs.ListenerTLS, m certreload.Material) (*tls.Config, error) {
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
func clusterTLS(c *broker.Config, cluster configs.Cluster, certs *certreload.Watcher) error {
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
	m, err := certreload.PeerFiles(cluster.TLS).Read()
	if err != nil {
		return err
	}
	if err := take(certreload.PeerIdentity(cluster.TLS, m)); err != nil {
		return err
	}
	certs.AddPeer("cluster/tls", cluster.TLS, m, func(_ context.Context, fresh *consensus.PeerTLS) error { return take(fresh) })
	c.ClusterServerTLS, c.ClusterClientTLS = newest(server), client.Load()
	c.ClusterClientTLSNow = client
	return nil
}
