package seglog

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"slices"

	"github.com/quorate/quorate/consensus"
)

// Open recovers or creates the log in dir, which must exist and must not be shared with
// another log. The caller closes the log.
func Open(dir string, cfg Config, fs FS, log *slog.Logger) (*Log, error) {
	l, err := open(dir, cfg, fs, log)
	if err != nil {
		return nil, err
	}
	l.spares.start(l)
	return l, nil
}

// open is like Open, but does not fill spares in the background.
func open(dir string, cfg Config, fs FS, log *slog.Logger) (*Log, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("segment log: %w", err)
	}
	l := &Log{step: growStep, block: blockSize, dir: dir, cfg: cfg, fs: fs, log: log, groups: make(map[uint64]*group)}
	l.spares.wanted = make(chan struct{}, 1)
	if err := l.recover(); err != nil {
		l.abandon()
		if errors.Is(err, errNewer) {
			return nil, fmt.Errorf("segment log: %w: %w", consensus.ErrDataIncompatible, err)
		}
		return nil, fmt.Errorf("segment log: %w: %w", consensus.ErrStorageFailed, err)
	}
	return l, nil
}

func (l *Log) abandon() {
	l.spares.stop()
	for _, s := range l.segments {
		_ = s.file.Close() // the error that matters is being returned
	}
}

func (l *Log) recover() error {
	names, err := l.fs.List(l.dir)
	if err != nil {
		return fmt.Errorf("list segments: %w", err)
	}
	slices.Sort(names)
	// The process that created the files may have died before their names were durable.
	if err := l.fs.SyncDir(l.dir); err != nil {
		return fmt.Errorf("sync directory: %w", err)
	}
	if err := l.spares.adopt(l, names); err != nil {
		return err
	}
	if err := l.openSegments(names); err != nil {
		return err
	}
	if len(l.segments) == 0 {
		return l.begin(l.firstSequence())
	}
	var content []byte
	for i, s := range l.segments {
		if content, err = readAll(s.file, content); err != nil {
			return fmt.Errorf("read %s: %w", s.name, err)
		}
		if err := l.replay(s, content, i == len(l.segments)-1); err != nil {
			return err
		}
	}
	return l.checkComplete()
}

func (l *Log) firstSequence() uint64 {
	if !l.cfg.RandomSequence {
		return 1
	}
	var b [8]byte
	_, _ = rand.Read(b[:6]) // never fails (crypto/rand)
	return 1 + binary.LittleEndian.Uint64(b[:])
}

func (l *Log) openSegments(names []string) error {
	for _, name := range names {
		sequence, ok := parseSegmentName(name)
		if !ok {
			continue
		}
		if n := len(l.segments); n > 0 && l.segments[n-1].sequence+1 != sequence {
			return fmt.Errorf("segment %s is missing", segmentName(l.segments[n-1].sequence+1))
		}
		f, err := l.fs.OpenFile(l.path(name), os.O_RDWR, 0o600)
		if err != nil {
			return fmt.Errorf("open segment: %w", err)
		}
		l.segments = append(l.segments, &segment{sequence: sequence, name: name, file: f})
	}
	return nil
}

// replay applies the records in b, the content of s. The last segment becomes active; if it
// already has an end record, a new segment follows it.
func (l *Log) replay(s *segment, b []byte, last bool) error {
	if err := checkSegmentHeader(b, s.sequence); err != nil {
		return damage(s, 0, err)
	}
	offset := int64(segmentHeader)
	durable := offset // a later record proves that the bytes before this offset were synced
	for {
		r, n, err := decodeRecord(s.sequence, b[offset:], l.cfg.MaxRecordBytes)
		switch {
		case err != nil && last && !errors.Is(err, errNewer):
			return l.cutTail(s, b, durable, offset, err)
		case err != nil:
			return damage(s, offset, err)
		case r.kind == kindEnd && last:
			if err := rewrite(s, b, durable, offset+int64(n)); err != nil {
				return err
			}
			return l.begin(s.sequence + 1)
		case r.kind == kindEnd:
			return nil
		}
		if err := l.apply(&r, s, offset); err != nil {
			return fmt.Errorf("damage in %s at %d: %w", s.name, offset, err)
		}
		offset += int64(n)
		durable = max(durable, int64(r.synced))
		if r.kind == kindBase {
			durable = offset // base records are synced before the segment is renamed
		}
	}
}

// damage annotates err with its location.
func damage(s *segment, offset int64, err error) error {
	if errors.Is(err, errNewer) {
		return fmt.Errorf("%s at %d: %w", s.name, offset, err)
	}
	return fmt.Errorf("damage in %s at %d: %w", s.name, offset, err)
}

// cutTail makes s the active segment, ending at offset. It durably removes the bytes after
// offset, so that later appends cannot make a torn batch valid again. It rewrites the
// bytes between durable and offset.
func (l *Log) cutTail(s *segment, b []byte, durable, offset int64, why error) error {
	leftovers, err := l.checkTail(s, b, durable, offset)
	if err != nil {
		return err
	}
	filled := int64(len(b))
	if leftovers || (errors.Is(why, errBadRecord) && offset < int64(len(b))) {
		l.log.Warn("truncated a torn write at the end of the log", "segment", s.name, "offset", offset)
		if err := s.file.Truncate(offset); err != nil {
			return fmt.Errorf("truncate %s: %w", s.name, err)
		}
		filled = offset
	}
	if err := rewrite(s, b, durable, offset); err != nil {
		return err
	}
	l.active, l.end, l.synced, l.filled = s, offset, offset, filled
	l.head = segmentHeader // an estimate that only costs an early roll
	return nil
}

// rewrite durably rewrites a range of b to s, followed by a terminator. A sync is not
// enough: if the previous process failed to write those pages, the kernel considers them
// clean. They are first dropped from the cache, as are the pages still to be written; see
// durablefs.Rewrite.
func rewrite(s *segment, b []byte, from, to int64) error {
	if err := s.file.Forget(); err != nil {
		return fmt.Errorf("drop the cached pages of %s: %w", s.name, err)
	}
	if _, err := s.file.WriteAt(append(slices.Clone(b[from:to]), terminator...), from); err != nil {
		return fmt.Errorf("rewrite the end of %s: %w", s.name, err)
	}
	if err := s.file.Sync(); err != nil {
		return fmt.Errorf("sync %s: %w", s.name, err)
	}
	return nil
}

// checkTail looks for valid records after offset. If one states that offset had been
// synced, the log is corrupt rather than torn.
func (l *Log) checkTail(s *segment, b []byte, durable, offset int64) (leftovers bool, err error) {
	for at := offset; at+recordHeader <= int64(len(b)); at++ {
		if k := kind(b[at+12]); k == 0 || k >= kindLimit || !l.plausible(b[at:], durable, at) {
			continue
		}
		r, _, err := decodeRecord(s.sequence, b[at:], l.cfg.MaxRecordBytes)
		if err == nil && int64(r.synced) > offset {
			return true, fmt.Errorf("damage in %s at %d: a valid record follows at %d", s.name, offset, at)
		}
		leftovers = leftovers || err == nil
	}
	return leftovers, nil
}

// plausible reports whether a record of this segment can begin with head, at offset at. It spares checkTail most
// checksums: the old entries in a reused file contain thousands of places that claim a length of megabytes.
func (l *Log) plausible(head []byte, durable, at int64) bool {
	synced := int64(binary.LittleEndian.Uint32(head[8:]))
	group, index := binary.LittleEndian.Uint64(head[14:]), binary.LittleEndian.Uint64(head[22:])
	return synced >= durable && synced <= at && (index <= math.MaxUint32 || l.groups[group] != nil)
}

// checkComplete fails if an entry is missing although no record dropped it.
func (l *Log) checkComplete() error {
	for _, g := range l.groups {
		if index := g.missing(); index != 0 {
			return fmt.Errorf("damage in %s at 0: entry %d of group %d is in no segment", l.segments[0].name, index, g.id)
		}
	}
	return nil
}

// readAll returns the content of f, in buf if it fits.
func readAll(f File, buf []byte) ([]byte, error) {
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	b := slices.Grow(buf[:0], int(size))[:size]
	n, err := f.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return b[:n], nil
}
