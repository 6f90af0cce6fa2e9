package compare

import (
	"context"
	"slices"

	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
)

// connect puts a proxy in front of each replica. A replica may dial before its pid is known, so the proxies hold
// connections until launched is closed. Replicas in this process share a pid, so each gets proxies of its own.
func (g *group) connect(listening map[uint64]string, inProcess bool, launched <-chan struct{}) error {
	pids := func() map[uint64]int {
		<-launched
		pids := map[uint64]int{}
		for n, client := range g.clients {
			pids[uint64(n+1)] = client.Health().PID
		}
		return pids
	}
	if inProcess {
		pids = nil
	}
	g.network = faultproxy.New(pids)
	g.stops = append(g.stops, func() error { g.network.Close(); g.line.Stop(); return nil })
	return g.network.Connect(listening)
}

// delay applies the layout's distance, also to a dialler that the proxies cannot identify.
func (g *group) delay(l layout) (err error) {
	var all []netdelay.Link
	for _, a := range replicaIDs(l.members) {
		for b := range a { // from 0, which is faultproxy.Unknown
			all = append(all, netdelay.Link{A: a, B: b, RTT: l.distance.Between(int(a), int(b))})
		}
	}
	g.line, err = netdelay.Start(g.network, all...)
	return err
}

// seenBy returns the members with the addresses at which a replica dials them.
func (g *group) seenBy(replica uint64, members []consensus.Member) []consensus.Member {
	if g.network == nil {
		return members
	}
	seen := slices.Clone(members)
	for i, m := range members {
		seen[i].Address = g.network.Address(replica, m.ReplicaID)
	}
	return seen
}

// heal restores every link. The delays stay.
func (g *group) heal() { topology(func(_, _ uint64) bool { return true }).apply(g) }

// leadNearby moves the leadership away from the far replica, so that the luck of an election does not decide the
// comparison. It reports whether a near replica leads.
func (g *group) leadNearby(ctx context.Context) bool {
	far := g.clients[netdelay.FarNode-1]
	return g.elect(ctx) == nil && (g.leader != far || far.TransferLeadership(ctx, consensus.Metadata, 1) == nil)
}
