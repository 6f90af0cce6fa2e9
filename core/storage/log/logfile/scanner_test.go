package logfile

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/protocol/record"
)

func batchWith(valueBytes int) record.Batch {
	b := record.NewBuilder()
	b.Add(1, nil, make([]byte, valueBytes))
	return b.Bytes()
}

type readerFunc func([]byte, int64) (int, error)

func (f readerFunc) ReadAt(p []byte, at int64) (int, error) { return f(p, at) }

func TestScannerReadsInChunksUpToItsLimit(t *testing.T) {
	dropAll := record.Filter{Keep: func(record.Record) bool { return false }, KeepEmpty: true}
	empty, _, err := batchWith(1).Filter(nil, dropAll, record.DefaultDecompressLimits())
	if err != nil {
		t.Fatal(err)
	}
	batches := []record.Batch{batchWith(1), batchWith(scanChunk), batchWith(2), empty}
	file := slices.Concat(batches...)
	for wantReads, borrow := range map[int]func(io.ReaderAt, int64, int64, int) *Scanner{1: BorrowVerifier, 2: BorrowScanner} {
		reads, pos := 0, int64(0)
		s := borrow(readerFunc(func(p []byte, at int64) (int, error) {
			reads++
			if int(at)+len(p) > len(file) {
				t.Errorf("read of %d bytes at %d passes the limit", len(p), at)
			}
			return copy(p, file[at:]), nil
		}), 0, int64(len(file)), len(batches[1]))
		for _, b := range append(batches, nil) {
			want := b
			if !s.Verify && b != nil {
				want = b[:record.HeaderSize]
			}
			if got, at, err := s.Next(); !bytes.Equal(got, want) || at != pos || err != nil {
				t.Fatalf("got %d bytes at %d, %v; want %d at %d", len(got), at, err, len(want), pos)
			}
			pos += int64(len(b))
		}
		if reads != wantReads {
			t.Errorf("%d reads, want %d", reads, wantReads)
		}
		s.Release()
	}
}

func TestScannerNamesTheDamage(t *testing.T) {
	good := batchWith(1)
	with := func(at int, value byte) record.Batch {
		b := slices.Clone(good)
		b[at] = value
		return b
	}
	for reason, bad := range map[string]record.Batch{
		"too short":  good[:record.HeaderSize-1],
		"remain":     good[:len(good)-1],
		"magic is 1": with(16, 1),
		"size of 60": with(11, 60-record.LogOverhead),
		"size of 70": batchWith(2),
		"negative":   with(0, 0x80),
		"CRC":        with(len(good)-1, 1),
	} {
		file, at := slices.Concat(good, bad), int64(len(good))
		s := Scanner{File: bytes.NewReader(file), Pos: at, Limit: int64(len(file)), MaxBatch: len(good), Verify: true}
		_, _, err := s.Next()
		if d, ok := errors.AsType[*Damage](err); !ok || d.Pos != at || !strings.Contains(d.Error(), reason) {
			t.Errorf("got %v, want %q at byte %d", err, reason, at)
		}
	}
}

func TestScannerReportsShortReads(t *testing.T) {
	broken := errors.New("broken disk")
	for _, tc := range []struct {
		n           int
		cause, want error
	}{{9, broken, broken}, {9, io.EOF, io.ErrUnexpectedEOF}, {9, nil, io.ErrUnexpectedEOF}, {10, io.EOF, nil}} {
		s := Scanner{File: readerFunc(func([]byte, int64) (int, error) { return tc.n, tc.cause }), Limit: 100}
		if _, err := s.Bytes(0, 10); !errors.Is(err, tc.want) {
			t.Errorf("%+v: got %v", tc, err)
		}
	}
}

func TestScannerReusesItsBuffer(t *testing.T) {
	s := Scanner{File: bytes.NewReader(make([]byte, 2*scanChunk)), Limit: 2 * scanChunk}
	first, err1 := s.Bytes(0, 1)
	second, err2 := s.Bytes(scanChunk, 1)
	if err := errors.Join(err1, err2); err != nil || &first[0] != &second[0] {
		t.Errorf("the second chunk is not in the buffer of the first (error: %v)", err)
	}
}
