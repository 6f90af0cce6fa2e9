package cluster

import (
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
)

// directory is what a plugin keeps on its disk. Every change is durable at once.
type directory struct {
	term uint64
	// log[0] only stands for the compacted entries: it has their last index, term and membership.
	log         []stored
	snapshot    consensus.SnapshotMeta
	image       []byte // the snapshot's content
	commit      uint64 // read at a restart only by a backend that remembers it
	retain      uint64 // entries before the snapshot, if the group was opened with a limit
	logPosition uint64 // the broker's
	labels      []byte // the broker's, for a loglet
}

// stored is an entry, with the membership that holds from it on.
type stored struct {
	consensus.Entry
	members consensus.Membership
	created time.Time
}

// newDirectory returns an empty directory, or a bootstrapped one if there are members.
func newDirectory(members []consensus.Member) *directory {
	d := &directory{log: []stored{{}}}
	if len(members) > 0 {
		d.term = 1
		d.configure(members)
	}
	return d
}

func (d *directory) compacted() uint64      { return d.log[0].Index }
func (d *directory) last() stored           { return d.log[len(d.log)-1] }
func (d *directory) at(index uint64) stored { return d.log[index-d.compacted()] }

// holds reports whether the log has an entry, or has compacted up to it.
func (d *directory) holds(e stored) bool {
	return e.Index >= d.compacted() && e.Index <= d.last().Index && d.at(e.Index).Term == e.Term
}

// behind reports whether d may vote for the owner of other.
func (d *directory) behind(other *directory) bool {
	a, b := d.last(), other.last()
	return a.Term < b.Term || a.Term == b.Term && a.Index <= b.Index
}

// append adds an entry in the current term, and returns its index. It is internal if data is nil.
func (d *directory) append(data []byte) uint64 {
	last := d.last()
	d.log = append(d.log, stored{consensus.Entry{Index: last.Index + 1, Term: d.term, Internal: data == nil, Data: data}, last.members, time.Now()})
	return last.Index + 1
}

// configure appends a change of the membership, which takes effect immediately.
func (d *directory) configure(members []consensus.Member) uint64 {
	index := d.append(nil)
	d.log[len(d.log)-1].members = consensus.Membership{Members: slices.Clone(members), ConfigIndex: index}
	return index
}

func (d *directory) compact(index uint64) {
	if index > d.compacted() {
		d.log = d.log[index-d.compacted():]
	}
}

// follow makes the log equal to a leader's, and reports whether that took the leader's snapshot.
func (d *directory) follow(leader *directory) (installed bool) {
	common := len(leader.log) - 1
	for common >= 0 && !d.holds(leader.log[common]) {
		common--
	}
	if common < 0 {
		d.snapshot, d.image = leader.snapshot, leader.image
		d.log = slices.Clone(leader.log[d.snapshot.Index-leader.compacted():])
		return true
	}
	d.log = append(d.log[:leader.log[common].Index-d.compacted()+1], leader.log[common+1:]...)
	return false
}
