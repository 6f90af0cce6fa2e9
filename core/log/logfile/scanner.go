package logfile

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/quorate/quorate/protocol/record"
)

// DefaultMaxBatch is the default size, in bytes, above which a batch counts as damage.
const DefaultMaxBatch = 100 << 20

// scanChunk is how much a scanner reads at once, in bytes: a little more than an
// index interval.
const scanChunk = 8 << 10

// verifyChunk replaces scanChunk when whole batches are read.
const verifyChunk = 256 << 10

// Scanner iterates over the batches of a file. It reads only headers unless Verify is set, in which
// case it reads whole batches and checks their CRCs.
type Scanner struct {
	File     io.ReaderAt
	Pos      int64 // position of the next batch
	Limit    int64 // size of the file
	MaxBatch int   // maximum batch size
	Verify   bool

	buf   []byte // file contents starting at bufAt
	bufAt int64
	mem   []byte
}

// Next returns the batch at Pos and advances past it. The batch is valid until the next call, and nil
// at Limit. Invalid bytes yield a *Damage; any other error comes from the disk.
func (s *Scanner) Next() (batch record.Batch, at int64, err error) {
	at = s.Pos
	left := s.Limit - at
	if left == 0 {
		return nil, at, nil
	}
	if left < record.HeaderSize {
		return nil, at, &Damage{Pos: at, Reason: fmt.Sprintf("%d bytes is too short for a batch", left)}
	}
	head, err := s.Bytes(at, record.HeaderSize)
	if err != nil {
		return nil, at, err
	}
	b := record.Batch(head)
	size := int64(b.Length()) + record.LogOverhead
	switch {
	case b.Magic() != 2:
		return nil, at, &Damage{Pos: at, Reason: fmt.Sprintf("magic is %d", b.Magic())}
	case size < record.HeaderSize || size > int64(s.MaxBatch):
		return nil, at, &Damage{Pos: at, Reason: fmt.Sprintf("invalid batch size of %d bytes", size)}
	case size > left:
		return nil, at, &Damage{Pos: at, Reason: fmt.Sprintf("the batch is %d bytes, but only %d remain in the file", size, left)}
	case b.LastOffsetDelta() < 0 || b.BaseOffset() < 0 || b.LastOffset() < 0:
		return nil, at, &Damage{Pos: at, Reason: "offsets are negative"}
	}
	if s.Verify {
		if head, err = s.Bytes(at, int(size)); err != nil {
			return nil, at, err
		}
		if b = record.Batch(head); !b.CheckCRC() {
			return nil, at, &Damage{Pos: at, Reason: "CRC does not match"}
		}
	}
	s.Pos = at + size
	return b, at, nil
}

// Bytes returns n bytes of the file, from the buffer if possible.
func (s *Scanner) Bytes(at int64, n int) ([]byte, error) {
	if off := at - s.bufAt; off >= 0 && off+int64(n) <= int64(len(s.buf)) {
		return s.buf[off : off+int64(n)], nil
	}
	chunk := int64(scanChunk)
	if s.Verify {
		chunk = verifyChunk
	}
	want := int(min(max(int64(n), chunk), s.Limit-at))
	if cap(s.mem) < want {
		s.mem = make([]byte, want)
	}
	s.buf, s.bufAt = nil, at
	m, err := s.File.ReadAt(s.mem[:want], at)
	if m < n {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	s.buf = s.mem[:m]
	return s.buf[:n], nil
}

var scanners = sync.Pool{New: func() any { return &Scanner{mem: make([]byte, scanChunk)} }}

// BorrowScanner returns a header scanner from a pool. The caller must call Release.
func BorrowScanner(f io.ReaderAt, pos, limit int64, maxBatch int) *Scanner {
	s := scanners.Get().(*Scanner) //nolint:errcheck // the pool holds nothing else
	*s = Scanner{File: f, Pos: pos, Limit: limit, MaxBatch: maxBatch, mem: s.mem}
	return s
}

var verifiers = sync.Pool{New: func() any { return &Scanner{} }}

// BorrowVerifier is like BorrowScanner, but the scanner reads whole batches and checks their CRCs.
func BorrowVerifier(f io.ReaderAt, pos, limit int64, maxBatch int) *Scanner {
	s := verifiers.Get().(*Scanner) //nolint:errcheck // the pool holds nothing else
	*s = Scanner{File: f, Pos: pos, Limit: limit, MaxBatch: maxBatch, Verify: true, mem: s.mem}
	return s
}

// Release returns a borrowed scanner to its pool.
func (s *Scanner) Release() {
	if s.Verify {
		verifiers.Put(s)
	} else if cap(s.mem) <= scanChunk {
		*s = Scanner{mem: s.mem}
		scanners.Put(s)
	}
}
