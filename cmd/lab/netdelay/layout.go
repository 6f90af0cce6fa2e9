// Package netdelay makes nodes on one machine seem far apart, without privileges. A Layout says how far, and a Line
// delays their traffic in the proxies of package faultproxy.
//
// Only bytes and the orderly end of a connection are delayed. Handshakes and refusals are immediate, nothing is lost, and
// TCP's windows are those of loopback.
package netdelay

import (
	"fmt"
	"time"
)

// FarNode is the id of the node that Layout.Far moves away.
const FarNode = 3

const (
	// minRTT keeps the proxies' own latency a small part of the delay.
	minRTT = time.Millisecond
	// maxRTT lets the two round trips of an election fit into the default election timeout.
	maxRTT = 200 * time.Millisecond
)

// Layout holds the round-trip times between nodes. The zero value adds no delay.
type Layout struct {
	RTT time.Duration `json:"rtt_ns,omitempty"`
	// Far replaces RTT between FarNode and the others, unless it is 0.
	Far time.Duration `json:"far_ns,omitempty"`
}

// IsZero reports whether no link has a delay.
func (l Layout) IsZero() bool { return l == Layout{} }

// Longest returns the round-trip time of the slowest link.
func (l Layout) Longest() time.Duration { return max(l.RTT, l.Far) }

// Between returns the round-trip time between two nodes.
func (l Layout) Between(a, b int) time.Duration {
	if l.Far > 0 && (a == FarNode || b == FarNode) {
		return l.Far
	}
	return l.RTT
}

// String returns a phrase such as "a round trip of 2ms between nodes".
func (l Layout) String() string {
	switch {
	case l.IsZero():
		return "no delay between nodes"
	case l.Far == 0:
		return fmt.Sprintf("a round trip of %v between nodes", l.RTT)
	case l.RTT == 0:
		return fmt.Sprintf("a round trip of %v to node %d", l.Far, FarNode)
	default:
		return fmt.Sprintf("a round trip of %v to node %d and %v between the others", l.Far, FarNode, l.RTT)
	}
}

// The help of the flags --rtt and --far.
const (
	RTTUsage = "add this round-trip time between nodes, such as 2ms; clients are not delayed"
	FarUsage = "put node 3 at this round-trip time from the others, such as 40ms"
)

// CheckFlags returns an error that names the flag to change, or nil.
func (l Layout) CheckFlags() error {
	outside := func(d time.Duration) bool { return d != 0 && (d < minRTT || d > maxRTT) }
	switch {
	case outside(l.RTT):
		return fmt.Errorf("--rtt is %v; use a time from %v to %v", l.RTT, minRTT, maxRTT)
	case outside(l.Far):
		return fmt.Errorf("--far is %v; use a time from %v to %v", l.Far, minRTT, maxRTT)
	case l.Far != 0 && l.Far <= l.RTT:
		return fmt.Errorf("--far is %v; use a longer time than --rtt, which is %v", l.Far, l.RTT)
	}
	return nil
}
