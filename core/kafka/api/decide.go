package api

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/protocol"
)

// forwarder takes requests to the active controller; see decide.
type forwarder struct {
	self           localBroker
	images         Images
	controller     Controller
	topics         ConsensusTopics
	requestTimeout time.Duration
}

// decide passes req to the active controller, local or remote, and waits up to the client's
// timeout. When decide returns, the change is visible in this broker's image, so a subsequent
// Metadata request reflects it, unless the broker has hung up on the client.
func decide[Resp kmsg.Response](ctx context.Context, f *forwarder, timeoutMillis int32, req kmsg.Request) (resp Resp, err error) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout(timeoutMillis))
	defer cancel()
	f.awaitOffers(ctx, req)
	answer, err := f.ask(ctx, req)
	if err != nil {
		return resp, undecided(err)
	}
	resp, ok := answer.(Resp)
	if !ok {
		return resp, fmt.Errorf("request with API key %d got unexpected response %T", req.Key(), answer)
	}
	return resp, nil
}

// ask confirms a committed change if the broker hangs up while it waits for its image, which may stand still. The client
// would otherwise repeat a change that has been made.
func (f *forwarder) ask(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := f.controller.Do(ctx, req)
	if unseen, ok := errors.AsType[*controller.NotVisibleError](err); ok && errors.Is(err, context.Canceled) {
		return unseen.Response, nil
	}
	return resp, err
}

// timeout returns how long a request may wait, given its own timeout.
func (f *forwarder) timeout(millis int32) time.Duration {
	if millis <= 0 {
		return f.requestTimeout
	}
	return time.Duration(millis) * time.Millisecond
}

// undecided rewords a timeout to tell the client whether the change may still be applied.
func undecided(err error) error {
	if errors.Is(err, controller.ErrNoController) {
		return fmt.Errorf("%w: %w", controller.ErrNoController, protocol.Errorf(protocol.RequestTimedOut, "timed out; nothing was changed: %v", err))
	}
	if protocol.CodeOf(err) == protocol.RequestTimedOut {
		return protocol.Errorf(protocol.RequestTimedOut, "timed out waiting for the controller; the change may still be applied: %v", err)
	}
	return err
}

// verdict is like codeAndMessage, but for an error that may be unexpected. Such an error is logged, because
// the client does not see its text.
func verdict(log *slog.Logger, what string, err error) (code int16, message *string) {
	if protocol.CodeOf(err) == protocol.UnknownServerError {
		log.Error("request failed", "request", what, "error", err)
	}
	return codeAndMessage(err)
}

// codeAndMessage converts an error to the fields of a response.
func codeAndMessage(err error) (code int16, message *string) {
	return int16(protocol.CodeOf(err)), protocol.MessageOf(err)
}
