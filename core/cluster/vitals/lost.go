package vitals

import (
	"fmt"
	"slices"
	"time"
)

// bearings is what decides whether a broker has lost the cluster.
type bearings struct {
	own    Report
	heard  []Report // the recent reports of peers
	voters []int32
	// lagging is how long the broker has known of metadata that it has not applied.
	lagging time.Duration
	// unanswered is the time since a controller last answered a heartbeat.
	unanswered time.Duration
	// sidelinedAt is what Node.SidelinedAt returns.
	sidelinedAt uint64
}

// lost returns why the rest of the cluster has probably carried on without this broker, or "". Peers that refuse
// connections are dead and carry on with nothing.
func (b bearings) lost(cfg Config) string {
	self := b.own.Broker
	for _, r := range b.heard {
		if b.lagging >= cfg.interval() && r.Index > b.own.Index && slices.Contains(r.Out, self) {
			return fmt.Sprintf("node %d has newer metadata, in which this broker has been replaced", r.Broker)
		}
	}
	if b.lagging >= cfg.interval() && b.sidelinedAt > b.own.Index {
		return "the controller has newer metadata, in which this broker has been replaced"
	}
	silent, silentVoters := 0, 0
	for _, l := range b.own.Links {
		if l.State.Down() && l.State != Refused {
			silent++
			if slices.Contains(b.voters, l.Peer) {
				silentVoters++
			}
		}
	}
	otherVoters := len(b.voters)
	if slices.Contains(b.voters, self) {
		otherVoters--
	}
	switch {
	case b.unanswered < cfg.SessionTimeout:
	case 2*silent > len(b.own.Links) && 2*otherVoters > len(b.voters):
		return "this broker reaches neither a controller nor most other brokers"
	// A whole zone may be cut off. If only voters are silent, they are more likely down, and no leader has changed.
	case 2*silentVoters > len(b.voters) && silent > silentVoters:
		return "this broker reaches neither a controller nor most voters"
	}
	return ""
}

// reach returns the fields Cut and Gone of a Verdict.
func (b bearings) reach() (cut, gone map[int32]bool) {
	cut, gone = map[int32]bool{}, map[int32]bool{}
	for _, l := range b.own.Links {
		alive := slices.ContainsFunc(b.heard, func(r Report) bool { return r.Broker == l.Peer })
		if l.State == Refused && !alive {
			gone[l.Peer] = true
		} else if l.State.Down() {
			cut[l.Peer] = true
		}
	}
	for _, r := range b.heard {
		if slices.ContainsFunc(r.Links, func(l Link) bool { return l.Peer == b.own.Broker && l.State.Down() }) {
			cut[r.Broker] = true
		}
	}
	return cut, gone
}
