package controller

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// ask is one request on its way through a term.
type ask struct {
	req         kmsg.Request
	step        *metadata.Switch      // instead of req
	report      *logletreport.Report  // likewise
	resignation *Resignation          // likewise
	tiers       *metadata.TierChanges // likewise
	mirror      *mirrorAsk            // likewise
	state       atomic.Int32
	answer      chan answer // capacity 1
}

// The states of an ask. It leaves askWaiting only once: either the term takes it and is then
// certain to answer, or the caller abandons it.
const (
	askWaiting int32 = iota
	askTaken
	askAbandoned
)

type answer struct {
	resp  kmsg.Response
	index uint64
	err   error
	held  time.Duration // how long the backend refused the proposal
}

func (a *ask) take() bool    { return a.state.CompareAndSwap(askWaiting, askTaken) }
func (a *ask) abandon() bool { return a.state.CompareAndSwap(askWaiting, askAbandoned) }

// reply sends the response. The channel is buffered because the caller may be gone.
func (a *ask) reply(resp kmsg.Response, index uint64, err error) {
	a.answer <- answer{resp: resp, index: index, err: err}
}

// submit hands a request to the term's goroutine and waits for the response. While the
// metadata log pushes back, clients that understand it are refused immediately, with
// throttle_time_ms; other clients and brokers wait for as long as ctx allows. A delayed
// response tells the client the length of the delay.
func (t *term) submit(ctx context.Context, req kmsg.Request) (kmsg.Response, uint64, error) {
	if resp := t.refuse(req, time.Now()); resp != nil {
		return resp, 0, nil
	}
	a := &ask{req: req, answer: make(chan answer, 1)}
	blocked, err := t.post(ctx, a)
	if err != nil {
		return nil, 0, err
	}
	got := t.await(ctx, a)
	slowDown(got.resp, blocked+got.held)
	return got.resp, got.index, got.err
}

// post puts an ask into the mailbox and returns how long the mailbox was full.
func (t *term) post(ctx context.Context, a *ask) (blocked time.Duration, err error) {
	select {
	case t.mailbox <- a:
		return 0, nil
	default:
	}
	begun := time.Now()
	select {
	case t.mailbox <- a:
		return time.Since(begun), nil
	case <-t.over:
		return 0, errNotController()
	case <-ctx.Done():
		return 0, fmt.Errorf("the controller did not process the request: %w", ctx.Err())
	}
}

// await waits for the response to an ask that is in the mailbox.
func (t *term) await(ctx context.Context, a *ask) answer {
	over := t.over
	for {
		select {
		case got := <-a.answer:
			return got
		case <-over:
			if a.abandon() {
				return answer{err: errNotController()}
			}
			over = nil // taken: the response will come
		case <-ctx.Done():
			if a.abandon() {
				return answer{err: fmt.Errorf("the controller did not process the request: %w", ctx.Err())}
			}
			return answer{err: fmt.Errorf("await the controller's decision: %w", ctx.Err())}
		}
	}
}
