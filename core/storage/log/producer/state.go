package producer

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/protocol/record"
)

// Limits bounds the number and lifetime of producer entries. Producers with an open transaction
// are exempt.
type Limits struct {
	Max    int
	Expiry time.Duration
}

// State is the state of all producers of a partition.
type State struct {
	limits  Limits
	known   table
	pending []entry // copies changed by the append being validated
	txns    undecided
	refused map[int64]refusal // by producer id; nil until the first
}

// NewState returns a State without producers.
func NewState(limits Limits) *State { return new(State).Init(limits) }

// Init is NewState for a zero State that is part of a larger value.
func (ps *State) Init(limits Limits) *State {
	ps.limits = limits
	ps.txns.reset(nil)
	return ps
}

// SetLimits changes the limits. They take effect at the next append or Expire.
func (ps *State) SetLimits(limits Limits) { ps.limits = limits }

// Replace takes over the producers and open transactions of from, which must not be used afterwards.
// Rebuilding into a separate State keeps concurrent callers of LastStable from seeing partial results.
func (ps *State) Replace(from *State) {
	ps.known = from.known
	ps.txns.reset(from.txns.open)
}

// Begin starts the validation of an append by discarding all staged batches.
func (ps *State) Begin() { ps.pending = ps.pending[:0] }

// Check validates b, whose marker is m, against its producer's state and the staged batches. If b is a
// retry, it returns the original batch, which is valid until the next call. guard may be nil. Errors
// are of type *protocol.Error.
func (ps *State) Check(b record.Batch, m Marker, guard *TransactionGuard, now time.Time) (original *Batch, err error) {
	p := ps.find(b.ProducerID(), now)
	if p != nil {
		if original := p.duplicate(b); original != nil {
			return original, nil
		}
	} else if err := ps.checkOvertaking(b, now); err != nil {
		return nil, err
	}
	if err := p.check(b, m); err != nil {
		return nil, err
	}
	return nil, guard.check(p, b, m)
}

// Knows reports whether a producer has written here, and has not expired.
func (ps *State) Knows(id int64, now time.Time) bool {
	p := ps.known.get(id)
	return p != nil && !ps.expired(p, now)
}

// Stage makes b, which will start at offset base, visible to later checks of the same append.
func (ps *State) Stage(b record.Batch, m Marker, base int64, now time.Time) {
	id := b.ProducerID()
	p := ps.find(id, now)
	switch {
	case p == nil:
		ps.pending = append(ps.pending, entry{id: id, epoch: b.ProducerEpoch(), coordinatorEpoch: -1, txnFirst: -1})
		p = &ps.pending[len(ps.pending)-1]
	case ps.known.get(id) == p:
		ps.pending = append(ps.pending, *p)
		p = &ps.pending[len(ps.pending)-1]
	}
	p.add(b, m, base, now)
}

// Apply updates the state with a producer's batch that is in the log. A control batch must be
// complete; otherwise the header suffices. ok reports whether b aborted a transaction.
func (ps *State) Apply(b record.Batch, now time.Time) (aborted AbortedTransaction, ok bool, err error) {
	m, err := MarkerOf(b)
	if err != nil {
		return aborted, false, err
	}
	before, after := ps.replay(b, m, now)
	switch {
	case before < 0 && after >= 0:
		ps.txns.begin(after)
	case before >= 0 && after < 0:
		aborted = AbortedTransaction{ProducerID: b.ProducerID(), First: before, Last: b.LastOffset(), LastStable: ps.txns.end(before, b.LastOffset())}
		return aborted, m.Type == record.Abort, nil
	}
	return aborted, false, nil
}

// replay updates b's producer and returns the first offset of its open transaction before and after,
// or -1 for none.
func (ps *State) replay(b record.Batch, m Marker, now time.Time) (before, after int64) {
	ps.Begin()
	before = -1
	if p := ps.known.get(b.ProducerID()); p != nil {
		before = p.txnFirst
	}
	ps.Stage(b, m, b.BaseOffset(), now)
	after = ps.pending[0].txnFirst
	ps.commit(now)
	return before, after
}

// find returns a producer's state including the staged batches, or nil.
func (ps *State) find(id int64, now time.Time) *entry {
	for i := len(ps.pending) - 1; i >= 0; i-- {
		if ps.pending[i].id == id {
			return &ps.pending[i]
		}
	}
	p := ps.known.get(id)
	if p == nil || ps.expired(p, now) {
		return nil
	}
	return p
}

// commit makes the staged batches part of the state.
func (ps *State) commit(now time.Time) {
	for i := range ps.pending {
		ps.put(&ps.pending[i], now)
	}
	ps.Begin()
}

// put stores a copy of a producer's state.
func (ps *State) put(p *entry, now time.Time) {
	if old := ps.known.get(p.id); old != nil {
		*old = *p
		return
	}
	if len(ps.known) >= ps.limits.Max {
		ps.evict(now)
	}
	delete(ps.refused, p.id)
	fresh := *p
	ps.known.add(&fresh)
}

func (ps *State) expired(p *entry, now time.Time) bool {
	return p.txnFirst < 0 && now.Sub(p.seen) >= ps.limits.Expiry
}

// Expire forgets idle producers without an open transaction.
func (ps *State) Expire(now time.Time) {
	maps.DeleteFunc(ps.refused, func(_ int64, r refusal) bool { return r.expired(now) })
	ps.known = slices.DeleteFunc(ps.known, func(p *entry) bool { return ps.expired(p, now) })
}

// evict frees space by forgetting expired producers or, failing that, the longest-idle sixteenth of
// all producers. Producers with an open transaction always stay, because the last stable offset
// depends on them.
func (ps *State) evict(now time.Time) {
	ps.Expire(now)
	if len(ps.known) < ps.limits.Max {
		return
	}
	oldest := slices.DeleteFunc(slices.Clone(ps.known), func(p *entry) bool { return p.txnFirst >= 0 })
	slices.SortFunc(oldest, func(a, b *entry) int { return a.seen.Compare(b.seen) })
	evicted := map[*entry]bool{}
	for _, p := range oldest[:min(len(oldest), max(1, len(oldest)/16))] {
		evicted[p] = true
	}
	ps.known = slices.DeleteFunc(ps.known, func(p *entry) bool { return evicted[p] })
}
