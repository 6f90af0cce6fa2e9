package server

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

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

// These correlation ids tell an overdueHandler what to do with a request.
const (
	stuckInBegin = iota + 1
	waitsUnasked
	pollsForAnHour
	waitsIndefinitely
	answeredAtOnce
)

// overdueHandler keeps requests waiting until freed is closed.
type overdueHandler struct {
	*fakeHandler
	freed chan struct{}
}

func (h overdueHandler) Begin(ctx context.Context, s *Session, r *Request) Answer {
	h.fakeHandler.Begin(ctx, s, r)
	switch r.CorrelationID {
	case stuckInBegin:
		r.MayWait = Indefinitely // which does not cover Begin
		<-h.freed
	case pollsForAnHour:
		r.MayWait = time.Hour
	case waitsIndefinitely:
		r.MayWait = Indefinitely
	}
	return func(ctx context.Context) (protocol.Response, error) {
		if r.CorrelationID != answeredAtOnce {
			select {
			case <-ctx.Done():
			case <-h.freed:
			}
		}
		return r.Body.ResponseKind(), nil
	}
}

func TestServerHangsUpOnlyOnOverdueRequests(t *testing.T) {
	t.Parallel()
	freed := make(chan struct{})
	free := sync.OnceFunc(func() { close(freed) })
	defer free()
	h := startWith(t, nil, func(fake *fakeHandler) Handler { return overdueHandler{fake, freed} })
	clients := map[int32]*client{}
	for id := int32(stuckInBegin); id <= answeredAtOnce; id++ {
		clients[id] = h.dial(t, "clients")
		clients[id].send(request(id, &kmsg.MetadataRequest{}, 9))
	}
	clients[answeredAtOnce].answer()
	must.Eventually(t, "the requests begun", func() bool { return h.handler.begunCount() == len(clients) })
	closing := func() (count int) {
		for _, l := range h.lines.all() {
			if l.conn.closing.Load() {
				count++
			}
		}
		return count
	}
	h.HangUpOverdue(time.Hour)
	if closing() > 0 {
		t.Fatal("the server has hung up before its patience was over")
	}
	must.Eventually(t, "two hang-ups", func() bool {
		h.HangUpOverdue(0)
		return closing() >= 2 || len(h.lines.all()) < len(clients)
	})
	clients[stuckInBegin].wantClosed()
	clients[waitsUnasked].answer()
	clients[waitsUnasked].wantClosed()

	free()
	clients[pollsForAnHour].answer()
	clients[waitsIndefinitely].answer()
	for _, id := range []int32{pollsForAnHour, waitsIndefinitely, answeredAtOnce} {
		clients[id].send(request(answeredAtOnce, &kmsg.MetadataRequest{}, 9))
		clients[id].answer()
	}
}

func TestWaitForTheRestOfARequestIsNotOverdue(t *testing.T) {
	socket, peer := net.Pipe()
	defer socket.Close()
	defer peer.Close()
	var beginning dueTime
	beginning.set(time.Unix(1, 0), 0)
	in, read := &input{socket: socket, beginning: &beginning}, make(chan error)
	go func() {
		_, err := in.Read(make([]byte, 1))
		read <- err
	}()
	must.Eventually(t, "the wait for the client", func() bool { return !beginning.dueBefore(time.Now()) })
	sent := time.Now()
	_, err := peer.Write([]byte{1})
	must.NoError(t, err, <-read)
	if !beginning.isSet() || beginning.dueBefore(sent) {
		t.Error("the time in Begin does not count again from the end of the read")
	}
}
