package simulation

import (
	"encoding/binary"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/replicated/internal/replicaio"
)

// proposalBytes is the size of a proposal, which is its number.
const proposalBytes = 4

// host does what the brokers do: it proposes, reads and saves snapshots.
type host struct {
	world *world
	dice  dice

	proposals    []proposal // by number
	acknowledged uint64     // the highest index with the outcome COMMITTED
	ackedTerm    uint64     // the term of that proposal
	unchecked    bool       // a leader of an older term has not been asked to read since then
	reads        int        // counts those that were answered
}

type proposal struct {
	term  uint64
	index uint64 // once it is committed
}

func (h *host) tick() {
	w := h.world
	w.add(event{at: w.now + heartbeat, kind: eventHost})
	for id := range w.everyone.all() {
		r := w.replicas[id]
		if r.isReady() && h.dice.chance(w.settings.get(loadPercent)) {
			h.propose(r)
		}
		if r.isReady() && (h.isDeposed(r) || h.dice.chance(w.settings.get(loadPercent)/2)) {
			h.read(r)
		}
		if h.dice.chance(w.settings.get(snapshotPercent)) {
			h.saveSnapshot(r, uint64(h.dice.intN(3)))
		}
	}
}

func (h *host) isDeposed(r *replica) bool { return r.isReady() && r.state.Reported.Term < h.ackedTerm }

// turned aims at stale reads. While two replicas believe that they lead, the newer one writes and then the older reads.
func (h *host) turned(r *replica, before *replicaio.State) {
	w := h.world
	if r.isReady() && before.Reported != r.state.Reported && w.where((*replica).isReady).len() > 1 {
		h.propose(r)
	}
	if h.unchecked {
		h.unchecked = false
		for id := range w.where(h.isDeposed).all() {
			h.read(w.replicas[id])
		}
	}
}

func (h *host) propose(r *replica) {
	w, term := h.world, r.state.Reported.Term
	data := binary.BigEndian.AppendUint32(nil, uint32(len(h.proposals)))
	h.proposals = append(h.proposals, proposal{term: term})
	r.process.Propose(term, data, func(result consensus.Result) {
		if result.Outcome != consensus.Committed {
			return
		}
		if e, _ := r.process.Entry(result.Index); string(e.Data) != string(data) {
			w.fail(ruleOutcome, result.Index, "Replica %d answers COMMITTED for a proposal at index %d, where its log has another entry.", r.id, result.Index)
		}
		h.unchecked = h.unchecked || term > h.ackedTerm
		h.acknowledged, h.ackedTerm = max(h.acknowledged, result.Index), max(h.ackedTerm, term)
	})
	r.wake()
}

// find returns the proposal that an entry carries, or nil.
func (h *host) find(data []byte) *proposal {
	if len(data) != proposalBytes || int(binary.BigEndian.Uint32(data)) >= len(h.proposals) {
		return nil
	}
	return &h.proposals[binary.BigEndian.Uint32(data)]
}

func (h *host) read(r *replica) {
	w, floor, asked := h.world, h.acknowledged, h.world.now
	w.trace.note(w.now, r.id, "its host asks to read")
	r.process.ReadIndex(func(index uint64, err error) {
		if err != nil {
			return
		}
		h.reads++
		if index < floor {
			w.fail(ruleRead, floor, "Replica %d answers a read with index %d. The write at index %d was acknowledged before the read began at %s.",
				r.id, index, floor, seconds(asked))
		}
	})
	r.wake()
}

// saveSnapshot compacts what a replica has delivered, except for the last retain entries. It reports whether there was
// anything new.
func (h *host) saveSnapshot(r *replica, retain uint64) bool {
	d, index := &r.store.disk, r.store.delivered
	if !r.isUp() || index <= d.mark.Index {
		return false
	}
	config, err := r.process.Configuration(index)
	if err != nil {
		return false // a leader's snapshot is being installed
	}
	drop := max(index-min(index, retain), d.mark.CompactedIndex)
	committed := h.world.checker.committed
	var dropTerm uint64
	if drop > 0 {
		dropTerm = committed[drop-1].Term
	}
	if err := d.compact(index, committed[index-1].Term, logstore.Meta{Config: config}, drop, dropTerm); err != nil {
		panic(err) // index is above the mark
	}
	d.syncedCommit = d.state.Commit
	h.world.trace.note(h.world.now, r.id, "its host saves a snapshot")
	return true
}
