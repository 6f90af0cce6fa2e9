package tiering

import (
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// A role is a broker's relation to the objects of an era.
type role int

const (
	unchecked role = iota
	owner          // it continues the cluster that wrote them
	guest          // it may be part of a copy of that cluster
	contested      // two clusters have acted as the owner, so neither is
	origin         // not a broker's role: see ownershipMark.origin
)

// An ownershipMark, or mark for short, records in the store that a broker's process uses an era. A cluster and its copies
// detect each other by their marks, so that neither deletes chunks that the other needs. The fields form the object's name.
type ownershipMark struct {
	era     int64
	role    role
	broker  int32
	epoch   int64 // of the process's first registration
	process uint64
	place   uint64        // a hash of its addresses and its data directory
	period  time.Duration // between its checks, each of which rewrites the mark
	cluster uint64        // a hash of the cluster id, which copies and restores keep
}

// origin returns the mark that records when m's cluster began to upload its own chunks. The cluster may have inherited any
// older chunk. This mark is written only once, so that it keeps its time.
func (m ownershipMark) origin() ownershipMark {
	first := ownershipMark{era: m.era, role: origin, broker: -1, cluster: m.cluster}
	if m.role != owner { // several copies may be guests of one era
		first.place = m.place
	}
	return first
}

// roleOf derives a process's role from the marks of its broker. Without such marks, the process is an owner if continues is
// set, which means that it saw the era begin or has its predecessor's addresses.
func roleOf(self ownershipMark, marks []listedMark, continues bool) role {
	var here, elsewhere, overtaken bool
	for _, m := range marks {
		switch {
		case m.era != self.era:
		case m.role == contested:
			return contested
		case m.broker != self.broker:
		case m.role == guest:
			continues = continues && m.place != self.place
		case m.place != self.place:
			elsewhere = true
		default:
			here = true
			// One metadata log gives out each epoch once, and in order.
			overtaken = overtaken || m.process != self.process && m.epoch >= self.epoch
		}
	}
	switch {
	case overtaken:
		return contested
	case here, continues && !elsewhere:
		return owner
	}
	return guest
}

// neighbours describes the other clusters that use the store.
type neighbours struct {
	others []int64 // the eras of those that have recently written a mark, sorted
	kin    bool    // one of those has this cluster's id, so it may be a copy, or the original
	// sharedUntil is the time up to which another cluster with this id may have inherited chunks, or 0. It is the time of
	// the latest origin mark, in nanoseconds by the store's clock. A stopped cluster counts too, because it may be
	// production after a move away from these nodes.
	sharedUntil int64
}

func neighboursOf(self ownershipMark, marks []listedMark, grace time.Duration) (n neighbours) {
	var now time.Time
	for _, m := range marks {
		if m.role == origin && m.cluster == self.cluster && m.ownershipMark != self.origin() && !self.supersedes(m.ownershipMark) {
			n.sharedUntil = max(n.sharedUntil, m.written.UnixNano()) //nolint:forbidigo // an object's date
		}
		if m.written.After(now) {
			now = m.written
		}
	}
	for _, m := range marks {
		if m.role == origin || now.Sub(m.written) >= 3*m.period+grace || m.era == self.era && m.role == owner || self.supersedes(m.ownershipMark) {
			continue
		}
		if m.era != self.era {
			n.others = append(n.others, m.era)
		}
		n.kin = n.kin || m.cluster == self.cluster
	}
	slices.Sort(n.others)
	n.others = slices.Compact(n.others)
	return n
}

func hashOf(values ...any) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, values...)
	return h.Sum64()
}

// addressesOf returns a hash of where a broker is reached.
func addressesOf(b *metadata.Broker) uint64 {
	var all []string
	for _, e := range append(slices.Clip(b.Listeners), b.Cluster) {
		all = append(all, fmt.Sprint(e.Host, ":", e.Port))
	}
	slices.Sort(all)
	return hashOf(all)
}
