package grayfailure

import (
	"fmt"
	"slices"
	"time"
)

// connectivity holds the facts that decide whether a broker has lost the cluster.
type connectivity struct {
	own    Report
	heard  []Report // the recent reports of peers
	voters []int32
	// lagging is how long the broker has known of metadata that it has not applied.
	lagging time.Duration
	// unanswered is the time since a controller last answered a heartbeat.
	unanswered time.Duration
	// sidelinedAt is what Node.SidelinedAt returns.
	sidelinedAt uint64
	// knowsSidelined reports that the broker has applied its own sidelining, and so leads only what it was left with.
	knowsSidelined bool
	// replaced reports that the broker is fenced or sidelined in its newest image, applied or not.
	replaced bool
}

// lost returns why the rest of the cluster has probably carried on without this broker, or "". Peers that refuse
// connections are dead and carry on with nothing.
func (c connectivity) lost(cfg Config) string {
	self, stale := c.own.Broker, c.lagging >= cfg.interval()
	if c.knowsSidelined { // a slow disk delays every change of the metadata, and few of them replace this broker
		stale = c.lagging >= cfg.StallTimeout
	}
	for _, r := range c.heard {
		if stale && r.Index > c.own.Index && slices.Contains(r.Out, self) {
			return c.outdated(fmt.Sprint("node ", r.Broker))
		}
	}
	if stale && c.sidelinedAt > c.own.Index {
		return c.outdated("the controller")
	}
	// A stuck append holds its partition's lock, so the partition cannot learn of its new leader.
	if c.replaced && slices.ContainsFunc(c.own.Jobs, func(j Job) bool { return j.Name == JobLeader && j.Stuck }) {
		return "this broker has been replaced, and a stuck append keeps it from giving up its partitions"
	}
	silent, silentVoters, otherVoters := 0, 0, len(c.voters)
	for _, l := range c.own.Links {
		if l.State == Refused && slices.Contains(c.voters, l.Peer) {
			otherVoters--
		}
		if l.State.Down() && l.State != Refused {
			silent++
			if slices.Contains(c.voters, l.Peer) {
				silentVoters++
			}
		}
	}
	if slices.Contains(c.voters, self) {
		otherVoters--
	}
	switch {
	case c.unanswered < cfg.SessionTimeout:
	case 2*silent > len(c.own.Links) && 2*otherVoters > len(c.voters):
		return "this broker reaches neither a controller nor most other brokers"
	// A whole zone may be cut off. If only voters are silent, they are more likely down, and no leader has changed.
	case 2*silentVoters > len(c.voters) && silent > silentVoters:
		return "this broker reaches neither a controller nor most voters"
	}
	return ""
}

// outdated says that another node has metadata in which this broker is fenced or sidelined. A broker without any metadata has
// just started, and was fenced when it stopped.
func (c connectivity) outdated(other string) string {
	if c.own.Index == 0 {
		return other + " has the metadata, but this broker has not been able to read it from its backend"
	}
	return other + " has newer metadata, in which this broker has been replaced"
}

// reach returns the fields Cut and Gone of a Verdict.
func (c connectivity) reach() (cut, gone map[int32]bool) {
	cut, gone = map[int32]bool{}, map[int32]bool{}
	for _, l := range c.own.Links {
		alive := slices.ContainsFunc(c.heard, func(r Report) bool { return r.Broker == l.Peer })
		if l.State == Refused && !alive {
			gone[l.Peer] = true
		} else if l.State.Down() {
			cut[l.Peer] = true
		}
	}
	for _, r := range c.heard {
		if slices.ContainsFunc(r.Links, func(l Link) bool { return l.Peer == c.own.Broker && l.State.Down() }) {
			cut[r.Broker] = true
		}
	}
	return cut, gone
}
