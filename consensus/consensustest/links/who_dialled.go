package links

import (
	"net"
	"slices"
)

// whoDialled returns which of the processes, or which one's descendant, holds the other end of conn, or Unknown. It looks
// at no other process, so its cost does not depend on what else the machine runs.
func whoDialled(conn net.Conn, pids map[uint64]int) uint64 {
	holds := diallerOf(conn)
	if holds == nil {
		return Unknown
	}
	// Descendants come first: a parent is a launcher, or a broker with thousands of open files.
	for id, pid := range pids {
		if slices.ContainsFunc(descendants(pid), holds) {
			return id
		}
	}
	for id, pid := range pids {
		if holds(pid) {
			return id
		}
	}
	return Unknown
}

// Children returns the children of a process, or none if it has ended. Their connections count as those of the process.
func Children(pid int) []int { return childrenOf(pid) }

func descendants(pid int) []int {
	pids := childrenOf(pid)
	for i := 0; i < len(pids); i++ {
		pids = append(pids, childrenOf(pids[i])...)
	}
	return pids
}
