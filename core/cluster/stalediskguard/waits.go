package stalediskguard

import "time"

// waits holds the time limits of a starting node. The comments give the defaults.
type waits struct {
	// straggler (3 s) is how long a majority waits for the other voters, and a moved cluster for its original.
	straggler time.Duration
	// knownMembers (15 s) is how long an observer asks only the members and the founders, before it asks all of its peers.
	knownMembers time.Duration
	// fencing (15 s) is how long a moved node waits for the cluster to fence it at its former address.
	fencing time.Duration
	// unreachable (30 s) is how long founders wait for a peer that gives no sign of being up or down. A new container may
	// need that long before names resolve and firewalls admit it.
	unreachable time.Duration
	// rejoin (1 min) is how long a node whose log was unreadable waits to rejoin, before it tries that log again. The
	// error may have passed, and the cluster may have no majority without the log.
	rejoin time.Duration
	// majority (2 min) is how long a member waits for a majority to answer. It cannot wait indefinitely, because the
	// voters may have changed just before it stopped, and only its backend would know.
	majority time.Duration
}

func (c Config) waits() waits {
	p := c.Patience
	return waits{straggler: p, knownMembers: 5 * p, fencing: 5 * p, unreachable: 10 * p, rejoin: 20 * p, majority: 40 * p}
}

// timedWaitError is a reason to wait that expires after limit. The node then proceeds without the missing answer.
type timedWaitError struct {
	error
	limit time.Duration
}
