package server

import (
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/protocol"
)

// minLent is the size from which records are worth a write of their own. Smaller ones are copied.
const minLent = 32 << 10

// inMemory is implemented by records that the log may still have in its own memory.
type inMemory interface {
	// Lend calls use with the first bytes between two positions, and returns false if the very first is not in memory.
	// use must not block.
	Lend(from, to int64, use func(pieces [][]byte)) bool
}

// fromMemory sends the first bytes of r for as long as they are in the log's memory, and returns their number.
func (s *sender) fromMemory(r protocol.Records) (sent int, err error) {
	size := r.Size()
	memory, lends := r.(inMemory)
	socket, plain := s.conn.socket.(*net.TCPConn)
	if size < minLent || !lends || !plain || !memory.Lend(0, 1, func([][]byte) {}) {
		return 0, nil
	}
	if err := s.flush(); err != nil {
		return 0, err
	}
	out, err := socket.SyscallConn()
	if err != nil {
		return 0, classify(err)
	}
	for sent < size {
		chunk := min(size-sent, sendfileChunk)
		if err := s.conn.allowWrite(chunk); err != nil {
			return sent, err
		}
		n, err := sendLent(out, memory, sent, sent+chunk)
		if n == 0 {
			return sent, s.conn.writeError(err, size)
		}
		sent += n
		s.sent += n
	}
	return sent, nil
}

// sendLent sends some of the bytes between two positions, or none if they have left the memory. It borrows them only for
// each attempt, so a client that does not read holds nothing.
func sendLent(out syscall.RawConn, memory inMemory, from, to int) (n int, err error) {
	waitErr := out.Write(func(socket uintptr) (done bool) {
		n, err = 0, nil
		memory.Lend(int64(from), int64(to), func(pieces [][]byte) {
			for err = unix.EINTR; errors.Is(err, unix.EINTR); {
				n, err = unix.Writev(int(socket), pieces)
			}
		})
		return !errors.Is(err, unix.EAGAIN)
	})
	if waitErr != nil {
		err = waitErr
	}
	return max(n, 0), err
}
