package controller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

// retryPause is the delay before looking for the controller again.
const retryPause = 20 * time.Millisecond

// Forwarder sends a request to another broker. *interbroker.Pool implements it. It sets the version
// of the request.
type Forwarder interface {
	Request(ctx context.Context, broker int32, lane string, req kmsg.Request) (kmsg.Response, error)
}

// Client reaches the active controller from any broker: by a direct call if the controller is
// local, and otherwise through its cluster listener. It is safe for concurrent use.
type Client struct {
	self       int32
	controller *Controller
	pool       Forwarder
	leader     func() (int32, bool)
	images     *metadata.Loader
	log        *slog.Logger
}

// NewClient returns a client for broker self, which runs c. leader returns the broker whose
// replica leads the metadata log. A single node has no pool.
func NewClient(self int32, c *Controller, pool Forwarder, leader func() (int32, bool), images *metadata.Loader, log *slog.Logger) *Client {
	return &Client{self: self, controller: c, pool: pool, leader: leader, images: images, log: log.With("component", "controller-client")}
}

// Do has the active controller decide req, and returns its response once this broker's image has
// reached the index that the response depends on, so a subsequent request to this broker sees the
// change.
//
// It looks for the controller until ctx ends. A request that may already have been decided is
// retried only if that is harmless. The error is a *protocol.Error, or maps to REQUEST_TIMED_OUT
// if it is unknown whether the request was decided.
func (c *Client) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, index, err := c.ask(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := c.images.AwaitIndex(ctx, index); err != nil {
		return nil, &NotVisibleError{resp, err}
	}
	return resp, nil
}

// heartbeat is like Do, but repeats req at an interval while it waits for the image. A broker with a slow disk would otherwise
// be fenced for its silence each time that it waits to see itself unfenced.
func (c *Client) heartbeat(ctx context.Context, req *kmsg.BrokerHeartbeatRequest, interval time.Duration) (kmsg.Response, error) {
	resp, index, err := c.ask(ctx, req)
	for err == nil {
		limited, cancel := context.WithTimeout(ctx, interval)
		err = c.images.AwaitIndex(limited, index)
		cancel()
		switch {
		case err == nil:
			return resp, nil
		case ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded):
			return nil, &NotVisibleError{resp, err}
		}
		_, _, err = c.ask(ctx, req)
	}
	return nil, err
}

// NotVisibleError is returned when the controller has answered, but this broker's image has not caught up.
type NotVisibleError struct {
	Response kmsg.Response
	Err      error // why the wait for the image ended
}

func (e *NotVisibleError) Error() string {
	return fmt.Sprintf("the controller processed the request, but the result is not yet visible on this broker: %v", e.Err)
}

func (e *NotVisibleError) Unwrap() error { return e.Err }

// ask returns the controller's response, and the index that it depends on.
func (c *Client) ask(ctx context.Context, req kmsg.Request) (kmsg.Response, uint64, error) {
	for {
		resp, index, err := c.try(ctx, req)
		if err == nil {
			return resp, index, nil
		}
		if !canRetry(req, err) {
			return nil, 0, asAnswer(err)
		}
		sleep.For(ctx, retryPause)
		if ctx.Err() != nil {
			return nil, 0, fmt.Errorf("%w (%s): %w", ErrNoController, err.Error(), ctx.Err())
		}
	}
}

// ErrNoController is returned when the context ends while Do is still looking for a controller. A client's
// request has certainly not been decided in that case.
var ErrNoController = errors.New("no answer from a controller")

var errNoLeader = errors.New("this broker does not know of a leader for the metadata log")

// try sends the request to the last known controller.
func (c *Client) try(ctx context.Context, req kmsg.Request) (kmsg.Response, uint64, error) {
	id, ok := c.leader()
	if stop, stopped := c.images.Stopped(); stopped {
		return nil, 0, fmt.Errorf("%w: %v", errNoLeader, stop)
	}
	if !ok {
		return nil, 0, errNoLeader
	}
	if id == c.self {
		return c.controller.Handle(ctx, req)
	}
	if isDirect(req) {
		return c.direct(ctx, id, req)
	}
	if _, ok := req.(*kmsg.AddRaftVoterRequest); ok { // a step of a change of members, which a deposed leader cannot finish
		return nil, 0, protocol.Errorf(protocol.NotLeaderOrFollower, "broker %d leads the metadata log now", id)
	}
	return c.forward(ctx, id, req)
}

// canRetry reports whether a request may be retried after err: if it was certainly not decided, or if
// it is an internal request, all of which are idempotent.
func canRetry(req kmsg.Request, err error) bool {
	if errors.Is(err, errNoLeader) || errors.Is(err, interbroker.ErrUnreachable) || protocol.CodeOf(err) == protocol.NotController {
		return true
	}
	switch req.(type) {
	case *kmsg.BrokerRegistrationRequest, *kmsg.BrokerHeartbeatRequest, *kmsg.AllocateProducerIDsRequest:
		return errors.Is(err, interbroker.ErrUncertain) || protocol.CodeOf(err) == protocol.RequestTimedOut
	}
	return false
}

// asAnswer converts err for a client. A lost response becomes a timeout, which clients read as "it
// may have happened".
func asAnswer(err error) error {
	if errors.Is(err, interbroker.ErrUncertain) {
		return protocol.Errorf(protocol.RequestTimedOut, "the controller did not answer; the outcome is unknown")
	}
	return err
}

// isDirect reports whether a request is internal, and is therefore sent without an Envelope.
func isDirect(req kmsg.Request) bool {
	switch req.(type) {
	case *kmsg.AlterPartitionRequest, *kmsg.BrokerRegistrationRequest, *kmsg.BrokerHeartbeatRequest, *kmsg.AllocateProducerIDsRequest:
		return true
	}
	return false
}

// decisionLane keeps requests that wait for a commit from delaying heartbeats. A slow metadata log would otherwise get
// their senders fenced.
const decisionLane = "decisions"

// direct sends an internal request.
func (c *Client) direct(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, uint64, error) {
	lane := interbroker.LaneControl
	switch req.(type) {
	case *kmsg.AlterPartitionRequest, *kmsg.AllocateProducerIDsRequest:
		lane = decisionLane
	}
	resp, err := c.pool.Request(ctx, id, lane, req)
	if err != nil {
		return nil, 0, err
	}
	code, index := verdict(resp)
	if code == protocol.NotController {
		return nil, 0, errNotController()
	}
	return resp, index, nil
}

// deposedPatience is how long a former controller may take to answer. One that works does so at once, and says whether
// the request can be repeated.
const deposedPatience = 500 * time.Millisecond

// cancelIfDeposed ends the wait for a controller that has been replaced, because it may be stuck. It returns when ctx ends.
func (c *Client) cancelIfDeposed(ctx context.Context, id int32, cancel func()) {
	for deposed := false; ctx.Err() == nil; {
		sleep.For(ctx, deposedPatience)
		now, ok := c.leader()
		if deposed && ok && now != id {
			cancel()
		}
		deposed = ok && now != id
	}
}

// forward sends a client's request in an Envelope (KIP-590).
func (c *Client) forward(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, uint64, error) {
	sealed, err := seal(req)
	if err != nil {
		return nil, 0, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go c.cancelIfDeposed(ctx, id, cancel)
	resp, err := c.pool.Request(ctx, id, interbroker.LaneForward, sealed)
	if err != nil {
		return nil, 0, err
	}
	envelope, ok := resp.(*kmsg.EnvelopeResponse)
	if !ok {
		return nil, 0, fmt.Errorf("unexpected response %T to an Envelope", resp)
	}
	return open(envelope, req)
}
