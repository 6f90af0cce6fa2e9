package dnsfallback

import (
	"context"
	"errors"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/nameserver"
	"github.com/quorate/quorate/test/slow"
)

func listen(t *testing.T) (listener net.Listener, port string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	_, port, err = net.SplitHostPort(listener.Addr().String())
	must.NoError(t, err)
	return listener, port
}

// resolvesTo waits, because on a busy machine even a prompt answer can be late.
func resolvesTo(t *testing.T, name, want string) {
	t.Helper()
	must.Eventually(t, "the address "+want, func() bool {
		got, err := Lookup(t.Context(), name)
		return err == nil && slices.Equal(got, []string{want})
	})
}

func TestLookupDoesNotCountAgainstTheLimit(t *testing.T) {
	slow.Test(t)
	server, name := nameserver.Install(t)
	server.Delay(1200 * time.Millisecond)
	_, port := listen(t)
	conn, err := Limited(time.Second)(t.Context(), "tcp", net.JoinHostPort(name, port))
	must.NoError(t, err)
	conn.Close()
}

func TestLimitStillHolds(t *testing.T) {
	_, name := nameserver.Install(t)
	_, port := listen(t)
	_, err := Within(t.Context(), 50*time.Millisecond, func(ctx context.Context) (net.Conn, error) {
		conn, err := Dial(ctx, net.JoinHostPort(name, port))
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		<-ctx.Done() // a handshake that gets no answer
		return nil, ctx.Err()
	})
	if failure, ok := errors.AsType[net.Error](err); !ok || !failure.Timeout() {
		t.Errorf("got %v, want a timeout", err)
	}
}

func TestLastGoodAddress(t *testing.T) {
	for mode, breakServer := range map[string]func(*nameserver.Server){
		"dead":    func(s *nameserver.Server) { s.Delay(nameserver.Never) },
		"failing": (*nameserver.Server).Fail,
	} {
		t.Run(mode, func(t *testing.T) {
			server, name := nameserver.Install(t)
			resolvesTo(t, name, "127.0.0.1")
			server.Set(name, "127.0.0.2")
			resolvesTo(t, name, "127.0.0.2")
			breakServer(server)
			for range 3 {
				if got, err := Lookup(t.Context(), name); err != nil || !slices.Equal(got, []string{"127.0.0.2"}) {
					t.Errorf("got %v and %v, want the last address", got, err)
				}
			}
		})
	}
}

func TestRemovedNameIsAnError(t *testing.T) {
	server, name := nameserver.Install(t)
	resolvesTo(t, name, "127.0.0.1")
	server.Set(name)
	must.Eventually(t, "an unknown name", func() bool {
		_, err := Lookup(t.Context(), name)
		return isNotFound(err)
	})
}

func TestLookupOutlivesItsCaller(t *testing.T) {
	server, name := nameserver.Install(t)
	server.Delay(200 * time.Millisecond)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := Dial(ctx, name+":1")
	if _, ok := errors.AsType[*net.DNSError](err); !ok {
		t.Errorf("got %v, want an error that names the look-up", err)
	}
	must.Eventually(t, "the answer", func() bool { return names.last(name).hosts != nil })
}

func TestEveryAddressIsTried(t *testing.T) {
	listener, port := listen(t)
	hosts := []string{"::1", "127.0.0.1"}
	conn, err := dialAny(t.Context(), hosts, port)
	must.NoError(t, err)
	conn.Close()
	listener.Close()
	slices.Reverse(hosts)
	if _, err := dialAny(t.Context(), hosts, port); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("got %v, want a refusal", err)
	}
}
