package server

import (
	"errors"
	"io"
	"net"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/protocol"
)

// sendfileChunk bounds the bytes sent under one deadline.
const sendfileChunk = 1 << 20

// inFile is implemented by records that are stored in a file.
type inFile interface {
	// File returns the file and the position at which the records begin; ok is false if the kernel
	// cannot read from it. The file's own position is neither used nor moved.
	File() (file syscall.Conn, at int64, ok bool)
}

// sendable returns the records' location if the kernel can send them directly, which excludes TLS
// connections and small ranges. It also excludes systems other than Linux, whose sendfile reports
// progress and errors differently.
func (c *conn) sendable(r protocol.Records) (socket *net.TCPConn, file syscall.Conn, at int64, ok bool) {
	if runtime.GOOS != "linux" || r.Size() < sendSizes[c.kind].minSendfile {
		return nil, nil, 0, false
	}
	if socket, ok = c.socket.(*net.TCPConn); !ok {
		return nil, nil, 0, false
	}
	f, ok := r.(inFile)
	if !ok {
		return nil, nil, 0, false
	}
	file, at, ok = f.File()
	return socket, file, at, ok
}

// sendFile sends size bytes of a file starting at position at. It returns the number of bytes sent.
// A short write is an error and ends the connection.
func (c *conn) sendFile(socket *net.TCPConn, file syscall.Conn, at int64, size int) (sent int, err error) {
	out, err := socket.SyscallConn()
	if err != nil {
		return 0, classify(err)
	}
	in, err := file.SyscallConn()
	if err != nil {
		return 0, err
	}
	for sent < size {
		chunk := min(size-sent, sendfileChunk)
		if err := c.allowWrite(chunk); err != nil {
			return sent, err
		}
		n, err := sendChunkOf(out, in, at+int64(sent), chunk)
		sent += n
		if err != nil {
			return sent, c.writeError(err, size)
		}
	}
	return sent, nil
}

// sendChunkOf calls sendfile until it has sent some data, waiting for room in the socket if
// necessary. The file cannot be closed during a sendfile call, because Close waits for Control.
func sendChunkOf(out, in syscall.RawConn, at int64, size int) (n int, err error) {
	waitErr := out.Write(func(socket uintptr) bool {
		for {
			controlErr := in.Control(func(file uintptr) {
				from := at
				n, err = unix.Sendfile(int(socket), int(file), &from, size)
			})
			n = max(n, 0)
			switch {
			case controlErr != nil:
				err = controlErr
				return true
			case errors.Is(err, unix.EINTR):
				continue
			case errors.Is(err, unix.EAGAIN):
				return n > 0
			}
			return true
		}
	})
	switch {
	case n > 0:
		return n, nil
	case err != nil && !errors.Is(err, unix.EAGAIN):
		return 0, err
	case waitErr != nil:
		return 0, waitErr
	}
	return 0, io.ErrUnexpectedEOF // the file is shorter than announced
}
