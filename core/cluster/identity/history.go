package identity

import "slices"

// maxRuns bounds a history. A peer that has missed more starts than that can no longer check the directory.
const maxRuns = 16

// history is how far a data directory has got. A count alone would not do: an older copy that keeps running reaches the
// same count again, but never with the same runs. A history is immutable.
type history struct {
	// Count grows at every start and stop, when the node's replica of the metadata log changes, and with Progress.DiskEpoch.
	Count uint64 `json:"count"`
	Runs  []run  `json:"runs,omitempty"` // the latest last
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

// includes reports whether the directory has been in the state seen, as far as h reaches back.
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

// epochJump is less than an import adds to the broker epochs (metadata.Image.AheadOfLogs), and more than registrations do.
const epochJump = 1_000_000

// position is a committed entry of the metadata log.
type position struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
	// Epoch is the next broker epoch. It tells an imported log, whose positions start again, from its predecessor.
	Epoch int64 `json:"epoch"`
}

func (p position) sameLog(q position) bool { return max(p.Epoch-q.Epoch, q.Epoch-p.Epoch) < epochJump }

// after reports whether p is further than q, or in a log that has replaced q's.
func (p position) after(q position) bool {
	if p.sameLog(q) {
		return p.Index > q.Index
	}
	return p.Epoch > q.Epoch
}

// displaces reports whether a log that has p cannot have q, because terms never fall within a log.
func (p position) displaces(q position) bool {
	return p.sameLog(q) && p.Term > q.Term && p.Index <= q.Index
}
