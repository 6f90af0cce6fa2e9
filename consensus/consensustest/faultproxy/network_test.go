package faultproxy

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

// connected returns both ends of a connection from replica 1 to replica 2.
func connected(t *testing.T, w *Network) (dialled, served net.Conn) {
	t.Helper()
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	must.NoError(t, err)
	defer lis.Close()
	t.Cleanup(w.Close)
	must.NoError(t, w.Connect(map[uint64]string{1: lis.Addr().String(), 2: lis.Addr().String()}))
	dialled, err = net.Dial("tcp", w.Address(1, 2))
	must.NoError(t, err)
	t.Cleanup(func() { dialled.Close() })
	served, err = lis.Accept()
	must.NoError(t, err)
	t.Cleanup(func() { served.Close() })
	return dialled, served
}

func send(t *testing.T, conn net.Conn) {
	t.Helper()
	_, err := io.WriteString(conn, "x")
	must.NoError(t, err)
}

func receive(conn net.Conn, patience time.Duration) error {
	conn.SetReadDeadline(time.Now().Add(patience))
	_, err := conn.Read(make([]byte, 1))
	return err
}

// A backend may dial the address that a peer has announced instead of the one in the membership.
func TestAdvertisedAddressIsNoWayAroundAFault(t *testing.T) {
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	must.NoError(t, err)
	defer lis.Close()
	w := New(nil)
	defer w.Close()
	must.NoError(t, w.Connect(map[uint64]string{1: lis.Addr().String(), 2: lis.Addr().String()}))
	early, err := net.Dial("tcp", w.Address(2, 2))
	must.NoError(t, err)
	defer early.Close()
	served, err := lis.Accept()
	must.NoError(t, err)
	defer served.Close()
	send(t, served)
	must.NoError(t, receive(early, time.Minute))

	w.Set(1, 2, Traffic{Frozen: true})
	if err := receive(early, time.Minute); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("an earlier connection: got %v, want it to be reset", err)
	}
	late, err := net.Dial("tcp", w.Address(2, 2))
	if err == nil { // or else the reset has overtaken the handshake
		defer late.Close()
		err = receive(late, time.Minute)
	}
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a new connection: got %v, want it to be reset", err)
	}
}

func TestFrozenLinkIsSilent(t *testing.T) {
	networks := map[string]*Network{"a proxy for each link": New(nil)}
	if runtime.GOOS == "linux" {
		networks["a proxy for each member"] = New(func() map[uint64]int { return map[uint64]int{1: os.Getpid()} })
	}
	for name, w := range networks {
		t.Run(name, func(t *testing.T) {
			one, two := connected(t, w)
			w.Set(1, 2, Traffic{Frozen: true})
			w.Set(2, 1, Traffic{Frozen: true})
			send(t, one)
			send(t, two)
			for _, conn := range []net.Conn{one, two} {
				if err := receive(conn, 30*time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("read on a frozen link: got %v, want neither data nor a closed connection", err)
				}
			}
			if got := w.Forwarded(1, 2) + w.Forwarded(2, 1); got != 0 {
				t.Errorf("%d bytes count as forwarded on a frozen link", got)
			}
			w.Heal()
			must.NoError(t, receive(one, time.Minute))
			must.NoError(t, receive(two, time.Minute))
			if there, back := w.Forwarded(1, 2), w.Forwarded(2, 1); there != 1 || back != 1 {
				t.Errorf("forwarded %d and %d bytes, want 1 each way", there, back)
			}
		})
	}
}

// No cut applies to an unknown dialler, so the caller must be able to notice its traffic.
func TestUnknownDiallerIsCounted(t *testing.T) {
	w := New(func() map[uint64]int { return nil })
	w.patience = identifyPoll
	one, two := connected(t, w)
	w.Set(1, 2, Traffic{Frozen: true})
	send(t, one)
	must.NoError(t, receive(two, time.Minute))
	if got := w.Forwarded(Unknown, 2); got != 1 {
		t.Errorf("forwarded %d bytes from an unknown dialler, want 1", got)
	}
}

// A replica may dial while it is still being launched, before its process id is known.
func TestEarlyDiallerIsIdentified(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("identifying the dialler requires /proc")
	}
	var asked atomic.Int32
	w := New(func() map[uint64]int {
		if asked.Add(1) <= 3 {
			return nil
		}
		return map[uint64]int{1: os.Getpid()}
	})
	w.patience = time.Minute
	one, two := connected(t, w)
	send(t, one)
	must.NoError(t, receive(two, time.Minute))
	if got := w.Forwarded(1, 2); got != 1 {
		t.Errorf("forwarded %d bytes from replica 1 and %d from an unknown dialler, want 1 and 0", got, w.Forwarded(Unknown, 2))
	}
}
