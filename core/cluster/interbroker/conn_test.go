package interbroker

import (
	"context"
	"io"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// overPipe returns a connection that has not been started. Its peer answers every request.
func overPipe(t *testing.T) *conn {
	t.Helper()
	ours, theirs := net.Pipe()
	go (&peer{t: t, answer: always}).serve(theirs)
	l, err := newPool(t, Config{}, func() string { return "" }).lane(2, LaneControl)
	if err != nil {
		t.Fatal(err)
	}
	l.conn = newConn(l, ours)
	return l.conn
}

// The writer delays its flush while calls are queued, and the last of them may not be sent at all.
func TestRequestBeforeAnAbandonedOneIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := overPipe(t)
		ask := func(patience time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			_, err := c.roundTrip(ctx, &kmsg.BrokerHeartbeatRequest{}, nil)
			return err
		}
		first := make(chan error)
		go func() { first <- ask(time.Minute) }()
		synctest.Wait()
		if err := ask(time.Second); err == nil {
			t.Error("a request was answered before the connection started")
		}
		c.start()
		if err := <-first; err != nil {
			t.Errorf("the first request: %v", err)
		}
	})
}

type writerFunc func()

func (f writerFunc) Write(p []byte) (int, error) {
	f()
	return len(p), nil
}

// A request is retried only once, so its lane must have dropped the broken connection by then.
func TestLaneLearnsOfALossBeforeTheCallers(t *testing.T) {
	c := overPipe(t)
	logged := false
	c.lane.log = slog.New(slog.NewTextHandler(writerFunc(func() {
		logged = true
		select {
		case <-c.dead:
			t.Error("the callers were told first")
		default:
		}
	}), &slog.HandlerOptions{Level: slog.LevelDebug}))
	c.close(io.EOF)
	if !logged || c.lane.conn != nil {
		t.Error("the lane has kept its connection")
	}
}
