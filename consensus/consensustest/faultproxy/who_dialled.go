package faultproxy

import (
	"net"
	"slices"
	"sync"
)

// maxDiallers bounds the processes that a tracer remembers.
const maxDiallers = 32

// A tracer finds out which process has dialled a connection.
//
// It traces one connection at a time. On a busy machine, concurrent searches would all outlast their diallers' timeouts,
// and each retry would add another. In a queue, a connection that has been abandoned costs next to nothing.
type tracer struct {
	mu     sync.Mutex
	recent []dialler // the latest first; listing descendants costs more than trying these
}

// A dialler is a replica's process, or a descendant of it.
type dialler struct {
	replica   uint64
	root, pid int
}

// whoDialled returns which of the processes, or which one's descendant, holds the other end of conn, or Unknown. It looks
// at no other process, so its cost does not depend on what else the machine runs.
func (t *tracer) whoDialled(conn net.Conn, pids map[uint64]int) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	holds := diallerOf(conn)
	if holds == nil {
		return Unknown
	}
	for _, d := range t.recent {
		if pids[d.replica] == d.root && holds(d.pid) {
			return t.found(d)
		}
	}
	// Descendants come first: a parent is a launcher, or a broker with thousands of open files.
	for id, root := range pids {
		for _, pid := range descendants(root) {
			if holds(pid) {
				return t.found(dialler{id, root, pid})
			}
		}
	}
	for id, root := range pids {
		if holds(root) {
			return t.found(dialler{id, root, root})
		}
	}
	return Unknown
}

func (t *tracer) found(d dialler) uint64 {
	others := slices.DeleteFunc(t.recent, func(other dialler) bool { return other == d })
	t.recent = slices.Insert(others[:min(len(others), maxDiallers-1)], 0, d)
	return d.replica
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
