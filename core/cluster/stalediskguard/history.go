package stalediskguard

import (
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// maxRuns bounds a history. A peer that has missed more starts than that can no longer check the directory.
const maxRuns = 16

// history records a data directory's progress, so that peers can recognize an older copy. A count alone is not enough: a
// copy that keeps running reaches the same count again, but never with the same runs. A history is immutable.
type history struct {
	// Count grows at every start and stop, when the node's replica of the metadata log changes, and with Progress.DiskEpoch.
	Count uint64 `json:"count"`
	Runs  []run  `json:"runs,omitempty"` // oldest first
}

// run is one start of a node on a directory.
type run struct {
	ID    string `json:"id"`
	First uint64 `json:"first"`          // the count with which it began
	From  uint64 `json:"from,omitempty"` // the position in the metadata log at which it began
	Led   bool   `json:"led,omitempty"`  // the metadata log has had a leader during it
}

// started returns h with a new run.
func (h history) started(id string, from uint64) history {
	kept := h.Runs[max(0, len(h.Runs)-maxRuns+1):]
	return history{Count: h.Count + 1, Runs: append(slices.Clone(kept), run{ID: id, First: h.Count + 1, From: from})}
}

// advanced returns h one step further in its present run.
func (h history) advanced(led bool) history {
	h.Count++
	if led && len(h.Runs) > 0 {
		h.Runs = slices.Clone(h.Runs)
		h.Runs[len(h.Runs)-1].Led = true
	}
	return h
}

func (h history) latest() run {
	if len(h.Runs) == 0 {
		return run{}
	}
	return h.Runs[len(h.Runs)-1]
}

// includes reports whether the directory has passed through the state seen. A state that is older than all of h's runs
// cannot be checked, and counts as included.
func (h history) includes(seen history) bool {
	if seen.Count > h.Count {
		return false
	}
	for _, r := range slices.Backward(h.Runs) {
		if r.First <= seen.Count {
			return r.ID == seen.latest().ID
		}
	}
	return true
}

// fork describes what an older copy has done since it was put back: the position at which it started, and whether it
// has been part of a working cluster. seen is the history that the copy lacks.
func (h history) fork(seen history) (from uint64, led bool) {
	for _, r := range slices.Backward(h.Runs) {
		if len(seen.Runs) == 0 || r.First < seen.Runs[0].First || slices.ContainsFunc(seen.Runs, func(s run) bool { return s.ID == r.ID }) {
			break
		}
		from, led = r.From, led || r.Led
	}
	return from, led
}

// position is a committed entry of the metadata log.
type position struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
	// Epoch is the next broker epoch. It distinguishes an imported log from its predecessor, because an import resets Term
	// and Index.
	Epoch int64 `json:"epoch"`
}

func (p position) sameLog(q position) bool {
	return max(p.Epoch-q.Epoch, q.Epoch-p.Epoch) < metadata.EpochJump
}

// after reports whether p is further than q, or in a log that has replaced q's.
func (p position) after(q position) bool {
	if p.sameLog(q) {
		return p.Index > q.Index
	}
	return p.Epoch > q.Epoch
}

// conflictsWith reports whether p and q cannot be in one log: p has a higher term, but no higher index.
func (p position) conflictsWith(q position) bool {
	return p.sameLog(q) && p.Term > q.Term && p.Index <= q.Index
}
