package server

import (
	"fmt"
	"io"

	"github.com/quorate/quorate/protocol"
)

// sendChunk is how much of a response may be sent without a share of the response budget.
const sendChunk = 64 << 10

// sendSizes determines how each kind of listener sends fetch responses. Followers get larger sizes: they
// are few, and they read the newest records, which sendfile would force out of the log's write buffer.
var sendSizes = [...]struct {
	minSendfile int // bytes of records from which sendfile is used; smaller ranges are copied
	chunk       int // bytes of a response that are assembled in memory at a time
}{
	Client:  {minSendfile: 32 << 10, chunk: sendChunk},
	Cluster: {minSendfile: 256 << 10, chunk: 512 << 10},
}

// fallbackChunk replaces the usual chunk size when the response budget is exhausted.
const fallbackChunk = 4 << 10

// recordResponse is a response whose records stay in their files until they are sent.
type recordResponse interface {
	AppendFrame(dst []byte, correlationID int32) ([]byte, []protocol.Insert, error)
	RecordsSize() int
	Release()
}

// sendFetch sends a fetch response and returns its size. The records are read a chunk at a time, so
// that a response of any size needs little memory.
func (c *conn) sendFetch(x *exchange, resp recordResponse) (int, error) {
	head := getBuffer(minResponse)
	defer func() { putBuffer(head) }()
	var inserts []protocol.Insert
	var err error
	head.b, inserts, err = resp.AppendFrame(head.b, x.header.CorrelationID)
	if err != nil {
		return 0, err
	}
	s := sender{conn: c, chunk: min(sendSizes[c.kind].chunk, len(head.b)+resp.RecordsSize())}
	defer s.close()
	from := 0
	for _, insert := range inserts {
		if err := s.bytes(head.b[from:insert.At]); err != nil {
			return s.sent, err
		}
		from = insert.At
		if err := s.records(insert.Records); err != nil {
			return s.sent, err
		}
	}
	if err := s.bytes(head.b[from:]); err != nil {
		return s.sent, err
	}
	return s.sent, s.flush()
}

// sender assembles a response in a buffer, which it flushes whenever it is full.
type sender struct {
	conn  *conn
	chunk int // bytes
	lease lease
	out   []byte // with room for a chunk; nil before the first byte
	sent  int
}

// room returns the free space in out, flushing first if out is full.
func (s *sender) room() ([]byte, error) {
	if s.out == nil {
		if m := s.conn.server.memory[s.conn.kind]; m.tryChunk(&s.lease, s.chunk) {
			s.out = s.lease.buffer.b[:0]
		} else {
			s.out = make([]byte, 0, fallbackChunk)
		}
	}
	if len(s.out) == cap(s.out) {
		if err := s.flush(); err != nil {
			return nil, err
		}
	}
	return s.out[len(s.out):cap(s.out)], nil
}

func (s *sender) bytes(p []byte) error {
	for len(p) > 0 {
		room, err := s.room()
		if err != nil {
			return err
		}
		n := copy(room, p)
		s.out = s.out[:len(s.out)+n]
		p = p[n:]
	}
	return nil
}

// records sends records from the log's memory, lets the kernel send them, or reads them into the buffer. A read error
// ends the connection, because the response length is already fixed.
func (s *sender) records(r protocol.Records) error {
	at, err := s.fromMemory(r)
	size := r.Size()
	if err != nil || at == size {
		return err
	}
	if socket, file, start, ok := s.conn.sendable(r); ok {
		if err := s.flush(); err != nil {
			return err
		}
		n, err := s.conn.sendFile(socket, file, start+int64(at), size-at)
		s.sent += n
		return err
	}
	for at < size {
		room, err := s.room()
		if err != nil {
			return err
		}
		n, err := r.ReadAt(room[:min(len(room), size-at)], int64(at))
		s.out = s.out[:len(s.out)+n]
		at += n
		if n == 0 {
			if err == nil {
				err = io.ErrUnexpectedEOF
			}
			return fmt.Errorf("read records for a fetch response: %w", err)
		}
	}
	return nil
}

// flush sends the buffered data.
func (s *sender) flush() error {
	if len(s.out) == 0 {
		return nil
	}
	err := s.conn.write(s.out)
	s.sent += len(s.out)
	s.out = s.out[:0]
	return err
}

func (s *sender) close() { s.lease.give() }
