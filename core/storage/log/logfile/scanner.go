package logfile

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/protocol/record"
)

// DefaultMaxBatch is the default size, in bytes, above which a batch counts as damage.
const DefaultMaxBatch = 100 << 20

// scanChunk is how much a scanner reads at once, in bytes: a little more than an
// index interval.
const scanChunk = 8 << 10

// verifyChunk is the size up to which reads grow when whole batches are read. It fits into the CPU's cache.
const verifyChunk = 128 << 10

// Scanner iterates over the batches of a file. It reads only headers unless Verify is set, in which
// case it reads whole batches and checks their CRCs.
type Scanner struct {
	File     io.ReaderAt
	Pos      int64 // position of the next batch
	Limit    int64 // size of the file
	MaxBatch int   // maximum batch size
	Verify   bool
	// HeadersOnly makes Verify return only the header, so that a batch of any size needs little memory.
	HeadersOnly bool
	// Trusted turns Verify off, for bytes that cannot be damaged.
	Trusted bool

	header, peeked [record.HeaderSize]byte
	smallBatches   bool // judging by the last one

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
	if s.Verify && !s.Trusted {
		if b, err = s.verify(b, at); err != nil {
			return nil, at, err
		}
	}
	s.Pos, s.smallBatches = at+size, size < scanChunk/8
	return b, at, nil
}

// crcFrom is where the part of a batch begins that its CRC covers.
const crcFrom = 21

// verify checks the CRC of the batch whose header has just been read.
func (s *Scanner) verify(header record.Batch, at int64) (b record.Batch, err error) {
	if s.HeadersOnly {
		b = append(s.header[:0], header...)
	} else if b, err = s.Bytes(at, header.Size()); err != nil {
		return nil, err
	}
	var sum uint32
	for from, end := at+crcFrom, at+int64(b.Size()); from < end; {
		n := s.bufAt + int64(len(s.buf)) - from
		if n <= 0 {
			n = verifyChunk
		}
		part, err := s.Bytes(from, int(min(n, end-from)))
		if err != nil {
			return nil, err
		}
		sum, from = crc32.Update(sum, castagnoli, part), from+int64(len(part))
	}
	if sum != b.CRC() {
		return nil, &Damage{Pos: at, Reason: "CRC does not match"}
	}
	return b, nil
}

// Peek returns the unchecked header at a position, or nil if it cannot be read. The result is valid until the next
// Peek, and the batch from Next stays valid.
func (s *Scanner) Peek(at int64) record.Batch {
	if at < 0 || at+record.HeaderSize > s.Limit {
		return nil
	}
	if off := at - s.bufAt; off >= 0 && off+record.HeaderSize <= int64(len(s.buf)) {
		copy(s.peeked[:], s.buf[off:])
	} else if n, _ := s.File.ReadAt(s.peeked[:], at); n < record.HeaderSize {
		return nil
	}
	return s.peeked[:]
}

// Bytes returns n bytes of the file, from the buffer if possible.
func (s *Scanner) Bytes(at int64, n int) ([]byte, error) {
	if off := at - s.bufAt; off >= 0 && off+int64(n) <= int64(len(s.buf)) {
		return s.buf[off : off+int64(n)], nil
	}
	chunk := int64(scanChunk)
	switch {
	case s.Trusted: // the bytes are in memory, so reading ahead pays only if it covers many headers
		if !s.smallBatches {
			chunk = record.HeaderSize
		}
	case s.HeadersOnly: // often only a few batches are needed
		chunk = int64(min(max(scanChunk, 4*len(s.buf)), verifyChunk))
	case s.Verify:
		chunk = verifyChunk
	}
	want := int(min(max(int64(n), chunk), s.Limit-at))
	if cap(s.mem) < want {
		s.mem = make([]byte, want)
	}
	s.buf, s.bufAt = nil, at
	m, err := s.File.ReadAt(s.mem[:want], at)
	if m < n && want > n && disk.IsUnreadable(err) { // the bad sector may lie beyond what is needed
		m, err = s.File.ReadAt(s.mem[:n], at)
	}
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
		s.File = nil
		verifiers.Put(s)
	} else if cap(s.mem) <= scanChunk {
		*s = Scanner{mem: s.mem}
		scanners.Put(s)
	}
}
