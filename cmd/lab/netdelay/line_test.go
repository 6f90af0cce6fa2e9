package netdelay

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
	"github.com/quorate/quorate/test/must"
)

// echoing returns a connection to an echo server at a distance.
func echoing(t testing.TB, rtt time.Duration) net.Conn {
	server, err := net.Listen("tcp", "127.0.0.1:0")
	must.NoError(t, err)
	t.Cleanup(func() { server.Close() })
	go func() {
		if conn, err := server.Accept(); err == nil {
			defer conn.Close()
			io.Copy(conn, conn)
		}
	}()
	network := faultproxy.New(nil)
	t.Cleanup(network.Close)
	must.NoError(t, network.Connect(map[uint64]string{1: server.Addr().String(), 2: server.Addr().String()}))
	line, err := Start(network, Link{1, 2, rtt})
	must.NoError(t, err)
	t.Cleanup(line.Stop)
	conn, err := net.Dial("tcp", network.Address(1, 2))
	must.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

func exchange(t testing.TB, conn net.Conn, sent, received []byte) {
	written := make(chan error, 1)
	go func() {
		_, err := conn.Write(sent)
		written <- err
	}()
	_, err := io.ReadFull(conn, received)
	must.NoError(t, errors.Join(err, <-written))
}

func TestBytesArriveUnchangedAndNotEarly(t *testing.T) {
	const rtt = 20 * ms
	conn := echoing(t, rtt)
	for _, size := range []int{1, 4 << 20, 1} {
		sent, received := make([]byte, size), make([]byte, size)
		rand.Read(sent)
		began := time.Now()
		exchange(t, conn, sent, received)
		if took := time.Since(began); took < rtt-maxTick || !bytes.Equal(sent, received) {
			t.Errorf("%d bytes returned after %v of %v; unchanged: %t", size, took, rtt, bytes.Equal(sent, received))
		}
	}
}

// BenchmarkLine shows how exact the delay is, and how much a delayed link carries.
func BenchmarkLine(b *testing.B) {
	for _, rtt := range []time.Duration{0, 2 * ms, 40 * ms} {
		for _, size := range []int{1, 128 << 20} {
			b.Run(fmt.Sprintf("rtt=%v/bytes=%d", rtt, size), func(b *testing.B) {
				conn, sent, received := echoing(b, rtt), make([]byte, size), make([]byte, size)
				exchange(b, conn, sent, received)
				b.SetBytes(int64(size))
				for b.Loop() {
					exchange(b, conn, sent, received)
				}
			})
		}
	}
}
