package loglet

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// eagerEntries is how many entries may be in flight before the next waits to fill up, or for its turn in the pace.
	eagerEntries = 2
	// draftOverhead is more than the headers of an entry with one operation.
	draftOverhead = 64
	// resendPause is the delay before proposals that were not committed are sent again.
	resendPause = 10 * time.Millisecond
)

// A Pipeline carries a leader's operations to the backend during one term. It packs those of many partitions into an
// entry, and repeats entries until they are applied. The gate admits a prefix of them, each once.
type Pipeline struct {
	backend Backend
	group   consensus.GroupID
	term    uint64
	cfg     *Config

	sentMore chan struct{} // wakes watch
	deferred atomic.Bool   // an operation waits for Flush
	full     atomic.Bool   // Admit has to wait; written under mu

	mu        sync.Mutex
	drafts    []*draft        // not applied yet, in sequence
	sent      int             // how many of them the backend has
	paused    bool            // nothing is sent until watch has rewound
	suspended bool            // nor while the backend says that this member does not lead
	sequence  uint64          // that of the newest draft
	bytes     int             // in drafts
	checked   bool            // new drafts carry a checksum
	sum       logchecksum.Sum // the log's checksum after the last draft that was sent
	blocked   bool
	overdrawn bool // see awaitRoom
	closed    bool
	room      chan struct{} // closed when full is cleared
	waiting   time.Time     // since when the first draft has been the first
	pace      interbroker.Pace
	sentAt    time.Time
	turn      *time.Timer // sends the last draft when the pace allows it; nil until it is needed
}

func newPipeline(backend Backend, group consensus.GroupID, gate consensus.Gate, cfg *Config) *Pipeline {
	return &Pipeline{backend: backend, group: group, term: gate.Term, sequence: gate.Sequence, cfg: cfg, sentMore: make(chan struct{}, 1)}
}

// carryChecksums makes all further entries carry a checksum. sum is the log's checksum before the first of them.
func (p *Pipeline) carryChecksums(sum logchecksum.Sum) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.checked, p.sum = true, sum
}

// Full returns nil if there is room for another append, and otherwise a channel that is closed when there may be.
func (p *Pipeline) Full() <-chan struct{} {
	if !p.full.Load() {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.room
}

// Append proposes batches that the leader has just appended to a partition's log. Calls for one partition must be in
// the order of their offsets. With deferred, the proposal may wait for Set.Flush. batches is not retained.
func (p *Pipeline) Append(slot uint32, batches []byte, deferred bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for most := p.cfg.EntryBytes - draftOverhead; len(batches) > most; batches = batches[most:] {
		p.add(op{opPart, slot, batches[:most]})
	}
	p.add(op{opAppend, slot, batches})
	if deferred {
		p.deferred.Store(true)
	}
	p.send(!deferred)
}

// MoveStart proposes to delete a partition's records before offset.
func (p *Pipeline) MoveStart(slot uint32, offset int64) {
	p.propose(op{opStart, slot, binary.BigEndian.AppendUint64(nil, uint64(offset))})
}

func (p *Pipeline) propose(ops ...op) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, o := range ops {
		p.add(o)
	}
	p.send(true)
}

// prove proposes an empty entry, unless the term has had a proposal.
func (p *Pipeline) prove() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sequence == 0 && !p.closed {
		p.draftFor(op{})
		p.send(true)
	}
}

// proposing reports whether anything waits to be applied.
func (p *Pipeline) proposing() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.drafts) > 0
}

// flush sends what Append has deferred.
func (p *Pipeline) flush() {
	if p.deferred.Load() && p.deferred.Swap(false) {
		p.propose()
	}
}

// add puts an operation into the newest draft, or into a new one. The caller holds mu.
func (p *Pipeline) add(o op) {
	if p.closed {
		return // the next term cuts what was appended
	}
	d := p.draftFor(o)
	d.add(o)
	d.closed = o.kind == opCheckpoint
	p.bytes += opHeader + len(o.data)
	p.measure()
}

// draftFor returns a draft that has room for an operation. The caller holds mu.
func (p *Pipeline) draftFor(o op) (d *draft) {
	if len(p.drafts) == 0 {
		p.waiting = time.Now()
	} else {
		d = p.drafts[len(p.drafts)-1]
		d.closed = d.closed || len(d.data)+opHeader+len(o.data) > p.cfg.EntryBytes
	}
	if d == nil || d.closed {
		p.sequence++
		capacity := p.cfg.EntryBytes
		if p.pace.Distant() { // there are many drafts, and most stay small
			capacity = draftOverhead + len(o.data)
		}
		d = newDraft(p.term, p.sequence, capacity)
		if p.checked {
			d.reserveChecksum()
		}
		p.drafts, p.bytes = append(p.drafts, d), p.bytes+len(d.data)
	}
	return d
}

// send hands drafts to the backend, within the window. The last one goes only if open is set and it has its turn,
// so entries grow with the load. The caller holds mu.
func (p *Pipeline) send(open bool) {
	flying := 0
	for _, d := range p.drafts[:p.sent] {
		flying += len(d.data)
	}
	for ; !p.paused && !p.suspended && p.sent < len(p.drafts); p.sent++ {
		d := p.drafts[p.sent]
		if flying += len(d.data); flying > p.cfg.WindowBytes || !d.closed && (!open || !p.hasTurn()) {
			return
		}
		if d.sends == 0 {
			p.sum = d.fillChecksum(p.sum)
		}
		d.closed, d.sends, p.sentAt = true, d.sends+1, time.Now()
		d.result = p.backend.Enqueue(consensus.Proposal{Group: p.group, Term: p.term, Sequence: d.sequence, Data: d.data})
		wake(p.sentMore)
	}
}

// hasTurn reports whether a draft that is not full may be sent. The caller holds mu.
func (p *Pipeline) hasTurn() bool {
	if p.sent < eagerEntries || p.sent >= p.pace.Depth {
		return p.sent < eagerEntries
	}
	wait := p.pace.Gap - time.Since(p.sentAt)
	switch {
	case wait <= 0:
		return true
	case p.turn == nil:
		p.turn = time.AfterFunc(wait, func() { p.propose() })
	default:
		p.turn.Reset(wait)
	}
	return false
}

func (p *Pipeline) setPace(pace interbroker.Pace) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pace = pace
}

// measure updates full. The caller holds mu.
func (p *Pipeline) measure() {
	full := !p.closed && (p.blocked || p.overdrawn || p.bytes >= p.cfg.WindowBytes)
	switch {
	case full == p.full.Swap(full):
	case full:
		p.room = make(chan struct{})
	default:
		close(p.room)
		p.room = nil
	}
}

// applied forgets the drafts up to a sequence.
func (p *Pipeline) applied(sequence uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for ; n < len(p.drafts) && p.drafts[n].sequence <= sequence; n++ {
		p.bytes -= len(p.drafts[n].data)
		p.drafts[n].release()
	}
	if n == 0 {
		return
	}
	p.drafts, p.sent, p.waiting = slices.Delete(p.drafts, 0, n), max(0, p.sent-n), time.Now()
	p.measure()
	p.send(true)
}

// block makes appends wait regardless of the window.
func (p *Pipeline) block(blocked bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.blocked = blocked
	p.measure()
}

// suspend stops or resumes sending. The leadership may return in the same term, after the stream to the plugin broke.
func (p *Pipeline) suspend(suspended bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.suspended, p.waiting = suspended, time.Now()
	p.send(true)
}

// stalled returns for how long nothing that is pending has been applied.
func (p *Pipeline) stalled(now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.drafts) == 0 {
		return 0
	}
	return now.Sub(p.waiting)
}

// close discards everything, because the term is over.
func (p *Pipeline) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed, p.drafts, p.sent, p.bytes = true, nil, 0, 0
	p.measure()
}

// watch reads the outcomes until ctx ends. If a proposal is not known to be committed, it sends that one and all later
// ones again, because the gate voids whatever follows a gap.
func (p *Pipeline) watch(ctx context.Context) {
	var failed uint64 // the first such sequence, or 0
	for ctx.Err() == nil {
		sequence, result := p.nextResult()
		switch {
		case result != nil:
			select {
			case r := <-result:
				if r.Outcome != consensus.Committed && failed == 0 {
					failed = sequence
					p.pause()
				}
			case <-ctx.Done():
			}
		case failed != 0: // every outcome is in, so the backend's position is final
			sleep.For(ctx, resendPause)
			p.rewind(failed)
			failed = 0
		default:
			select {
			case <-p.sentMore:
			case <-ctx.Done():
			}
		}
	}
}

// nextResult takes the oldest outcome that is still to be read, if there is one.
func (p *Pipeline) nextResult() (sequence uint64, result <-chan consensus.Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, d := range p.drafts[:p.sent] {
		if d.result != nil {
			result, d.result = d.result, nil
			return d.sequence, result
		}
	}
	return 0, nil
}

func (p *Pipeline) pause() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.paused = true
}

func (p *Pipeline) rewind(sequence uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.sent > 0 && p.drafts[p.sent-1].sequence >= sequence {
		p.sent--
	}
	p.paused = false
	p.send(true)
}
