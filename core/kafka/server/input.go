package server

import (
	"net"
	"os"
	"sync/atomic"
	"time"
)

// input reads from a socket under a deadline. A request changes the deadline several times but is
// usually buffered already, so the socket's timer is set only when it is actually read.
type input struct {
	socket          net.Conn
	deadline, armed time.Time   // owned by the reader
	interrupted     atomic.Bool // if set, all further reads fail
	// beginning is that of the connection. Begin reads a Produce request, and must not become overdue for a slow client.
	beginning *dueTime
}

// Read implements io.Reader.
func (in *input) Read(p []byte) (int, error) {
	if err := in.arm(); err != nil {
		return 0, err
	}
	if !in.beginning.isSet() {
		return in.socket.Read(p)
	}
	in.beginning.clear()
	n, err := in.socket.Read(p)
	in.beginning.set(time.Now(), 0)
	return n, err
}

// arm applies the deadline to the socket.
func (in *input) arm() error {
	if !in.deadline.Equal(in.armed) {
		if err := in.socket.SetReadDeadline(in.deadline); err != nil {
			return err
		}
		in.armed = in.deadline
	}
	if in.interrupted.Load() { // checked last, because the new deadline may have overwritten the one set by interrupt
		return os.ErrDeadlineExceeded
	}
	return nil
}

// interrupt makes the current and every later read fail. Any goroutine may call it.
func (in *input) interrupt() {
	in.interrupted.Store(true)
	if err := in.socket.SetReadDeadline(time.Unix(1, 0)); err != nil {
		closeSocket(in.socket)
	}
}
