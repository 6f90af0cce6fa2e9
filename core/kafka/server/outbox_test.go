package server

import (
	"context"
	"errors"
	"testing"

	"github.com/quorate/quorate/protocol"
)

// ack is a pending acknowledgement; sending to it completes the request with that error.
type ack chan error

func (a ack) Ready() bool { return len(a) > 0 }

// ackHandler passes each request's ack to the test.
type ackHandler chan ack

func (ackHandler) Versions(_ Kind, key int16) (int16, int16, bool) { return 3, 12, key == 0 }

func (h ackHandler) Begin(_ context.Context, _ *Session, r *Request) Answer {
	a := make(ack, 1)
	r.Readiness = a
	h <- a
	return func(ctx context.Context) (protocol.Response, error) {
		select {
		case err := <-a:
			return &protocol.ProduceResponse{}, err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// clientOf connects to a new server with this handler.
func clientOf(t *testing.T, h Handler) *client {
	t.Helper()
	return dialAddr(t, runServer(t, h, 16<<20).Addr("clients").String())
}

func TestAcknowledgementsDoNotWaitForLaterRequests(t *testing.T) {
	h := make(ackHandler)
	c := clientOf(t, h)
	var acks []ack
	for id := range int32(5) {
		c.send(request(id, produceOf(100), 9))
		acks = append(acks, <-h)
	}
	want := func(id int32) {
		t.Helper()
		if got, _ := c.answer(); got != id {
			t.Fatalf("got response %d, want %d", got, id)
		}
	}
	acks[1] <- nil
	acks[0] <- nil
	want(0)
	want(1) // although request 2 is still waiting
	acks[3] <- errors.New("failed")
	acks[2] <- nil
	want(2) // although request 3 ends the connection
	c.wantClosed()
}
