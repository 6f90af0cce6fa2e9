package tcpwatch

import (
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/test/slow"
)

// pair returns both ends of a connection. Only the first is watched.
func pair(t *testing.T) (watched net.Conn, peer *net.TCPConn) {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if watched, err = Dial(t.Context(), listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { watched.Close() })
	if peer, err = listener.AcceptTCP(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { peer.Close() })
	// Left alone, TCP takes more than two minutes to give up.
	watched.SetDeadline(time.Now().Add(time.Minute))
	return watched, peer
}

// dropFrom makes the kernel discard the packets to socket that have at least size bytes.
func dropFrom(t *testing.T, socket *net.TCPConn, size uint32) {
	t.Helper()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_LEN},
		{Code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, K: size, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K},
		{Code: unix.BPF_RET | unix.BPF_K, K: 1 << 30},
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
	})
	if errors.Is(err, unix.EPERM) {
		t.Skipf("SKIPPED, and so not tested: lost packets, which need the right to filter a socket: %v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlySilentConnectionsEnd(t *testing.T) {
	slow.Test(t)
	ends := func(dropped uint32, sent int) func(*testing.T) {
		return func(t *testing.T) {
			watched, peer := pair(t)
			dropFrom(t, peer, dropped)
			if _, err := watched.Write(make([]byte, sent)); err != nil {
				t.Fatal(err)
			}
			if _, err := watched.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) && !errors.Is(err, syscall.ETIMEDOUT) {
				t.Errorf("the read ended with %v", err)
			}
		}
	}
	survives := func(sent int64) func(*testing.T) {
		return func(t *testing.T) {
			watched, peer := pair(t)
			time.AfterFunc(2*patience, func() {
				io.CopyN(io.Discard, peer, sent)
				peer.Write([]byte{1})
			})
			if _, err := watched.Write(make([]byte, sent)); err != nil {
				t.Fatal(err)
			}
			if _, err := watched.Read(make([]byte, 1)); err != nil {
				t.Error(err)
			}
		}
	}
	var cases sync.WaitGroup // they only wait, so the limit on parallel tests need not apply
	defer cases.Wait()
	for name, test := range map[string]func(*testing.T){
		"cut while sending":      ends(0, 10),
		"cut while waiting":      ends(0, 0),
		"large packets are lost": ends(400, 1000),
		"the peer does not read": survives(32 << 20),
		"the peer answers late":  survives(10),
	} {
		cases.Go(func() { t.Run(name, test) })
	}
}
