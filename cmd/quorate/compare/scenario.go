package compare

import (
	"fmt"
	"runtime"
	"slices"
)

// scenario is a partial network failure from Ng, Haridi and Carbone, "Omni-Paxos: Breaking the Barriers of
// Partial Connectivity" (EuroSys 2023). In each, one follower becomes the hub: only its links keep working. It still
// reaches a majority, so commits are possible.
type scenario struct {
	key, name string
	members   int
	// isolatesLeader also cuts the link between the hub and the leader, after the hub has missed a commit.
	isolatesLeader bool
	description    string
}

var scenarios = []scenario{
	{key: "quorum", name: "quorum loss", members: 5, description: "Every replica reaches only the hub. The old leader is alive, but has no majority."},
	{
		key: "constrained", name: "constrained election", members: 5, isolatesLeader: true,
		description: "The old leader is cut off. The others reach only the hub, whose log is outdated.",
	},
	{key: "chain", name: "chain", members: 3, description: "The link between the leader and one follower is cut. Both still reach the hub."},
}

// skips returns why the scenario cannot be tried on a contender, or "".
func (s scenario) skips(c Contender) string {
	switch {
	case runtime.GOOS != "linux":
		return "the proxies can tell which replica dialled only on Linux"
	case c.onStore():
		return noPeerLinks
	case c.InProcess:
		return "the proxies cannot tell apart replicas in one process"
	case c.Abilities != nil && c.Abilities.Limits.Members != 0 && int(c.Abilities.Limits.Members) < s.members:
		return fmt.Sprintf("it needs %d members, and the limit is %d", s.members, c.Abilities.Limits.Members)
	}
	return ""
}

// topology reports whether the link between two replicas works. It is symmetric.
type topology func(a, b uint64) bool

// topology returns the links that work during the failure.
func (s scenario) topology(leader, hub uint64) topology {
	return func(a, b uint64) bool {
		return (a == hub || b == hub) && (!s.isolatesLeader || without(leader)(a, b))
	}
}

// without returns the topology in which one replica is cut off.
func without(replica uint64) topology {
	return func(a, b uint64) bool { return a != replica && b != replica }
}

// apply silences the links that do not work, and only then restores the others, so that no byte passes on a path that
// neither the old nor the new topology has.
func (works topology) apply(g *group) {
	members := len(g.clients)
	for _, restore := range []bool{false, true} {
		for _, a := range replicaIDs(members) {
			for _, b := range replicaIDs(members) {
				if a != b && works(a, b) == restore {
					g.network.Set(a, b, g.line.Traffic(a, b, !restore))
				}
			}
		}
	}
}

// hubOf returns the follower that is the hub in a round. Followers take turns, because an algorithm may break ties by id.
func hubOf(members int, leader uint64, round int) uint64 {
	followers := slices.DeleteFunc(replicaIDs(members), func(id uint64) bool { return id == leader })
	return followers[round%len(followers)]
}

func replicaIDs(members int) (ids []uint64) {
	for id := range uint64(members) {
		ids = append(ids, id+1)
	}
	return ids
}

// The figures of each scenario.
const (
	waitFigure    = "wait"
	shareFigure   = "share"
	leadersFigure = "leaders"
	healFigure    = "heal"
)

// partialPrefix begins the keys of those figures.
const partialPrefix = "partial_"

// measure returns the key of one of the scenario's figures.
func (s scenario) measure(figure string) string { return partialPrefix + s.key + "_" + figure }

func (s scenario) measures() []Measure {
	of := func(figure, label, unit string) Measure {
		return Measure{Key: s.measure(figure), Topic: partial, Label: s.name + ": " + label, Unit: unit, Higher: figure == shareFigure, absolute: true}
	}
	compared := func(m Measure, name, better string) Measure {
		m.Name, m.Better = name+" a "+s.name, better+" a "+s.name
		m.least, m.step = stall.Seconds(), pace.Seconds()
		return m
	}
	share, leaders := of(shareFigure, "time with commits", "%"), of(leadersFigure, "leader changes", "")
	share.least = 100 * stall.Seconds() / cutFor.Seconds()
	share.step = share.least
	leaders.least, leaders.step = 1, 1
	return []Measure{
		compared(of(waitFigure, "longest wait for a commit", "s"), "wait for a commit in", "committing sooner in"),
		share,
		leaders,
		compared(of(healFigure, "recovery after healing", "s"), "recovery time after", "recovering sooner after"),
	}
}

func partialMeasures() (all []Measure) {
	for _, s := range scenarios {
		all = append(all, s.measures()...)
	}
	return all
}
