package server

import "context"

// reserveFirst is the size above which a request takes its share of the memory budget before it is
// read. A smaller request is read first, so that a peer cannot tie up shared memory by announcing a
// request and then sending it slowly.
const reserveFirst = 64 << 10

// hugeRequest is the size in bytes above which requests use a separate memory budget.
const hugeRequest = 1 << 20

// reservation is the memory that one request holds, in bytes. It passes with its exchange from the
// reader to the writer. The zero value holds nothing and can only be released.
type reservation struct {
	memory  *memory
	from    *budget
	weight  int64 // taken from that budget
	decoded int64 // the decoded form of a huge request
	records lease // the partition of a Produce request that is being read
	kept    share // the per-partition state of a Produce request
}

// reservationFor returns an empty reservation for a request of size bytes.
func (m *memory) reservationFor(size int) reservation {
	return reservation{memory: m, from: m.budgetFor(size)}
}

// take reserves a request's maximum weight, waiting if necessary.
func (r *reservation) take(ctx context.Context, weight int64) (err error) {
	r.weight, err = r.from.take(ctx, weight)
	return err
}

// settle adjusts the reservation to the decoded request's actual weight, because a long poll holds
// it for minutes.
func (r *reservation) settle(ctx context.Context, weight int64) error {
	to := &r.memory.requests
	if r.from == &r.memory.huge {
		to = r.from
	}
	if r.from != to || r.weight == 0 {
		return r.move(ctx, to, weight)
	}
	r.shrink(weight)
	return nil
}

// move transfers the reservation to another budget.
func (r *reservation) move(ctx context.Context, to *budget, weight int64) error {
	taken, err := to.take(ctx, weight)
	if err != nil {
		return err
	}
	r.shrink(0)
	r.from, r.weight = to, taken
	return nil
}

func (r *reservation) shrink(weight int64) {
	if r.weight > weight {
		r.from.free.Release(r.weight - weight)
		r.weight = weight
	}
}

// takeDecoded reserves the maximum decoded size of a huge request.
func (r *reservation) takeDecoded(ctx context.Context, weight int64) (err error) {
	r.decoded, err = r.memory.hugeDecoded.take(ctx, weight)
	return err
}

func (r *reservation) shrinkDecoded(weight int64) {
	if r.decoded > weight {
		r.memory.hugeDecoded.free.Release(r.decoded - weight)
		r.decoded = weight
	}
}

// moveToMembers moves a huge request that will wait for a group's members to a separate budget,
// because the members' own requests may be just as large.
func (r *reservation) moveToMembers(ctx context.Context, weight int64) error {
	if err := r.move(ctx, &r.memory.members, weight); err != nil {
		return err
	}
	r.shrinkDecoded(0)
	return nil
}

// takeRecords returns a buffer of n bytes, which is valid until releaseRecords or keep.
func (r *reservation) takeRecords(ctx context.Context, n int) ([]byte, error) {
	if err := r.memory.takeRecords(ctx, &r.records, n); err != nil {
		return nil, err
	}
	return r.records.buffer.b[:n:n], nil
}

func (r *reservation) releaseRecords() { r.records.give() }

// expectKept announces how many bytes later calls to keep will request.
func (r *reservation) expectKept(n int64) error { return r.memory.kept.expect(&r.kept, n) }

// keep reserves n more bytes of per-partition state.
func (r *reservation) keep(ctx context.Context, n int64) (waited bool, err error) {
	if ok, err := r.memory.kept.try(&r.kept, n); ok || err != nil {
		return false, err
	}
	r.releaseRecords() // the requests that this one waits for may need that memory
	return true, r.memory.kept.wait(ctx, &r.kept, n)
}

// release frees all reserved memory. It may be called more than once.
func (r *reservation) release() {
	if r.memory == nil {
		return
	}
	r.releaseRecords()
	r.memory.kept.give(&r.kept)
	r.shrinkDecoded(0)
	r.shrink(0)
}
