package etcdraft

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/peertls"
)

// dial connects to p and sends the hello.
func (t *transport) dial(ctx context.Context, p *peer, kind connKind) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	address := p.nextAddress()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		p.failedAddress(address)
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	secured, err := t.greet(ctx, conn, p.id, address, kind)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		_ = conn.Close()
		p.failedAddress(address)
		return nil, fmt.Errorf("connect to %s: %w", address, err)
	}
	return secured, nil
}

func (t *transport) greet(ctx context.Context, conn net.Conn, to uint64, address string, kind connKind) (net.Conn, error) {
	if settings := t.tls.Load(); settings != nil {
		cfg, err := peertls.Client(settings, address)
		if err != nil {
			return nil, err
		}
		secured := tls.Client(conn, cfg)
		if err := secured.HandshakeContext(ctx); err != nil {
			return nil, err
		}
		if err := t.checkCertificate(secured, to, len(settings.AllowedSANs) > 0); err != nil {
			return nil, err
		}
		conn = secured
	}
	if err := writeHello(conn, hello{kind: kind, from: t.self, to: to, cluster: t.cluster, address: t.advertise}); err != nil {
		return nil, err
	}
	return conn, readAnswer(conn, to)
}

// checkCertificate refuses another replica's certificate. Unlike peertls.CheckReplica
// alone, it also refuses a certificate issued to a replica of another cluster.
func (t *transport) checkCertificate(conn *tls.Conn, replica uint64, nameRequired bool) error {
	state := conn.ConnectionState()
	if len(state.PeerCertificates) > 0 {
		for _, name := range state.PeerCertificates[0].DNSNames {
			nameRequired = nameRequired || strings.HasPrefix(strings.ToLower(name), "replica-")
		}
	}
	return peertls.CheckReplica(state, consensus.ClusterName(t.cluster), replica, nameRequired)
}
