package server

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// waitingHandler answers a request with an odd correlation id once its context ends, and hangs up after number 4.
type waitingHandler struct{ *fakeHandler }

func (h waitingHandler) Begin(ctx context.Context, s *Session, r *Request) Answer {
	h.fakeHandler.Begin(ctx, s, r)
	return func(ctx context.Context) (protocol.Response, error) {
		if r.CorrelationID%2 == 1 {
			<-ctx.Done()
		}
		if r.CorrelationID == 4 {
			r.HangUp()
		}
		return r.Body.ResponseKind(), nil
	}
}

func TestServerHangsUpAfterAnswering(t *testing.T) {
	t.Parallel()
	h := startWith(t, nil, func(fake *fakeHandler) Handler { return waitingHandler{fake} })
	ask := func(c *client, id int32) { c.send(request(id, &kmsg.MetadataRequest{}, 9)) }
	idle, waiting := h.dial(t, "clients"), h.dial(t, "clients")
	ask(idle, 2)
	idle.answer()
	ask(waiting, 1)
	must.Eventually(t, "the request begun", func() bool { return h.handler.begunCount() == 2 })
	h.HangUp()
	later := h.dial(t, "clients")
	waiting.answer()
	waiting.wantClosed()
	idle.wantClosed()
	ask(later, 4)
	later.answer()
	later.wantClosed()
}
