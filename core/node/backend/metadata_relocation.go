package backend

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
)

// relocation keeps the backend of a moved node from dialling members where its log lists them. If the data directory is a
// copy, the originals may start there, and their backends would accept this one.
type relocation struct {
	members    func() (all, absent []consensus.Member) // that are moving; nil: none
	configured map[int32]string                        // consensus/peers
	// exact is set for the first generation. Later ones have other ports, so the configured address only stands in until
	// the member says where it is.
	exact bool
	// nowhere counts the absent members for which the backend was last given no real address.
	nowhere *atomic.Int64
}

// relocationOf returns the relocation of a generation whose replica here now advertises an address.
func (md *Metadata) relocationOf(g backendswitch.Generation, mode consensus.OpenMode, advertise string) relocation {
	stayed := g.Number > 0 && slices.ContainsFunc(g.Members, func(m consensus.Member) bool { return m.Address == advertise })
	if mode != consensus.OpenRecover || stayed || md.Moving == nil {
		return relocation{}
	}
	members := func() (all, absent []consensus.Member) { return md.Moving(g.Number) }
	return relocation{members: members, configured: md.Config.Current().Consensus.Peers, exact: g.Number == 0, nowhere: new(atomic.Int64)}
}

// ReplicaAddresses returns stalediskguard.Config.ReplicaAddresses. The launch of a generation reports the errors.
func (md *Metadata) ReplicaAddresses() map[uint64]string {
	r, err := md.resolver(md.Config.Current())
	if err != nil {
		return nil
	}
	addresses := map[uint64]string{}
	for _, g := range r.logs.All() {
		d, _ := r.merged(g)
		if peer, err := peerOf(r.cfg, d); err == nil {
			addresses[g.Number] = peer.Advertise
		}
	}
	return addresses
}

func (r relocation) atOpen(listed []consensus.Member) []consensus.Member {
	if r.members == nil {
		return listed
	}
	all, absent := r.members()
	if !r.exact { // listed dates from the switch, and the backend would fall back on it
		return r.apply(nil, all, absent)
	}
	for i, m := range all {
		if r.configured[m.BrokerID] != "" {
			all[i].Address = "" // the configuration has the first word
		}
	}
	return r.apply(listed, all, absent)
}

// atRedirect corrects only the members that have not said where they are, or have done so in a greeting.
func (r relocation) atRedirect(listed []consensus.Member) []consensus.Member {
	if r.members == nil {
		return listed
	}
	all, absent := r.members()
	all = slices.DeleteFunc(all, func(m consensus.Member) bool { return m.Address == "" && !slices.Contains(absent, m) })
	return r.apply(listed, all, absent)
}

// unconfigured returns the members that consensus/peers lacks.
func (r relocation) unconfigured(members []consensus.Member) []consensus.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m consensus.Member) bool { return r.configured[m.BrokerID] != "" })
}

// outdated reports whether a member has turned up for which the backend has no address.
func (r relocation) outdated() bool {
	if r.members == nil || r.nowhere.Load() == 0 {
		return false
	}
	_, absent := r.members()
	return int64(len(r.unconfigured(absent))) < r.nowhere.Load()
}

// apply lists the moving members without a role, which makes a backend prefer their address to that in its log.
func (r relocation) apply(listed, moving, absent []consensus.Member) []consensus.Member {
	listed = slices.Clone(listed)
	nowhere := r.unconfigured(absent)
	r.nowhere.Store(int64(len(nowhere)))
	for _, m := range moving {
		at := slices.Index(nowhere, m)
		if m.Address == "" && (r.exact || slices.Contains(absent, m)) {
			m.Address = r.configured[m.BrokerID]
		}
		if at >= 0 {
			m.Address = fmt.Sprintf("127.0.0.%d:0", at+1) // distinct, and impossible to dial
		}
		if m.Address != "" {
			listed = append(slices.DeleteFunc(listed, func(l consensus.Member) bool { return l.BrokerID == m.BrokerID || l.ReplicaID == m.ReplicaID }), m)
		}
	}
	return listed
}
