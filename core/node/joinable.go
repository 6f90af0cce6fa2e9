package node

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/node/startupcheck"
)

const (
	// addressTimeout bounds one attempt to correct the node's address, and addressPause follows a failed one.
	addressTimeout = 10 * time.Second
	addressPause   = time.Second
)

// admitJoiners binds the cluster listener of a single node ahead of the broker. The node works without other brokers,
// so an address that it cannot bind is no reason to stop. Call release after the broker has stopped.
func (n *Node) admitJoiners() (release func()) {
	s := startupcheck.Socket{Key: "cluster/bind", Bind: n.broker.ClusterBind}
	if !n.cfg.Single() || s.Bind == "" || n.opts.Listen != nil {
		return func() {}
	}
	bound, err := net.Listen("tcp", s.Bind)
	if err != nil {
		n.unbound, n.broker.ClusterBind = s.Explain(err, n.cfg.Origins[s.Key]), ""
		n.log.Warn("other nodes cannot join this one", "error", n.unbound)
		return func() {}
	}
	n.broker.Server.Listen = func(address string) (net.Listener, error) {
		if address == s.Bind {
			return bound, nil
		}
		return net.Listen("tcp", address)
	}
	return func() { bound.Close() }
}

// watchForJoiners waits until the cluster of a node whose file names no peers has other brokers, or ctx ends. It fails
// if those cannot reach the node. Call it once the image is up to date.
func (n *Node) watchForJoiners(ctx context.Context, log *backendswitch.Log) error {
	for {
		img, newer := log.Image()
		for b := range img.Brokers() {
			if b.ID == n.cfg.Node.ID {
				continue
			}
			if n.unbound == nil {
				n.log.Warn("the cluster has grown, but this node's file names no other node: list them in cluster/peers and restart, or after losing its disk it would run as a second cluster until the others reach it", "other_node", b.ID)
			}
			return n.unbound
		}
		select {
		case <-newer:
		case <-ctx.Done():
			return nil
		}
	}
}

// keepReachable corrects the address at which the metadata log lists a single node. The log may date from
// a time when the node had no address for others, and a node that joins could not reach it there. It returns
// once that is done or ctx ends.
func (p *participant) keepReachable(ctx context.Context, log *backendswitch.Log, replica uint64) {
	for {
		leadership, changed := log.LeaderFor(consensus.Metadata)
		var retry <-chan time.Time
		if leadership.Role == consensus.LeaderReady {
			err := p.correctAddress(ctx, log, replica)
			if err == nil || ctx.Err() != nil {
				return
			}
			p.log.Warn("cannot correct this node's address in the metadata log; retrying", "error", err)
			retry = time.After(addressPause)
		}
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

func (p *participant) correctAddress(ctx context.Context, log *backendswitch.Log, replica uint64) error {
	g, _ := log.Generation()
	advertised, ok := p.backends.Advertised(g.Number)
	if !ok || g.Backend == configs.Solo || hasNoPort(advertised) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, addressTimeout)
	defer cancel()
	m, err := log.Members(ctx, consensus.Metadata)
	if err != nil {
		return err
	}
	for _, self := range m.Members {
		// With other members, the listed address may be the result of consensus set-address.
		if self.ReplicaID != replica || self.Address == advertised || len(m.Members) > 1 && !hasNoPort(self.Address) {
			continue
		}
		old := self.Address
		self.Address = advertised
		_, err := log.ChangeMembers(ctx, consensus.Metadata, m.ConfigIndex, []consensus.Change{{Op: consensus.SetAddress, Member: self}})
		if errors.Is(err, consensus.ErrUnsupported) {
			p.log.Warn("other nodes cannot join as voters: the consensus backend cannot change this node's address", "address", old)
			return nil
		}
		if err != nil {
			return err
		}
		p.log.Info("corrected this node's address in the metadata log", "from", old, "to", self.Address)
	}
	return nil
}

func hasNoPort(address string) bool { return strings.HasSuffix(address, ":0") }
