package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// writeAnswers sends the responses to the reader's requests, in order, until the ring is closed.
// After the first failure, it calls each remaining Answer with a canceled context, so that it
// releases its resources, and then returns.
func (c *conn) writeAnswers(ctx context.Context) {
	for x := range c.ring {
		err := c.answer(ctx, x)
		if err != nil || len(c.ring) == 0 {
			err = errors.Join(err, c.outbox.flush(c.sendWhole))
		}
		c.finish(x)
		if err != nil {
			if ctx.Err() == nil && !errors.Is(err, errPeerGone) {
				c.complain(x.header.ClientID, err)
			}
			c.abandon(ctx)
			return
		}
	}
}

// abandon makes the reader stop and disposes of the answers that will not be sent.
func (c *conn) abandon(ctx context.Context) {
	ended, cancel := context.WithCancel(ctx)
	cancel()
	closeSocket(c.socket)
	for x := range c.ring {
		resp, _ := x.answer(ended) // the response is discarded
		releaseResponse(resp)
		c.finish(x)
	}
}

// finish releases an exchange's resources.
func (c *conn) finish(x *exchange) {
	x.reserved.release()
	c.lastDone.Store(time.Now()) // before open: see idleSince
	c.open.Add(-1)
	c.server.metrics.inFlight.Dec()
	<-c.slots
}

// answer waits for one answer and sends it.
func (c *conn) answer(ctx context.Context, x *exchange) error {
	if c.outbox.pending != nil && (x.ready == nil || !x.ready.Ready()) {
		if err := c.outbox.flush(c.sendWhole); err != nil {
			c.giveUp(ctx, x)
			return err
		}
	}
	turn := time.Now()
	c.server.metrics.spent(x, stageResponseQueue, turn.Sub(x.begun))
	c.answering.set(turn, x.mayWait)
	if x.answerBytes > 0 {
		m := &c.server.memory[c.kind].hugeAnswers
		if taken, err := m.take(ctx, x.answerBytes); err == nil { // otherwise the answer gets a canceled context
			defer m.free.Release(taken)
		}
	}
	resp, err := x.answer(ctx)
	c.answering.clear()
	x.answer, x.ready = nil, nil // drops their references to the request
	ready := time.Now()
	c.server.metrics.spent(x, stageWait, ready.Sub(turn))
	if err != nil || resp == nil {
		return c.unanswered(x, resp, err)
	}
	resp.SetVersion(x.header.Version)
	if x.unsupported {
		resp.SetVersion(0)
	}
	c.throttle(x.api, throttleOf(resp)) // before sending, or the next request could arrive first
	reportPenalty(resp, x.penalty)
	result := resultOf(resp)
	n, err := c.send(x, resp)
	if err != nil {
		c.server.metrics.done(x, resultFailed)
		return err
	}
	c.server.metrics.spent(x, stageSend, time.Since(ready))
	c.server.metrics.done(x, result)
	c.server.metrics.responseBytes.WithLabelValues(x.api).Add(float64(n))
	return nil
}

// unanswered ends an exchange without a response. err, if not nil, is the reason.
func (c *conn) unanswered(x *exchange, resp protocol.Response, err error) error {
	releaseResponse(resp)
	if err != nil {
		c.server.metrics.done(x, resultFailed)
		return fmt.Errorf("%s v%d: %w", x.api, x.header.Version, err)
	}
	c.server.metrics.done(x, resultSilent)
	return nil
}

// send sends one response and returns its size. It first releases the request's memory, so that a
// client that does not read cannot pin it.
func (c *conn) send(x *exchange, resp protocol.Response) (int, error) {
	if resp, ok := resp.(*kmsg.SASLAuthenticateResponse); ok && x.bare {
		return c.sendBare(resp)
	}
	switch resp := resp.(type) {
	case recordResponse:
		defer resp.Release()
		x.reserved.release()
		return c.sendFetch(x, resp)
	case *protocol.ProduceResponse:
		n, full := c.outbox.add(x.header, resp)
		x.reserved.release()
		if full {
			return n, c.outbox.flush(c.sendWhole)
		}
		return n, nil
	case protocol.WholeResponse:
		b := getBuffer(max(minResponse, int(min(x.answerBytes/encodedShare, firstHuge))))
		defer func() { putBuffer(b) }()
		b.b = protocol.AppendResponse(b.b, x.header, resp) // the last use of resp
		x.reserved.release()
		if len(b.b) == 0 {
			return 0, fmt.Errorf("%s v%d: a field of the response is too long", x.api, x.header.Version)
		}
		if x.answerBytes > 0 {
			return len(b.b), c.sendSteadily(b.b, hugeStep)
		}
		return len(b.b), c.sendWhole(b.b)
	}
	return 0, fmt.Errorf("the %s handler returned unexpected response type %T", x.api, resp)
}

// sendWhole sends a response that is in memory. A large one needs a share of the response budget.
// If other clients have exhausted it by not reading, this client must read without delay, as any
// healthy client does.
func (c *conn) sendWhole(p []byte) error {
	if len(p) <= sendChunk {
		return c.write(p)
	}
	m := c.server.memory[c.kind]
	if taken, ok := m.tryAnswer(len(p)); ok {
		defer m.answers.Release(taken)
		return c.write(p)
	}
	return c.sendSteadily(p, sendChunk)
}

// sendSteadily sends a response to a client that must read step bytes within each stepTime.
func (c *conn) sendSteadily(p []byte, step int) error {
	for len(p) > 0 {
		n := min(len(p), step)
		if err := c.writeWithin(p[:n], min(stepTime, c.server.cfg.WriteTimeout)); err != nil {
			return err
		}
		p = p[n:]
	}
	return nil
}

// hugeAnswer is the estimated size in bytes above which a response must reserve from a separate
// budget before it is built. hugeStep is how much of such a response a client must read within each
// stepTime, because other responses are waiting for that memory.
const (
	hugeAnswer = 1 << 20
	// encodedShare is the approximate factor by which encoding shrinks a huge response.
	encodedShare = 8
	// firstHuge bounds the initial buffer of a huge response, in bytes.
	firstHuge = 8 << 20
	hugeStep  = 256 << 10
)

// minResponse is the initial buffer size of a response, in bytes.
const minResponse = 4 << 10

// write sends part of a response; a peer that does not read it is disconnected.
func (c *conn) write(p []byte) error {
	return c.writeWithin(p, allowance(c.server.cfg.WriteTimeout, len(p)))
}

func (c *conn) writeWithin(p []byte, d time.Duration) error {
	if err := c.socket.SetWriteDeadline(time.Now().Add(d)); err != nil {
		return classify(err)
	}
	_, err := c.socket.Write(p)
	return c.writeError(err, len(p))
}

// allowWrite gives the peer time to read n bytes.
func (c *conn) allowWrite(n int) error {
	if err := c.socket.SetWriteDeadline(time.Now().Add(allowance(c.server.cfg.WriteTimeout, n))); err != nil {
		return classify(err)
	}
	return nil
}

func (*conn) writeError(err error, n int) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("the client did not read %d bytes of a response in time", n)
	}
	return classify(err)
}

// releaseResponse releases the records of a response, if it has any.
func releaseResponse(resp protocol.Response) {
	if r, ok := resp.(recordResponse); ok {
		r.Release()
	}
}

// Request results other than top-level error codes.
const (
	resultFailed = "FAILED" // no response could be built or sent: the connection was closed
	resultSilent = "SILENT" // no response was wanted: acks=0
)

// resultOf returns the name of a response's top-level error code. Topic and partition error codes
// are ignored.
func resultOf(resp protocol.Response) string {
	return protocol.ErrorCode(topCode(resp)).String()
}
