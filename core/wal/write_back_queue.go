package wal

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
)

const (
	// WriteBackBytes is how much a log grows between two calls of Hooks.WriteBack.
	WriteBackBytes = 512 << 10
	// maxDeferredBytes is how much write-back may wait for a lull.
	maxDeferredBytes = 5 << 20
)

// writeBackQueue lists the logs whose write-back is due, each at most once.
//
// Appends leave dirty pages behind, in every sync mode. If only checkpoints or the kernel's timer wrote
// them, seconds of data would reach the device at once and delay every sync and append.
type writeBackQueue struct {
	mu     sync.Mutex
	logs   []*Participant
	bytes  atomic.Int64  // the sum of writeBackState.due
	wanted chan struct{} // capacity 1
}

// writeBackState is a log's part of the writeBackQueue.
type writeBackState struct {
	due     atomic.Int64 // bytes; the log is queued if there are any
	awaited atomic.Bool  // its producers wait for the commit log
}

// Grew records that an append has extended the log's active segment, and schedules Hooks.WriteBack if that
// is due. awaited is set if the append's acknowledgement waits for a sync. Grew does not block.
func (p *Participant) Grew(from, to int64, awaited bool) {
	step, phase := int64(WriteBackBytes), p.owner.phase()
	due := (to+phase)&^(step-1) - (from+phase)&^(step-1)
	if due == 0 {
		return
	}
	p.writeBack.awaited.Store(awaited)
	q := &p.c.writeBack
	if q.add(p, due); q.overdue() {
		p.c.pacer.hurry()
	}
}

// phase shifts the sizes at which a log is written back. Evenly loaded partitions would otherwise all be
// due at once. Multiples of the golden ratio spread any run of partition numbers evenly.
func (o Owner) phase() int64 {
	const goldenRatio = 0x9e3779b9 // its fraction, times 2^32
	fraction := binary.BigEndian.Uint32(o.TopicID[12:]) + uint32(o.Partition)*goldenRatio
	return int64(fraction) * WriteBackBytes >> 32
}

func (q *writeBackQueue) add(p *Participant, bytes int64) {
	q.bytes.Add(bytes)
	if p.writeBack.due.Add(bytes) > bytes { // already queued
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
func (q *writeBackQueue) begin(p *Participant) { q.bytes.Add(-p.writeBack.due.Swap(0)) }

// overdue reports whether write-back has fallen too far behind to wait for a lull.
func (q *writeBackQueue) overdue() bool { return q.bytes.Load() > maxDeferredBytes }
