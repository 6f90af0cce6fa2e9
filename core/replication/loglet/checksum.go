package loglet

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/protocol/record"
)

const (
	// checksumEnd is where the other operations begin in a payload that has a checksum.
	checksumEnd = entryHeader + opHeader + 8
	// batchPrefix is the part of a record batch up to and including its CRC, which covers the rest.
	batchPrefix = 8 + 4 + 4 + 1 + 4
)

// carriesChecksum reports whether a payload begins with an opChecksum.
func carriesChecksum(payload []byte) bool {
	return len(payload) >= checksumEnd && opKind(payload[entryHeader]) == opChecksum
}

// digest returns the digest of a payload that carries a checksum, less the checksum itself. It reads only the prefix of
// each whole batch, so its cost does not depend on the size of the records.
func digest(payload []byte) logchecksum.Digest {
	d, ops := logchecksum.Digest(0).Add(payload[:checksumEnd-8]), payload[checksumEnd:]
	for len(ops) > 0 {
		o, rest, err := nextOp(ops)
		if err != nil {
			break
		}
		d, ops = d.Add(ops[:opHeader]), rest
		for o.kind == opAppend && len(o.data) > 0 {
			batch, more, err := record.Next(o.data)
			if err != nil {
				break
			}
			d, o.data = d.Add(batch[:batchPrefix]), more
		}
		d = d.Add(o.data)
	}
	return d.Add(ops)
}

// reserveChecksum makes room for a checksum in a draft that has no operation yet.
func (d *draft) reserveChecksum() { d.add(op{kind: opChecksum, data: make([]byte, 8)}) }

// fillChecksum completes a draft that follows the entry with the given checksum, and returns the checksum after it.
func (d *draft) fillChecksum(before logchecksum.Sum) logchecksum.Sum {
	payload := d.data[d.payload:]
	if !carriesChecksum(payload) {
		return before
	}
	sum := before.Next(digest(payload))
	binary.BigEndian.PutUint64(payload[checksumEnd-8:], uint64(sum))
	return sum
}

// admit checks the entry that follows p. It returns the position after it, except for the count of terms. If the entry
// counts, it also returns the highest slot that it names, and its operations.
func (p position) admit(e consensus.Entry) (next position, highest uint32, ops []byte, err error) {
	if p.sum != 0 && e.Index != p.index+1 {
		return p, 0, nil, &logchecksum.Mismatch{Index: p.index + 1, Reason: fmt.Sprintf("entry %d was delivered after entry %d", e.Index, p.index)}
	}
	next = p
	next.index, next.bytes = e.Index, p.bytes+int64(len(e.Data))
	payload, counts, err := next.gate.Admit(e)
	switch {
	case err != nil && p.sum != 0:
		return p, 0, nil, &logchecksum.Mismatch{Index: e.Index, Reason: err.Error()}
	case err != nil || !counts:
		return next, 0, nil, err
	case !carriesChecksum(payload) && p.sum != 0:
		return p, 0, nil, &logchecksum.Mismatch{Index: e.Index, Reason: logchecksum.MissingSum}
	case !carriesChecksum(payload):
		highest, ops, err = parseEntry(payload)
		return next, highest, ops, err
	}
	if next.sum = p.sum.Next(digest(payload)); uint64(next.sum) != binary.BigEndian.Uint64(payload[checksumEnd-8:]) {
		return p, 0, nil, &logchecksum.Mismatch{Index: e.Index, Reason: logchecksum.WrongEntry}
	}
	highest, _, err = parseEntry(payload)
	return next, highest, payload[checksumEnd:], err
}

// blameBatches takes the error with which a partition has refused batches. It returns a mismatch if they are not what
// their CRCs say, because the checksum has shown those to be the leader's.
func (m *machine) blameBatches(batches []byte, err error) error {
	if err == nil || m.sum == 0 {
		return err
	}
	for batch, broken := range record.Split(batches) {
		if broken == nil && !batch.CheckCRC() {
			return &logchecksum.Mismatch{Index: m.index, Reason: "the records in the entry are not those that were proposed"}
		}
	}
	return err
}

// leaveTrail records the state for the comparison with other members. Before the first checksum, a point says only that
// there is none yet. That is enough to expose a member from which the backend has hidden every proposal.
func (m *machine) leaveTrail() {
	if m.sum == 0 {
		m.trail.Add(logchecksum.At(m.index, 0))
		return
	}
	m.trail.Add(logchecksum.At(m.index, m.sum, m.gate.Term, m.gate.Sequence, uint64(m.terms)))
}

// beginChecksums makes a leader's entries carry checksums once the metadata log's do, and so every member can read them.
func (m *member) beginChecksums() {
	if !m.term.checked && (m.machine.sum != 0 || m.img.Lineage != 0) {
		m.term.checked = true
		m.term.pipeline.carryChecksums(m.machine.sum)
	}
}

// maxCheckpointSums bounds a checkpointSums. A loglet ends long before a member is that many checkpoints behind.
const maxCheckpointSums = 1024

// A checkpointSum is a checkpoint's index, and the log's checksum there.
type checkpointSum struct {
	index uint64
	sum   logchecksum.Sum
}

// checkpointSums are a member's last checkpoints, oldest first.
type checkpointSums []checkpointSum

func (sums *checkpointSums) add(c checkpointSum) {
	if len(*sums) == maxCheckpointSums {
		*sums = slices.Delete(*sums, 0, maxCheckpointSums/4)
	}
	*sums = append(*sums, c)
}

// confirm reports whether another member's checkpoint is one of these, or is from before the log had checksums.
func (sums checkpointSums) confirm(other checkpointSum) bool {
	n, found := slices.BinarySearchFunc(sums, other.index, func(c checkpointSum, index uint64) int { return cmp.Compare(c.index, index) })
	if found {
		return sums[n] == other
	}
	return other.sum == 0 && (n == 0 || sums[n-1].sum == 0)
}

// Trails returns the trails of this broker's members.
func (s *Set) Trails() map[consensus.GroupID]*logchecksum.Trail {
	trails := map[consensus.GroupID]*logchecksum.Trail{}
	for id, m := range s.state.Load().members {
		trails[id] = m.machine.trail
	}
	return trails
}
