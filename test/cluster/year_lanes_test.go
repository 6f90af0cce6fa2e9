//go:build integration && linux

package cluster

import (
	"slices"
	"strings"
)

// A broker has one connection, or lane, to each peer for each kind of request. A lane opens on first use and stays open,
// so their number rises for as long as roles move to new brokers. The year limits that number, and judges the other
// resources as if all of these lanes had been open from the start.
const (
	lanes        = "lanes"
	lanesPerPeer = 30 // the year uses about 20
)

// laneCost is what a lane takes at its two ends. Its heap is two buffers of 64 KiB and the state of TLS, and the
// collector lets a heap double.
var laneCost = usage{goroutines: 4, descriptors: 2, liveHeap: 160, memory: 2 * 160}

// dialsLane and servesLane recognize the two functions that run at each end of a lane.
func dialsLane(function string) bool { return strings.Contains(function, ".(*conn).start.") }

func servesLane(function string) bool {
	return strings.Contains(function, "server.(*listener).admit.") || strings.Contains(function, "server.(*conn).serveRequests.")
}

func (y *year) countLanes(byFunction usage) (count int64) {
	for function, running := range byFunction {
		if dialsLane(function) {
			count = max(count, running)
		}
	}
	nodes := int64(len(y.c.Nodes()))
	if pairs := nodes * (nodes - 1); count < pairs || count > pairs*lanesPerPeer {
		y.t.Errorf("%d nodes have %d lanes, want 1 to %d for each peer", nodes, count, lanesPerPeer)
	}
	return count
}

// withAllLanes adds to each value the cost of the lanes that were not open at the time.
func withAllLanes(series, open []int64, cost int64) (adjusted []int64) {
	for i, value := range series {
		adjusted = append(adjusted, value+cost*(slices.Max(open)-open[i]))
	}
	return adjusted
}
