package grayfailure

import (
	"fmt"
	"slices"
	"strings"
)

// quality is the state of the links between two members, in both directions. The worse direction counts.
type quality int

const (
	clean   quality = iota
	working         // with a few late exchanges
	uncertain
	lossy
	down
)

// network holds the quality between each member and those of its peers for which a link was reported.
type network map[int32]map[int32]quality

func connect(cfg Config, members []Member) network {
	n := network{}
	for _, m := range members {
		n[m.ID] = map[int32]quality{}
	}
	for _, m := range members {
		if m.Report == nil {
			continue
		}
		for _, l := range m.Report.Links {
			q := qualityOf(l)
			// An older report may predate the fault, so it vouches for nothing.
			if n[l.Peer] != nil && l.Peer != m.ID && (q >= lossy || m.Age <= 2*cfg.interval()) {
				q = max(q, n[m.ID][l.Peer])
				n[m.ID][l.Peer], n[l.Peer][m.ID] = q, q
			}
		}
	}
	return n
}

func qualityOf(l Link) quality {
	switch {
	case l.State.Down():
		return down
	case l.State == Lossy:
		return lossy
	case l.State != Up:
		return uncertain
	case l.Late > cleanLate:
		return working
	}
	return clean
}

// blame finds m ill if its links to most of its peers are bad, and to at least two, because one bad link does not
// show which end is at fault. A peer counts only if it does better with a third member.
func (n network) blame(m Member) (Finding, bool) {
	f := Finding{Broker: m.ID, Kind: KindUnreachable}
	starved := m.Report != nil && m.Report.Starved
	for peer, q := range n[m.ID] {
		switch {
		case q == down && n.hasLink(peer, working):
			f.Witnesses = append(f.Witnesses, peer)
		case q == lossy && !starved && n.hasLink(peer, clean):
			f.Witnesses, f.Kind = append(f.Witnesses, peer), KindLossy
		}
	}
	if len(f.Witnesses) < 2 || 2*len(f.Witnesses) <= len(n[m.ID]) {
		return Finding{}, false
	}
	slices.Sort(f.Witnesses)
	f.Down = f.Kind == KindUnreachable
	f.HandingOver = !f.Down && m.Report.aheadOfFollowers()
	format := "nodes %s cannot exchange requests with node %d at %s"
	if f.Kind == KindLossy {
		format = "nodes %s lose packets to or from node %d at %s"
	}
	f.Cause = fmt.Sprintf(format, list(f.Witnesses), m.ID, m.Address)
	return f, true
}

// chooseEnds adds to ill one end of each link that stays down although a third member works with both ends. Leaders
// manage without such a link, but coordinators must reach every leader. The end is one that is ill or sidelined
// already, or else the higher id, but never the controller.
func (n network) chooseEnds(cfg Config, members []Member, ill map[int32]Finding) {
	byID := map[int32]Member{}
	for _, m := range members {
		byID[m.ID] = m
	}
	for _, m := range members {
		if m.Report == nil {
			continue
		}
		for _, l := range m.Report.Links {
			peer, member := byID[l.Peer]
			_, explained := ill[m.ID]
			if _, found := ill[l.Peer]; found || explained || !member || !l.State.Down() || l.For < cfg.settle() || !n.bridged(m.ID, l.Peer) {
				continue
			}
			end, other := m, peer
			if yields(peer, m) {
				end, other = peer, m
			}
			if other.UpFor >= cfg.settle() {
				cause := fmt.Sprintf("node %d cannot exchange requests with node %d at %s", m.ID, peer.ID, peer.Address)
				ill[end.ID] = Finding{Broker: end.ID, Kind: KindLink, Witnesses: []int32{other.ID}, Cause: cause, HandingOver: end.Report.aheadOfFollowers()}
			}
		}
	}
}

// yields reports whether a is sidelined rather than b.
func yields(a, b Member) bool {
	switch {
	case a.Sidelined != b.Sidelined:
		return a.Sidelined
	case a.Controller != b.Controller:
		return b.Controller
	}
	return a.ID > b.ID
}

// bridged reports whether some member has working links to both a and b.
func (n network) bridged(a, b int32) bool {
	for third, toA := range n[a] {
		if toB, known := n[b][third]; known && max(toA, toB) <= working {
			return true
		}
	}
	return false
}

// hasLink reports whether a member has a link of at least that quality.
func (n network) hasLink(id int32, least quality) bool {
	for _, q := range n[id] {
		if q <= least {
			return true
		}
	}
	return false
}

// connected reports whether at least half of a member's links work. With none known, that holds only if it has no peer.
func (n network) connected(id int32) bool {
	good := 0
	for _, q := range n[id] {
		if q <= working {
			good++
		}
	}
	return len(n) == 1 || good > 0 && 2*good >= len(n[id])
}

// suspects reports whether a member has a link of that quality or worse to a peer that has a clean one. Lost packets show
// on one link now and on another later, so a broker that they have sidelined is seldom without one.
func (n network) suspects(id int32, from quality) bool {
	for peer, q := range n[id] {
		if q >= from && n.hasLink(peer, clean) {
			return true
		}
	}
	return false
}

// list formats two or more ids as "1, 2 and 3".
func list(ids []int32) string {
	words := make([]string, len(ids))
	for n, id := range ids {
		words[n] = fmt.Sprint(id)
	}
	last := len(words) - 1
	return strings.Join(words[:last], ", ") + " and " + words[last]
}
