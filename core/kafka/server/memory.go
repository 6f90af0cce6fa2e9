package server

import (
	"context"

	"golang.org/x/sync/semaphore"
)

// memory holds the budgets for the requests and responses of one kind of listener. They add up to
// Config.RequestMemory. On top of that, huge requests and huge responses each get half that amount,
// decoded huge requests a quarter, and huge requests that wait for the members of a group the full
// amount. The budgets are separate so that small requests such as heartbeats do not wait for
// records or large requests, records do not wait for acknowledgements, and producers do not wait
// for consumers that are not reading.
type memory struct {
	requests               budget // requests, excluding their records, until they are answered
	decoding               budget // large requests, until they are decoded: see budgetFor
	huge                   budget // frames of requests above hugeRequest, from before they are read until they are answered
	hugeDecoded            budget // the decoded form of those requests
	members                budget // replaces huge for requests that wait for the members of a group
	hugeAnswers            budget // responses above hugeAnswer, until they are sent
	records, answers       *semaphore.Weighted
	kept                   *kept
	recordsMax, answersMax int64 // bytes
}

// budget is a pool of memory that requests reserve from.
type budget struct {
	free *semaphore.Weighted
	most int64 // bytes
}

func newBudget(bytes int64) budget { return budget{semaphore.NewWeighted(bytes), bytes} }

// newMemory divides the memory. Producers get half; a quarter of their share is for per-partition
// state, of which one request may take half. Responses get a quarter. Of the last quarter, three
// quarters go to requests and the rest to large requests being decoded. Huge requests and responses
// have additional budgets: they are rare, and a single one may need more than any of these shares.
func newMemory(bytes int64) *memory {
	quarter, sixteenth := bytes/4, bytes/16
	records := bytes - 2*quarter - 2*sixteenth
	return &memory{
		requests: newBudget(quarter - sixteenth), decoding: newBudget(sixteenth),
		huge: newBudget(bytes / 2), hugeDecoded: newBudget(quarter), hugeAnswers: newBudget(bytes / 2),
		members: newBudget(bytes),
		records: semaphore.NewWeighted(records), recordsMax: records,
		answers: semaphore.NewWeighted(quarter), answersMax: quarter,
		kept: newKept(sixteenth),
	}
}

// budgetFor returns the budget that a request of size bytes uses until it is decoded. A large
// request may need a whole budget and block later requests. It must not block a request, such as
// the last JoinGroup of a rebalance, that other requests are waiting for while they hold memory.
// Once decoded, a large request takes its actual weight from the common budget. Huge requests stay
// separate throughout, because a single one may outweigh all other requests combined.
func (m *memory) budgetFor(size int) *budget {
	switch {
	case size > hugeRequest:
		return &m.huge
	case size > reserveFirst:
		return &m.decoding
	}
	return &m.requests
}

// take reserves a request's share, waiting if necessary. A request heavier than the whole budget
// takes all of it and runs alone.
func (b *budget) take(ctx context.Context, weight int64) (taken int64, err error) {
	taken = min(weight, b.most)
	if err := b.free.Acquire(ctx, taken); err != nil {
		return 0, err
	}
	return taken, nil
}

// lease is a buffer and its share of a budget.
type lease struct {
	buffer *buffer
	from   *semaphore.Weighted
	weight int64
}

// takeRecords takes memory for n bytes of records, waiting if necessary.
func (m *memory) takeRecords(ctx context.Context, l *lease, n int) error {
	weight := min(int64(bufferSize(n)), m.recordsMax)
	if err := m.records.Acquire(ctx, weight); err != nil {
		return err
	}
	*l = lease{getBuffer(n), m.records, weight}
	return nil
}

// tryAnswer takes memory for n bytes of a response if it is available.
func (m *memory) tryAnswer(n int) (taken int64, ok bool) {
	taken = min(int64(n), m.answersMax)
	return taken, m.answers.TryAcquire(taken)
}

// tryChunk takes memory for a chunk of n bytes of a response if it is available.
func (m *memory) tryChunk(l *lease, n int) bool {
	weight := int64(bufferSize(n))
	if !m.answers.TryAcquire(weight) {
		return false
	}
	*l = lease{getBuffer(n), m.answers, weight}
	return true
}

// give releases the memory, if any.
func (l *lease) give() {
	if l.buffer == nil {
		return
	}
	putBuffer(l.buffer)
	l.from.Release(l.weight)
	*l = lease{}
}
