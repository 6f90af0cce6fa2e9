package benchload

import (
	"context"
	"sync"
)

// backlog holds the records that are due but not yet sent, by partition. Workers take records for
// one broker at a time, starting with the partition that has waited longest.
type backlog struct {
	mu         sync.Mutex
	partitions []waiting
	homes      map[int32]*home // by broker
	size, max  int64
	hasRoom    *sync.Cond // signalled when size drops below max
	closed     bool
}

// waiting holds the records of one partition.
type waiting struct {
	indexes []int64
	head    int   // position in indexes; earlier entries were taken
	home    int32 // the broker whose workers take it
	queued  bool  // listed in its home's ready queue
}

// home is the queue of one broker.
type home struct {
	ready []int32 // partitions that have records; no duplicates
	wake  *sync.Cond
}

// portion holds records of one partition.
type portion struct {
	partition int32
	indexes   []int64
}

func newBacklog(leaders []int32, brokers []int32, limit int64) *backlog {
	b := &backlog{partitions: make([]waiting, len(leaders)), homes: map[int32]*home{}, max: limit}
	b.hasRoom = sync.NewCond(&b.mu)
	for _, id := range brokers {
		b.homes[id] = &home{wake: sync.NewCond(&b.mu)}
	}
	b.rehome(leaders)
	return b
}

// rehome reassigns partitions to brokers after a leader change.
func (b *backlog) rehome(leaders []int32) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, h := range b.homes {
		h.ready = h.ready[:0]
	}
	for p := range b.partitions {
		w := &b.partitions[p]
		if _, known := b.homes[leaders[p]]; known {
			w.home = leaders[p]
		} else if _, known := b.homes[w.home]; !known {
			for id := range b.homes { // any broker will do: the batch goes to the leader when it is sent
				w.home = id
				break
			}
		}
		w.queued = false
		b.enqueue(int32(p))
	}
}

// enqueue adds a partition to its home's ready queue. The caller holds mu.
func (b *backlog) enqueue(p int32) {
	w := &b.partitions[p]
	if w.queued || w.head == len(w.indexes) {
		return
	}
	w.queued = true
	h := b.homes[w.home]
	h.ready = append(h.ready, p)
	h.wake.Signal()
}

// push adds the records [from, to) and returns how many did not fit.
func (b *backlog) push(from, to int64, partitionOf func(int64) int32) (dropped int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if room := b.max - b.size; to-from > room {
		dropped, to = to-from-room, from+room
	}
	for i := from; i < to; i++ {
		p := partitionOf(i)
		b.partitions[p].indexes = append(b.partitions[p].indexes, i)
		b.enqueue(p)
	}
	b.size += to - from
	return dropped
}

// awaitRoom waits until there is room for more.
func (b *backlog) awaitRoom(ctx context.Context) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.size >= b.max && ctx.Err() == nil {
		b.hasRoom.Wait()
	}
}

// take waits for records for a broker and returns up to perRequest of them, at most
// perBatch per partition. It returns nothing once the backlog is closed and empty.
func (b *backlog) take(broker int32, perRequest, perBatch int) []portion {
	b.mu.Lock()
	defer b.mu.Unlock()
	h := b.homes[broker]
	for len(h.ready) == 0 {
		if b.closed && b.size == 0 {
			return nil
		}
		h.wake.Wait()
	}
	var out []portion
	left := perRequest
	for n := len(h.ready); n > 0 && left > 0; n-- {
		p := h.ready[0]
		h.ready = h.ready[1:]
		w := &b.partitions[p]
		w.queued = false
		count := min(len(w.indexes)-w.head, perBatch, left)
		out = append(out, portion{p, append([]int64(nil), w.indexes[w.head:w.head+count]...)})
		if w.head += count; w.head == len(w.indexes) {
			w.indexes, w.head = w.indexes[:0], 0
		}
		left -= count
		b.enqueue(p)
	}
	b.size -= int64(perRequest - left)
	b.hasRoom.Broadcast()
	if b.closed && b.size == 0 {
		b.wakeAll()
	}
	return out
}

// close signals that no more records will be pushed.
func (b *backlog) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	b.wakeAll()
}

// wakeAll wakes all waiters. The caller holds mu.
func (b *backlog) wakeAll() {
	b.hasRoom.Broadcast()
	for _, h := range b.homes {
		h.wake.Broadcast()
	}
}
