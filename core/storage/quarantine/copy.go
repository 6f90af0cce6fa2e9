package quarantine

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
)

const (
	// chunk is how many bytes are read at once.
	chunk = 1 << 20
	// maxHeadroom caps the space that a copy must leave free, which is otherwise as much as it takes. A full disk would
	// stop the node.
	maxHeadroom = 1 << 30
)

// Log is an open partition log. *log.Log implements it.
type Log interface {
	Start() int64
	Read(from, upTo int64, maxBytes int, minOne bool) ([]byte, error)
}

// SaveRange durably copies the batches that hold the offsets from from up to end, and returns the entry's name. If there
// are none, it returns "". If the range is damaged, it copies the segments of the partition's directory as they are.
//
// An error, which matches syscall.ENOSPC if there is not enough room, leaves no partial entry.
func (s *Store) SaveRange(o Origin, l Log, from, end int64, reason string) (name string, err error) {
	start := l.Start()
	from = max(from, start)
	first, size, err := s.measure(l, from, end)
	if errors.Is(err, disk.ErrDamaged) || disk.IsUnreadable(err) {
		return s.SaveSegments(o, from, reason)
	}
	if err != nil {
		return "", fmt.Errorf("set aside %s: %w", o, err)
	}
	if size == 0 {
		return "", nil
	}
	n := newNote(o, adminrpc.Records, reason)
	n.Offsets = &adminrpc.Range{Start: max(first, start), End: end}
	return s.create(o, n, func(dir string) error { return s.copyRange(dir, l, first, from, end) })
}

// measure returns the first offset and the size of a range's batches, or an error once they no longer fit on the disk.
func (s *Store) measure(l Log, from, end int64) (first, size int64, err error) {
	first = from
	err = eachChunk(l, from, end, func(batches []byte) error {
		first, size = min(first, record.Batch(batches).BaseOffset()), size+int64(len(batches))
		return s.checkRoom(size)
	})
	return first, size, err
}

// copyRange writes a range's batches to a segment with the base offset first.
func (s *Store) copyRange(dir string, l Log, first, from, end int64) error {
	return s.write(logfile.Name(dir, first, logfile.LogSuffix), func(w io.Writer) error {
		return eachChunk(l, from, end, func(batches []byte) error {
			_, err := w.Write(batches)
			return err
		})
	})
}

func eachChunk(l Log, from, end int64, take func(batches []byte) error) error {
	for from < end {
		batches, err := l.Read(from, end, chunk, true)
		if err != nil || len(batches) == 0 {
			return err
		}
		for b, err := range record.Split(batches) {
			if err != nil {
				return err
			}
			from = max(from+1, b.LastOffset()+1)
		}
		if err := take(batches); err != nil {
			return err
		}
	}
	return nil
}

// SaveSegments is SaveFiles for a partition's segment that holds offset from, and all later ones. The log need not be open.
func (s *Store) SaveSegments(o Origin, from int64, reason string) (name string, err error) {
	dir := s.path(o.String())
	bases, err := s.segments(dir)
	if err != nil {
		return "", fmt.Errorf("set aside %s: %w", o, err)
	}
	var paths []string
	for _, base := range bases {
		if base <= from {
			paths = nil
		}
		paths = append(paths, logfile.Name(dir, base, logfile.LogSuffix))
	}
	return s.SaveFiles(o, reason, paths...)
}

// segments returns the base offsets of the segments in a directory, in order.
func (s *Store) segments(dir string) (bases []int64, err error) {
	names, err := s.fs.ReadDir(dir)
	for _, name := range names {
		if base, ok := logfile.ParseName(name, logfile.LogSuffix); ok {
			bases = append(bases, base)
		}
	}
	return bases, err
}

// SaveFiles is like SaveRange for whole files, which keep their base names. Sectors that the disk cannot read become
// zeros. The intact batches of segments can be read back.
func (s *Store) SaveFiles(o Origin, reason string, paths ...string) (name string, err error) {
	total, err := s.roomForFiles(paths)
	if err != nil {
		return "", fmt.Errorf("set aside %s: %w", o, err)
	}
	if total == 0 {
		return "", nil
	}
	return s.create(o, newNote(o, adminrpc.Files, reason), func(dir string) error { return s.copyFiles(dir, paths) })
}

// roomForFiles returns the size of files, or an error if their copies do not fit.
func (s *Store) roomForFiles(paths []string) (total int64, err error) {
	for _, path := range paths {
		size, err := s.fileSize(path)
		if err != nil {
			return 0, err
		}
		total += size
	}
	if total == 0 {
		return 0, nil
	}
	return total, s.checkRoom(total)
}

func (s *Store) copyFiles(dir string, paths []string) error {
	for _, path := range paths {
		if err := s.write(filepath.Join(dir, filepath.Base(path)), func(w io.Writer) error { return s.copyFile(w, path) }); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) copyFile(w io.Writer, path string) error {
	f, err := s.fs.OpenFile(path, os.O_RDONLY)
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil {
		_, err = io.CopyBuffer(w, io.NewSectionReader(disk.Forgiving(f), 0, size), make([]byte, chunk))
	}
	return errors.Join(err, f.Close())
}

func (s *Store) checkRoom(size int64) error {
	free, err := s.fs.Free(s.dir)
	need := size + min(max(size, chunk), maxHeadroom)
	if s.reserved != nil && size > chunk { // a follower on a full disk must be able to truncate a short tail
		need = max(need, size+s.reserved())
	}
	if err == nil && free < need {
		return fmt.Errorf("%w: %s has %d bytes free, and needs at least %d", syscall.ENOSPC, s.dir, free, need)
	}
	return err
}

// create makes an entry of what fill writes into a directory.
func (s *Store) create(o Origin, n note, fill func(dir string) error) (name string, err error) {
	if name, err = s.build(o, n, fill); err == nil {
		s.announce(name, n.Reason)
	}
	return name, err
}

func (s *Store) build(o Origin, n note, fill func(dir string) error) (name string, err error) {
	if n.Name == "" {
		n.Name = copyName(o)
	}
	dir := s.path(n.Name + unfinishedSuffix)
	for _, step := range []func() error{
		func() error { return s.fs.MkdirAll(dir) },
		func() error { return fill(dir) },
		func() error { return s.writeNote(dir, n) }, // also syncs the directory
		func() error { return s.fs.Rename(dir, s.path(n.Name)) },
		func() error { return s.fs.SyncDir(s.dir) },
	} {
		if err := step(); err != nil {
			return "", fmt.Errorf("set aside %s: %w", o, errors.Join(err, s.fs.RemoveAll(dir)))
		}
	}
	return n.Name, nil
}

func (s *Store) write(path string, fill func(io.Writer) error) error {
	f, err := s.fs.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return err
	}
	if err = fill(io.NewOffsetWriter(f, 0)); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Sweep removes what a crash has left of copies and removals. Call it before anything is saved.
func (s *Store) Sweep() error {
	names, err := s.fs.ReadDir(s.dir)
	for _, name := range names {
		if entry, ok := strings.CutSuffix(name, unfinishedSuffix); ok && copyPattern.MatchString(entry) {
			err = errors.Join(err, s.fs.RemoveAll(s.path(name)))
		}
	}
	return err
}
