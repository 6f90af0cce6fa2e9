package backend

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/peertls"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/datadir"
	"github.com/quorate/quorate/core/node/startupcheck"
)

// CanJoin returns why this node, which has no log yet, cannot run a replica of g.
func (md *Metadata) CanJoin(ctx context.Context, g backendswitch.Generation) error {
	r, err := md.resolver(md.Config.Current())
	if err != nil {
		return err
	}
	r.logs.First = g.Backend // a node's first log listens at consensus/peer
	d, err := r.merged(g)
	if err != nil {
		return err
	}
	if _, err := r.prober().check(ctx, &d); err != nil {
		return err
	}
	spec, err := hostSpec(r.cfg, d)
	if err != nil {
		return err
	}
	replica, err := datadir.ReplicaOf(md.Dir.Path, startupcheck.Identity(r.cfg))
	if err != nil {
		return err
	}
	if err := fitsReplica(spec.Start.Peer.TLS, r.cfg.Cluster.ID, replica.ID); err != nil {
		return fmt.Errorf("%s: %w", d.tlsKey(), err)
	}
	return peerSocket(d, spec.Start.Peer.Listen).Check(ctx, r.cfg)
}

// fitsReplica returns why the members would refuse a certificate from a replica. A node that has
// yet to join has the id 0.
func fitsReplica(identity *consensus.PeerTLS, cluster string, replica uint64) error {
	if identity == nil || replica == 0 {
		return nil
	}
	pair, err := tls.X509KeyPair(identity.Cert, identity.Key)
	if err != nil {
		return err
	}
	return peertls.CheckReplica(tls.ConnectionState{PeerCertificates: []*x509.Certificate{pair.Leaf}}, cluster, replica, false)
}

// AddressFor returns where a new replica of g would be reached. CanJoin reports the errors.
func (md *Metadata) AddressFor(g backendswitch.Generation) string {
	r, err := md.resolver(md.Config.Current())
	if err != nil {
		return ""
	}
	r.logs.First = g.Backend
	d, _ := r.merged(g)
	peer, _ := peerOf(r.cfg, d)
	return peer.Advertise
}

// Advertised returns the address of a generation's running backend. It is empty if the backend has no peers.
func (md *Metadata) Advertised(generation uint64) (address string, running bool) {
	p, ok := md.processes.find(func(p *member) bool { return p.Number == generation })
	if !ok {
		return "", false
	}
	return p.advertise, true
}
