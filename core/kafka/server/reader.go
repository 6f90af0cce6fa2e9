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

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

var (
	errIdle    = errors.New("the connection was idle for too long")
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
			sleep.For(ctx, c.login.cfg.FailureDelay)
		}
		if errors.Is(err, io.ErrUnexpectedEOF) { // in the middle of a request: killed, or timed out
			return nil, errPeerGone
		}
		if err = classify(err); !errors.Is(err, errPeerGone) && !errors.Is(err, errTooSlow) {
			c.delayClose(ctx, x)
		}
		return nil, err
	}
	return x, nil
}

// take reads a request into x and begins it.
func (c *conn) take(ctx context.Context, x *exchange) error {
	if c.login != nil && c.login.bare {
		return c.takeBare(ctx, x)
	}
	if !c.opened {
		c.opened = true
		if err := c.checkOpening(); err != nil {
			return err
		}
	}
	key, version, size, err := protocol.ReadRequestHead(c.in)
	if err != nil {
		return err
	}
	if err := c.admit(x, key, version, size); err != nil {
		return err
	}
	if key == kmsg.AlterUserSCRAMCredentials.Int16() {
		c.revocation.changesUsers.Store(true)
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
	x.reserved.release()
	if x.answer == nil {
		return
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	resp, _ := x.answer(ended) // the response is discarded
	releaseResponse(resp)
}

// awaitRequest waits for the first byte of a request. A connection with pending responses
// is not idle, and sending a response restarts the idle timeout.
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

// idleSince returns when the connection was last busy: now if a response is pending, otherwise the
// later of begun and the time of the last response.
func (c *conn) idleSince(begun time.Time) time.Time {
	if c.open.Load() > 0 {
		return time.Now()
	}
	if last := c.lastDone.Load(); last.After(begun) {
		return last
	}
	return begun
}

// admit accepts or rejects a request based on its first bytes, before anything is allocated for it.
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
		return fmt.Errorf("unsupported %s version %d; supported versions are %d to %d", kmsg.NameForKey(key), version, low, high)
	}
	if limit := c.server.cfg.MaxRequestBytes; size > limit {
		return fmt.Errorf("%s request of %d bytes, socket.request.max.bytes allows %d", kmsg.NameForKey(key), size, limit)
	}
	x.reserved, x.large = c.server.memory[c.kind].reservationFor(size), size > reserveFirst
	return nil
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
	if req.Key != protocol.KeyAPIVersions { // which every Kafka client and port scanner sends
		c.peer.accept()
	}
	if beat, ok := req.Body.(*kmsg.BrokerHeartbeatRequest); ok {
		c.broker = &beat.BrokerID
	}
	c.server.metrics.spent(x, stageRequestQueue, x.arrived.Sub(x.seen))
	if c.login != nil && isSASL(req.Key) {
		x.answer = c.beginSASL(ctx, x, req.Body)
	} else {
		c.beginning.set(x.arrived, 0)
		x.answer = c.server.handler.Begin(ctx, c.session, req)
		c.beginning.clear()
	}
	if req.Malformed {
		c.violated(x)
	}
	if req.AnswerBytes > hugeAnswer {
		x.answerBytes = int64(req.AnswerBytes)
	}
	x.mayWait = req.MayWait
	x.ready, x.begun = req.Readiness, time.Now()
	c.server.metrics.spent(x, stageBegin, x.begun.Sub(x.arrived))
}

// introduce replaces the session if the client id or software has changed.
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
