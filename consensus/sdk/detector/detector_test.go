package detector

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/nameserver"
	"github.com/quorate/quorate/test/slow"
)

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() }) // it may be closed already
	return l
}

func TestGone(t *testing.T) {
	alive, dead := listen(t), listen(t)
	if err := dead.Close(); err != nil {
		t.Fatal(err)
	}
	dying := listen(t)
	go func() { // it accepts one more connection before it exits
		conn, err := dying.Accept()
		if err == nil {
			_ = conn.Close()
		}
		_ = dying.Close()
	}()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	tests := []struct {
		name      string
		ctx       context.Context
		addresses []string
		want      bool
	}{
		{"no listener", t.Context(), []string{dead.Addr().String()}, true},
		{"live listener", t.Context(), []string{alive.Addr().String()}, false},
		{"live listener at the other address", t.Context(), []string{dead.Addr().String(), alive.Addr().String()}, false},
		{"listener about to close", t.Context(), []string{dying.Addr().String()}, true},
		{"cancelled context", ended, []string{dead.Addr().String()}, false},
		{"no address", t.Context(), nil, false},
		{"invalid address", t.Context(), []string{"127.0.0.1:none"}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := Gone(tt.ctx, tt.addresses...); got != tt.want {
				t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}

func TestResetIsRetried(t *testing.T) {
	for next, want := range map[syscall.Errno]bool{syscall.ECONNREFUSED: true, syscall.ECONNRESET: false, syscall.EHOSTUNREACH: false} {
		outcome := syscall.ECONNRESET
		got := refused(t.Context(), func() (net.Conn, error) {
			err := &net.OpError{Op: "dial", Err: outcome}
			outcome = next
			return nil, err
		})
		if got != want {
			t.Errorf("a reset, then %q: got %t, want %t", next, got, want)
		}
	}
}

func TestTurn(t *testing.T) {
	voters := []uint64{5, 1, 3, 9}
	for self, want := range map[uint64]time.Duration{1: 25 * time.Millisecond, 5: 75 * time.Millisecond, 9: 125 * time.Millisecond} {
		if got := Turn(self, 3, voters, 50*time.Millisecond); got != want {
			t.Errorf("replica %d waits for %s, want %s", self, got, want)
		}
	}
}

func TestGoneOutlastsASlowLookup(t *testing.T) {
	slow.Test(t)
	server, name := nameserver.Install(t)
	server.Delay(dialTimeout + 100*time.Millisecond)
	dead := listen(t)
	dead.Close()
	if !Gone(t.Context(), strings.Replace(dead.Addr().String(), "127.0.0.1", name, 1)) {
		t.Error("a refusal was not seen")
	}
}
