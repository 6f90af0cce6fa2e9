package wal

import (
	"encoding/binary"
	"sync"
)

const (
	// WriteBackBytes is how much a log grows between two calls of Hooks.WriteBack.
	WriteBackBytes = 512 << 10
	// drainBytes is how much is written back between two drains of the device.
	drainBytes = 32 << 20
)

// writeBackQueue lists the logs whose write-back is due, each at most once.
//
// Appends leave dirty pages behind, in every sync mode. If only checkpoints or the kernel's timer wrote
// them, seconds of data would reach the device at once and delay every sync and append.
type writeBackQueue struct {
	mu     sync.Mutex
	logs   []*Participant
	wanted chan struct{} // capacity 1

	undrained int64 // owned by the write-back goroutine
}

// Grew records that an append has extended the log's active segment, and schedules Hooks.WriteBack if that
// is due. It does not block.
func (p *Participant) Grew(from, to int64) {
	if phase := p.owner.phase(); (from+phase)/WriteBackBytes != (to+phase)/WriteBackBytes {
		p.c.writeBack.add(p)
	}
}

// phase shifts the sizes at which a log is written back. Evenly loaded partitions would otherwise all be
// due at once. Multiples of the golden ratio spread any run of partition numbers evenly.
func (o Owner) phase() int64 {
	const goldenRatio = 0x9e3779b9 // its fraction, times 2^32
	fraction := binary.BigEndian.Uint32(o.TopicID[12:]) + uint32(o.Partition)*goldenRatio
	return int64(fraction) * WriteBackBytes >> 32
}

func (q *writeBackQueue) add(p *Participant) {
	if p.writeBackDue.Swap(true) {
		return
	}
	q.mu.Lock()
	q.logs = append(q.logs, p)
	q.mu.Unlock()
	kick(q.wanted)
}

// take drains the queue and reuses spare as its storage. Each log counts as queued until begin.
func (q *writeBackQueue) take(spare []*Participant) (logs []*Participant) {
	clear(spare)
	q.mu.Lock()
	defer q.mu.Unlock()
	logs, q.logs = q.logs, spare[:0]
	return logs
}

// begin is called before a log is written back, so that later appends queue it again.
func (q *writeBackQueue) begin(p *Participant) { p.writeBackDue.Store(false) }
