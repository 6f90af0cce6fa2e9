package interbroker

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestFailedDialEndsSilentConnections(t *testing.T) {
	hang := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	for name, tt := range map[string]struct {
		redial   func(context.Context) error
		waited   time.Duration
		trickles bool // the response is arriving, slowly
		ends     bool
	}{
		"the network is cut":      {hang, maxSilence, false, true},
		"the request is recent":   {hang, 0, false, false},
		"the link is only slow":   {hang, maxSilence, true, false},
		"the broker's host is up": {func(context.Context) error { return syscall.ECONNREFUSED }, maxSilence, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				near, far := net.Pipe()
				go io.Copy(io.Discard, far)
				first := make(chan net.Conn, 1)
				first <- near
				p := New(Config{Dial: func(ctx context.Context, _ string) (net.Conn, error) {
					if len(first) == 0 {
						return nil, tt.redial(ctx)
					}
					return <-first, nil
				}}, func(int32) []string { return []string{"broker:1"} }, slog.New(slog.DiscardHandler))
				defer p.Close()
				result := make(chan error, 1)
				go func() {
					_, err := p.Request(t.Context(), 1, LaneForward, kmsg.NewPtrMetadataRequest())
					result <- err
				}()
				synctest.Wait()
				time.Sleep(tt.waited)
				if tt.trickles {
					far.Write(binary.BigEndian.AppendUint32(nil, 100))
				}
				if _, err := p.Request(t.Context(), 1, LaneControl, kmsg.NewPtrMetadataRequest()); !errors.Is(err, ErrUnreachable) {
					t.Fatalf("the second lane: %v", err)
				}
				synctest.Wait()
				if ended := len(result) > 0; ended != tt.ends || ended && !errors.Is(<-result, ErrUncertain) {
					t.Errorf("the waiting request has ended: %t; want %t, with ErrUncertain", ended, tt.ends)
				}
			})
		})
	}
}
