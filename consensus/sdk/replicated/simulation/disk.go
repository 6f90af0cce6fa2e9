package simulation

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

// disk is what a replica has written. It implements replicaio.Log for one group.
type disk struct {
	state   seglog.State
	mark    seglog.Mark
	entries []seglog.Entry // after mark.CompactedIndex; never overwritten, because readers share them

	syncedCommit uint64 // the only value that is written without a sync
}

// entryOverhead is what an entry adds to a message's size beside its data.
const entryOverhead = 24

func (d *disk) last() uint64 { return d.mark.CompactedIndex + uint64(len(d.entries)) }

func (d *disk) Info(uint64) (seglog.Info, bool) {
	return seglog.Info{State: d.state, Mark: d.mark, First: d.mark.CompactedIndex + 1, Last: d.last()}, true
}

func (d *disk) entry(index uint64) (seglog.Entry, error) {
	switch {
	case index <= d.mark.CompactedIndex:
		return seglog.Entry{}, seglog.ErrCompacted
	case index > d.last():
		return seglog.Entry{}, seglog.ErrUnavailable
	}
	return d.entries[index-d.mark.CompactedIndex-1], nil
}

func (d *disk) Term(_, index uint64) (uint64, error) {
	if index == d.mark.CompactedIndex {
		return d.mark.CompactedTerm, nil
	}
	e, err := d.entry(index)
	return e.Term, err
}

func (d *disk) Stat(_, index uint64) (seglog.Stat, error) {
	e, err := d.entry(index)
	return seglog.Stat{Term: e.Term, Type: e.Type, Bytes: len(e.Data)}, err
}

func (d *disk) Entries(_, lo, hi uint64, maxBytes int64) ([]seglog.Entry, error) {
	switch {
	case hi > d.last()+1 || lo >= hi:
		return nil, seglog.ErrUnavailable
	case lo <= d.mark.CompactedIndex:
		return nil, seglog.ErrCompacted
	}
	found := d.entries[lo-d.mark.CompactedIndex-1 : hi-d.mark.CompactedIndex-1]
	for n := range found {
		if maxBytes -= int64(len(found[n].Data) + entryOverhead); maxBytes < 0 && n > 0 {
			return found[:n:n], nil
		}
	}
	return slices.Clip(found), nil
}

// holds reports whether a committed entry is in the log or in the snapshot.
func (d *disk) holds(e seglog.Entry) bool {
	stored, err := d.entry(e.Index)
	return e.Index <= d.mark.Index || err == nil && sameEntry(stored, e)
}

// end returns the position of the last entry.
func (d *disk) end() position {
	term, _ := d.Term(0, d.last()) // the last entry always has one
	return position{term, d.last()}
}

// position orders logs by their last entry.
type position struct{ term, index uint64 }

func (p position) before(o position) bool {
	return p.term < o.term || p.term == o.term && p.index < o.index
}

// write performs a task, and returns the first index whose entry it has replaced, or 0.
func (d *disk) write(t logstore.Task) (replaced uint64, err error) {
	if in := t.Snapshot; in != nil {
		if err := d.compact(in.Index, in.Term, in.Meta, in.Index, in.Term); err != nil {
			return 0, err
		}
	}
	if len(t.Entries) > 0 {
		from := t.Entries[0].Index
		if from <= d.mark.CompactedIndex || from > d.last()+1 {
			return 0, fmt.Errorf("entry %d does not fit a log from %d to %d", from, d.mark.CompactedIndex+1, d.last())
		}
		if from <= d.last() {
			replaced, d.entries = from, slices.Clip(d.entries[:from-d.mark.CompactedIndex-1])
		}
		for _, e := range t.Entries {
			if e.Index != d.last()+1 {
				return 0, fmt.Errorf("entry %d follows entry %d", e.Index, d.last())
			}
			d.entries = append(d.entries, e)
		}
	}
	if t.State != nil {
		d.state = *t.State
	}
	if t.Sync || t.Snapshot != nil {
		d.syncedCommit = d.state.Commit
	}
	return replaced, nil
}

// compact records a snapshot, and drops the entries up to drop. A log that has another term there is dropped entirely.
func (d *disk) compact(index, term uint64, meta logstore.Meta, drop, dropTerm uint64) error {
	if index < d.mark.Index || drop < d.mark.CompactedIndex {
		return fmt.Errorf("snapshot %d follows snapshot %d", index, d.mark.Index)
	}
	data, err := json.Marshal(meta)
	if err != nil {
		return err
	}
	if has, err := d.Term(0, drop); err == nil && has == dropTerm {
		d.entries = d.entries[drop-d.mark.CompactedIndex:]
	} else {
		d.entries = nil
	}
	d.mark = seglog.Mark{Index: index, Term: term, CompactedIndex: drop, CompactedTerm: dropTerm, Data: data}
	return nil
}
