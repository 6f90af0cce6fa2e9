package server

import (
	"context"
	"io"
	"time"
)

// slowestRate is the minimum rate, in bytes per second, at which a peer must send or receive a
// large message. The time that it allows is added to the base timeout.
const slowestRate = 256 << 10

// recordsStep and stepTime set the minimum rate at which records must arrive once memory is
// reserved for them: recordsStep bytes within each stepTime.
const (
	recordsStep = 64 << 10
	stepTime    = 2 * time.Second
)

// setReadDeadline sets the deadline for further reads. It fails if ctx has ended.
func (c *conn) setReadDeadline(ctx context.Context, t time.Time) error {
	c.input.deadline = t
	return ctx.Err()
}

// allow sets the read deadline for the rest of a request of size bytes.
func (c *conn) allow(ctx context.Context, size int) error {
	by := time.Now().Add(allowance(c.server.cfg.ReadTimeout, size))
	if later := by.Sub(c.input.deadline); later > 0 && later < time.Millisecond {
		by = c.input.deadline // resetting the socket's timer for every batch is expensive
	}
	return c.setReadDeadline(ctx, by)
}

// allowance returns the time allowed for a message of size bytes.
func allowance(base time.Duration, size int) time.Duration {
	return base + time.Duration(size)*time.Second/slowestRate
}

// reserveArriving reserves memory for a large request with about size bytes still unread. The
// request may take the whole request budget, so it must start arriving before the reservation and
// must not stall afterwards.
func (c *conn) reserveArriving(ctx context.Context, x *exchange, weight int64, size int) error {
	if _, err := c.in.Peek(min(size, c.in.Size())); err != nil {
		return err
	}
	if err := x.reserved.take(ctx, weight); err != nil {
		return err
	}
	return c.setReadDeadline(ctx, time.Now().Add(allowance(min(stepTime, c.server.cfg.ReadTimeout), size)))
}

// steady returns the reader for the rest of a request of size bytes. A huge request holds memory
// that other huge requests are waiting for, so, like records, it must arrive without stalling.
func (c *conn) steady(ctx context.Context, size int) io.Reader {
	if size <= hugeRequest {
		return c.in
	}
	return &steadyReader{ctx, c, time.Now().Add(allowance(stepTime, size))}
}

// steadyReader requires recordsStep bytes within each stepTime, and the whole request by a deadline.
type steadyReader struct {
	ctx  context.Context // scoped to the call that reads the request
	conn *conn
	by   time.Time
}

// Read implements io.Reader.
func (r *steadyReader) Read(p []byte) (int, error) {
	by := time.Now().Add(min(stepTime, r.conn.server.cfg.ReadTimeout))
	if r.by.Before(by) {
		by = r.by
	}
	if err := r.conn.setReadDeadline(r.ctx, by); err != nil {
		return 0, err
	}
	return io.ReadFull(r.conn.in, p[:min(len(p), recordsStep)])
}

// arriving manages the memory of a Produce request of size bytes while it is being read.
type arriving struct {
	ctx      context.Context // scoped to the call that reads the request
	conn     *conn
	reserved *reservation
	size     int
}

// Records reads the records of one partition.
//
// Records that fit in the connection's input buffer stay there. For others it reserves memory, once they
// have filled that buffer. A peer must therefore send data to obtain memory, and keep sending to retain it.
func (a *arriving) Records(n int) ([]byte, error) {
	c := a.conn
	a.reserved.releaseRecords() // the previous partition is done
	buffered, err := c.in.Peek(min(n, c.in.Size()))
	if err != nil {
		return nil, err
	}
	if len(buffered) == n {
		_, _ = c.in.Discard(n) // cannot fail for buffered bytes
		return buffered[:n:n], a.Resume()
	}
	p, err := a.reserved.takeRecords(a.ctx, n)
	if err != nil {
		return nil, err
	}
	for at := 0; at < n; at += recordsStep {
		if err := c.setReadDeadline(a.ctx, time.Now().Add(min(stepTime, c.server.cfg.ReadTimeout))); err != nil {
			return nil, err
		}
		if _, err := io.ReadFull(c.in, p[at:min(n, at+recordsStep)]); err != nil {
			return nil, err
		}
	}
	return p, c.allow(a.ctx, a.size)
}

// Expect announces how many bytes later calls to Keep will request.
func (a *arriving) Expect(n int) error {
	return a.reserved.expectKept(int64(n))
}

// Resume restarts the deadline for the rest of the request, because part of its time was spent
// waiting for the disk.
func (a *arriving) Resume() error { return a.conn.allow(a.ctx, a.size) }

// Keep reserves memory until the request is answered.
func (a *arriving) Keep(n int) error {
	if waited, err := a.reserved.keep(a.ctx, int64(n)); !waited || err != nil {
		return err
	}
	return a.Resume()
}
