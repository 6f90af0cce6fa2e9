package stored

import (
	"math/rand/v2"
	"slices"

	"github.com/quorate/quorate/consensus"
)

const (
	// keptTerms is how many terms a head remembers, for replicas that compare it with what they have seen.
	keptTerms = 16
	// listLength is how many chunks of one level move from the head into a list.
	listLength = 32
)

// head is the value whose conditional write commits everything. A published head never changes.
type head struct {
	counter  uint64 // grows with every write, so that no value repeats
	term     uint64
	leader   uint64 // the replica that began the term; in term 0, the preferred one
	first    uint64 // the oldest entry that is kept
	last     uint64
	snapshot uint64 // the index of the snapshot behind which the log was trimmed
	bytes    uint64 // appended since then
	members  []consensus.Member
	terms    []termStart       // the newest terms, without gaps, up to term
	chunks   []chunk           // the entries before the tail, oldest first
	tail     []consensus.Entry // the newest entries, up to last

	version string // the store's; not encoded
}

// termStart tells a term from one with the same number, which a store that has gone back can have.
type termStart struct {
	index uint64 // of its no-op
	nonce uint64
}

// chunk refers to older entries. At level 0 its blob holds them. Above that, the blob lists chunks of the next lower level.
type chunk struct {
	blob
	level uint64
}

// clone returns a copy that may be changed.
func (h *head) clone() *head {
	next := *h
	next.terms = slices.Clip(h.terms)
	next.chunks = slices.Clip(h.chunks)
	next.tail = slices.Clip(h.tail)
	return &next
}

// takenOver returns the head that begins the next term, with its no-op (rule T4).
func (h *head) takenOver(leader uint64) *head {
	next := h.clone()
	next.term++
	next.leader = leader
	next.appendNoOp()
	next.terms = append(next.terms, termStart{index: next.last, nonce: rand.Uint64()})
	next.terms = next.terms[max(0, len(next.terms)-keptTerms):]
	return next
}

func (h *head) appendNoOp() {
	h.last++
	h.tail = append(h.tail, consensus.Entry{Index: h.last, Term: h.term, Internal: true})
}

func (h *head) append(data []byte) {
	h.last++
	h.bytes += uint64(len(data))
	h.tail = append(h.tail, consensus.Entry{Index: h.last, Term: h.term, Data: data})
}

// trim drops what a stored snapshot has made unnecessary. retain is at least 1.
func (h *head) trim(snapshot, retain uint64) {
	if snapshot <= h.snapshot || snapshot > h.last {
		return
	}
	h.snapshot = snapshot
	h.bytes = 0
	h.first = max(h.first, snapshot+1-min(snapshot, retain))
	for len(h.chunks) > 0 && h.chunks[0].index < h.first {
		h.chunks = h.chunks[1:]
	}
	for len(h.tail) > 0 && h.tail[0].Index < h.first {
		h.tail = h.tail[1:]
	}
}

// fullList returns the position of listLength consecutive chunks of one level, or -1. Levels never rise along the chunks.
func (h *head) fullList() int {
	for i := 0; i+listLength <= len(h.chunks); i++ {
		if h.chunks[i].level == h.chunks[i+listLength-1].level {
			return i
		}
	}
	return -1
}

// position identifies an entry, and with it all entries before it.
type position struct{ index, term, nonce uint64 }

func (h *head) end() position {
	if len(h.terms) == 0 {
		return position{}
	}
	return position{index: h.last, term: h.term, nonce: h.terms[len(h.terms)-1].nonce}
}

// lacks reports whether the log certainly does not have the entry at p.
func (h *head) lacks(p position) bool {
	if p.term > h.term || p.index > h.last {
		return true
	}
	return p.term > 0 && h.remembers(p.term) && !h.has(p)
}

// has reports whether the log certainly has the entry at p.
func (h *head) has(p position) bool {
	if p.index > h.last || !h.remembers(p.term) {
		return false
	}
	since := h.terms[len(h.terms)-1-int(h.term-p.term):]
	endedEarlier := len(since) > 1 && since[1].index <= p.index
	return since[0].nonce == p.nonce && !endedEarlier
}

func (h *head) remembers(term uint64) bool {
	return term <= h.term && h.term-term < uint64(len(h.terms))
}
