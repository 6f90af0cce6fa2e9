package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// slowestRate is how fast a peer must send or receive a large message, in bytes per second, beyond
// the base timeout.
const slowestRate = 256 << 10

// recordsStep and stepTime are how fast records must arrive once memory is held for them:
// recordsStep bytes within each stepTime.
const (
	recordsStep = 64 << 10
	stepTime    = 2 * time.Second
)

// reserveFirst is the size from which a request takes its share of the memory budget
// before it is read. A smaller one is read first: so a peer cannot hold memory that
// others wait for by announcing a request and sending it slowly.
const reserveFirst = 64 << 10

// hugeRequest is the size above which requests have a memory budget of their own, in bytes.
const hugeRequest = 1 << 20

var (
	errIdle    = errors.New("no request for too long")
	errTooSlow = errors.New("the request did not arrive in time")
)

// read begins requests until the connection ends, and returns the reason. answers ends when the
// writer has given up.
func (c *conn) read(ctx, answers context.Context) error {
	for {
		select {
		case c.slots <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		case <-answers.Done():
			return errPeerGone
		}
		x, err := c.next(ctx)
		if err != nil {
			return err
		}
		c.open.Add(1)
		c.server.metrics.inFlight.Inc()
		c.ring <- x // never blocks: a slot is held
		if c.login != nil && c.login.failure != nil {
			return fmt.Errorf("%w: %w", errLogin, c.login.failure)
		}
	}
}

// next reads one request and begins it.
func (c *conn) next(ctx context.Context) (*exchange, error) {
	if err := c.awaitRequest(ctx); err != nil {
		return nil, err
	}
	if err := c.awaitUnmuted(ctx); err != nil {
		return nil, err
	}
	x := &exchange{seen: time.Now()}
	if err := c.take(ctx, x); err != nil {
		c.giveUp(ctx, x)
		if errors.Is(err, errLogin) {
			sleep(ctx, c.login.cfg.FailureDelay)
		}
		if errors.Is(err, io.ErrUnexpectedEOF) { // in the middle of a request: killed, or out of patience
			return nil, errPeerGone
		}
		return nil, classify(err)
	}
	return x, nil
}

// take reads a request into x and begins it.
func (c *conn) take(ctx context.Context, x *exchange) error {
	if c.login != nil && c.login.bare {
		return c.takeBare(ctx, x)
	}
	key, version, size, err := protocol.ReadRequestHead(c.in)
	if err != nil {
		return err
	}
	if err := c.admit(x, key, version, size); err != nil {
		return err
	}
	switch key {
	case protocol.KeyProduce:
		return c.takeProduce(ctx, x, version, size)
	case protocol.KeyFetch:
		return c.takeFetch(ctx, x, version, size)
	}
	return c.takeOther(ctx, x, version, size)
}

// giveUp releases the resources of an incomplete request. If it was begun, its Answer is still
// called, like every Answer.
func (c *conn) giveUp(ctx context.Context, x *exchange) {
	c.release(x)
	if x.answer == nil {
		return
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	resp, _ := x.answer(ended) // the response is discarded
	releaseResponse(resp)
}

// awaitRequest waits for the first byte of a request. A connection that waits for
// answers is not idle, and neither is one that got one a moment ago.
func (c *conn) awaitRequest(ctx context.Context) error {
	begun := time.Now()
	for {
		var deadline time.Time
		if c.kind == Client {
			deadline = c.idleSince(begun).Add(c.server.cfg.IdleTimeout)
		}
		err := c.awaitByte(ctx, deadline)
		switch {
		case err == nil:
			return c.setReadDeadline(ctx, time.Now().Add(c.server.cfg.ReadTimeout))
		case ctx.Err() != nil:
			return ctx.Err()
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return classify(err)
		case c.kind == Client && !time.Now().Before(c.idleSince(begun).Add(c.server.cfg.IdleTimeout)):
			return errIdle
		}
	}
}

// idleSince returns when the connection was last busy: now, if an answer is to come,
// else when the latest was done, or at begun if that is later.
func (c *conn) idleSince(begun time.Time) time.Time {
	if c.open.Load() > 0 {
		return time.Now()
	}
	if last := time.Unix(0, c.lastDone.Load()); last.After(begun) {
		return last
	}
	return begun
}

// setReadDeadline sets a deadline and makes sure that it does not undo the
// interruption when ctx ends.
func (c *conn) setReadDeadline(ctx context.Context, t time.Time) error {
	if err := c.socket.SetReadDeadline(t); err != nil {
		return classify(err)
	}
	return ctx.Err()
}

// admit judges a request by its first bytes, before anything is allocated for it.
func (c *conn) admit(x *exchange, key, version int16, size int) error {
	x.header.Key = key
	if c.login != nil {
		if err := c.login.admit(key, size, x.seen); err != nil {
			return err
		}
	}
	low, high, ok := c.server.handler.Versions(c.kind, key)
	if !ok {
		return fmt.Errorf("unsupported request key %d version %d on a %s listener", key, version, c.kind)
	}
	if x.unsupported = version < low || version > high; x.unsupported && key != protocol.KeyAPIVersions {
		return fmt.Errorf("unsupported %s version %d, versions %d to %d are", kmsg.NameForKey(key), version, low, high)
	}
	if limit := c.server.cfg.MaxRequestBytes; size > limit {
		return fmt.Errorf("%s request of %d bytes, socket.request.max.bytes allows %d", kmsg.NameForKey(key), size, limit)
	}
	x.from = c.server.memory[c.kind].budgetFor(size)
	return nil
}

// takeProduce hands a request to the handler while it arrives. No more than the
// records of one partition are in memory.
func (c *conn) takeProduce(ctx context.Context, x *exchange, version int16, size int) error {
	header, left, err := protocol.StreamHeader(c.in, protocol.KeyProduce, version, size)
	if err != nil {
		return err
	}
	if err := c.allow(ctx, size); err != nil {
		return err
	}
	req, err := protocol.StreamProduce(version, c.in, left, &arriving{ctx, c, x, size})
	if err != nil {
		return err
	}
	x.header = header
	c.begin(ctx, x, &Request{Produce: req, FirstProduce: !c.produced}, size)
	c.produced = true
	err = req.Finish()
	x.records.give()
	return err
}

// arriving is the memory of a Produce request of size bytes that is being read.
type arriving struct {
	ctx  context.Context // of the call that reads the request, which this does not outlive
	conn *conn
	x    *exchange
	size int
}

// Records reads the records of one partition.
//
// It takes memory once as much has arrived as the connection's own buffer holds: a peer must send
// something to hold something, and continue sending to keep it.
func (a *arriving) Records(n int) ([]byte, error) {
	c := a.conn
	m := c.server.memory[c.kind]
	a.x.records.give() // those of the partition before
	if _, err := c.in.Peek(min(n, c.in.Size())); err != nil {
		return nil, err
	}
	if err := m.takeRecords(a.ctx, &a.x.records, n); err != nil {
		return nil, err
	}
	p := a.x.records.buffer.b[:n:n]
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

// Expect says how much Keep will be asked for.
func (a *arriving) Expect(n int) error {
	return a.conn.server.memory[a.conn.kind].kept.expect(&a.x.kept, int64(n))
}

// Resume restarts the deadline for the rest of the request, because the disk used part of its time.
func (a *arriving) Resume() error { return a.conn.allow(a.ctx, a.size) }

// Keep takes memory until the request is answered.
func (a *arriving) Keep(n int) error {
	k := a.conn.server.memory[a.conn.kind].kept
	if ok, err := k.try(&a.x.kept, int64(n)); ok || err != nil {
		return err
	}
	a.x.records.give() // requests that must finish before this one continues may need it
	if err := k.wait(a.ctx, &a.x.kept, int64(n)); err != nil {
		return err
	}
	return a.conn.allow(a.ctx, a.size)
}

// takeFetch decodes a request as it arrives.
func (c *conn) takeFetch(ctx context.Context, x *exchange, version int16, size int) error {
	header, left, err := protocol.StreamHeader(c.in, protocol.KeyFetch, version, size)
	if err != nil {
		return err
	}
	if size > reserveFirst {
		if err := c.reserveArriving(ctx, x, int64(protocol.FetchWeight(left)), left); err != nil {
			return err
		}
	}
	req, err := protocol.StreamFetch(version, c.in, left)
	if err != nil {
		return err
	}
	if err := c.settle(ctx, x, int64(req.Memory())); err != nil {
		return err
	}
	x.header = header
	c.begin(ctx, x, &Request{Fetch: req}, size)
	return nil
}

// takeOther reads a whole request and lets kmsg decode it.
func (c *conn) takeOther(ctx context.Context, x *exchange, version int16, size int) error {
	if size > reserveFirst {
		weight := protocol.RequestWeight(x.header.Key, size)
		if size > hugeRequest {
			weight = int64(size)
		}
		if err := c.reserveArriving(ctx, x, weight, size); err != nil {
			return err
		}
	}
	frame, err := protocol.ReadRequestRest(c.steady(ctx, size), x.header.Key, version, size)
	if err != nil {
		return err
	}
	header, body, err := protocol.ParseHeader(frame)
	if err != nil {
		return err
	}
	x.header = header
	req := &Request{Unsupported: x.unsupported, Body: &kmsg.ApiVersionsRequest{}}
	if x.weight == 0 {
		if err := c.reserve(ctx, x, protocol.RequestWeight(header.Key, size), size); err != nil {
			return err
		}
	}
	if err := c.complete(ctx, x, req, body, size); err != nil {
		return err
	}
	c.begin(ctx, x, req, size)
	return nil
}

// complete decodes a fully read request and adjusts its reservation to its actual weight.
func (c *conn) complete(ctx context.Context, x *exchange, req *Request, body []byte, size int) (err error) {
	if size > hugeRequest {
		return c.decodeHuge(ctx, x, req, body, size)
	}
	memory := 0
	if !x.unsupported {
		if req.Body, memory, err = c.decode(x.header, body); err != nil {
			return err
		}
	}
	return c.settle(ctx, x, int64(memory+size))
}

// decodeHuge decodes a request that has reserved only its frame. It reserves the maximum decoded
// size, then keeps the actual size.
func (c *conn) decodeHuge(ctx context.Context, x *exchange, req *Request, body []byte, size int) (err error) {
	m := c.server.memory[c.kind]
	if x.decoded, err = m.hugeDecoded.take(ctx, protocol.RequestWeight(x.header.Key, size)-int64(size)); err != nil {
		return err
	}
	var memory int
	if req.Body, memory, err = c.decode(x.header, body); err != nil {
		return err
	}
	if rest := x.decoded - int64(memory); rest > 0 {
		m.hugeDecoded.free.Release(rest)
		x.decoded -= rest
	}
	switch req.Body.(type) {
	case *kmsg.JoinGroupRequest, *kmsg.SyncGroupRequest:
		return c.awaitMembers(ctx, x, size+memory)
	}
	return nil
}

// awaitMembers moves a huge request that will wait for a group's members to a separate budget,
// because the members' own requests may be just as large.
func (c *conn) awaitMembers(ctx context.Context, x *exchange, size int) error {
	waiting, cancel := context.WithTimeout(ctx, c.server.cfg.ReadTimeout) // other huge requests wait meanwhile
	defer cancel()
	m := c.server.memory[c.kind]
	if err := c.move(waiting, x, &m.members, int64(size)); err != nil {
		return fmt.Errorf("too many large %s requests wait for their groups: %w", kmsg.NameForKey(x.header.Key), err)
	}
	m.hugeDecoded.free.Release(x.decoded)
	x.decoded = 0
	return nil
}

// decode decodes a fully read request. Large client requests, which can be slow to decode, leave
// one CPU free for others.
func (c *conn) decode(header protocol.RequestHeader, body []byte) (kmsg.Request, int, error) {
	if len(body) > reserveFirst && c.kind == Client {
		defer protocol.EnterSlowLane()()
	}
	return protocol.ParseRequestSize(header, body)
}

// reserveArriving is like reserve, for a large request of which about size bytes are still to come.
// It may reserve the whole request budget, so it must have started arriving first, and must then
// arrive without pausing.
func (c *conn) reserveArriving(ctx context.Context, x *exchange, weight int64, size int) error {
	if _, err := c.in.Peek(min(size, c.in.Size())); err != nil {
		return err
	}
	if err := c.reserve(ctx, x, weight, size); err != nil {
		return err
	}
	return c.setReadDeadline(ctx, time.Now().Add(allowance(min(stepTime, c.server.cfg.ReadTimeout), size)))
}

// steady returns what the rest of a request of size bytes is read from. A huge one has taken
// memory that other huge ones wait for, so it must come without a pause, like records.
func (c *conn) steady(ctx context.Context, size int) io.Reader {
	if size <= hugeRequest {
		return c.in
	}
	return &steadyReader{ctx, c, time.Now().Add(allowance(stepTime, size))}
}

// steadyReader requires recordsStep bytes within each stepTime, and everything by a deadline.
type steadyReader struct {
	ctx  context.Context // of the call that reads the request, which this does not outlive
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

// reserve reserves the maximum weight of a request of size bytes, waiting if necessary, and then
// sets the deadline for the rest of the request.
func (c *conn) reserve(ctx context.Context, x *exchange, weight int64, size int) (err error) {
	if x.weight, err = x.from.take(ctx, weight); err != nil {
		return err
	}
	return c.allow(ctx, size)
}

// settle adjusts a decoded request's reservation to its actual weight, because a long poll holds it
// for minutes.
func (c *conn) settle(ctx context.Context, x *exchange, weight int64) error {
	to := &c.server.memory[c.kind].requests
	if x.from == &c.server.memory[c.kind].huge {
		to = x.from
	}
	weight = min(weight, to.most)
	if x.from == to && x.weight > 0 {
		if x.weight > weight {
			to.free.Release(x.weight - weight)
			x.weight = weight
		}
		return nil
	}
	return c.move(ctx, x, to, weight)
}

// move transfers a request's reservation to another budget.
func (*conn) move(ctx context.Context, x *exchange, to *budget, weight int64) error {
	taken, err := to.take(ctx, weight)
	if err != nil {
		return err
	}
	if x.weight > 0 {
		x.from.free.Release(x.weight)
	}
	x.from, x.weight = to, taken
	return nil
}

// allow sets the read deadline for the rest of a request of size bytes.
func (c *conn) allow(ctx context.Context, size int) error {
	return c.setReadDeadline(ctx, time.Now().Add(allowance(c.server.cfg.ReadTimeout, size)))
}

// release frees a request's reservations.
func (c *conn) release(x *exchange) {
	m := c.server.memory[c.kind]
	x.records.give()
	m.kept.give(&x.kept)
	if x.decoded > 0 {
		m.hugeDecoded.free.Release(x.decoded)
		x.decoded = 0
	}
	if x.weight > 0 {
		x.from.free.Release(x.weight)
		x.weight = 0
	}
}

// begin hands a request to the handler.
func (c *conn) begin(ctx context.Context, x *exchange, req *Request, size int) {
	x.arrived = time.Now()
	x.api = kmsg.NameForKey(x.header.Key)
	c.server.metrics.requestBytes.WithLabelValues(x.api).Add(float64(size))
	req.Key, req.Version, req.CorrelationID = x.header.Key, x.header.Version, x.header.CorrelationID
	req.Size, req.conn = size, c
	if id := x.header.ClientID; id != nil {
		req.ClientID = *id
	}
	c.introduce(req)
	c.server.metrics.spent(x, stageRequestQueue, x.arrived.Sub(x.seen))
	if c.login != nil && isSASL(req.Key) {
		x.answer = c.beginSASL(ctx, x, req.Body)
	} else {
		x.answer = c.server.handler.Begin(ctx, c.session, req)
	}
	if req.Broken {
		c.violated(x)
	}
	if req.AnswerBytes > hugeAnswer {
		x.answerBytes = int64(req.AnswerBytes)
	}
	x.begun = time.Now()
	c.server.metrics.spent(x, stageBegin, x.begun.Sub(x.arrived))
}

// introduce replaces the session if the client says something new about itself.
func (c *conn) introduce(req *Request) {
	s := *c.session
	s.ClientID = req.ClientID
	if v, ok := req.Body.(*kmsg.ApiVersionsRequest); ok && v.Version >= 3 {
		s.SoftwareName, s.SoftwareVersion = v.ClientSoftwareName, v.ClientSoftwareVersion
	}
	if s != *c.session {
		c.session = new(s)
	}
}

// allowance returns the time allowed for a message of size bytes.
func allowance(base time.Duration, size int) time.Duration {
	return base + time.Duration(size)*time.Second/slowestRate
}

// classify maps the various disconnect errors of a socket to one error.
func classify(err error) error {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return errTooSlow
	case gone(err):
		return errPeerGone
	default:
		return err
	}
}

func isReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
