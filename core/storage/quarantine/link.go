package quarantine

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
)

// Freezer is an open partition log whose files can be linked. *log.Log implements it.
type Freezer interface {
	Log
	Freeze(from int64, f func([]log.FrozenSegment) error) error
}

// LinkRange is SaveRange for a disk without room for the copy. It makes hard links to whole segments, which must not be truncated
// inside afterwards; see HasLink.
//
// cut is the offset at which the caller wants to truncate the log. If that is inside a segment, that one is copied if it fits.
func (s *Store) LinkRange(o Origin, l Freezer, from, end, cut int64, reason string) error {
	start := l.Start()
	from = max(from, start)
	err := l.Freeze(from, func(all []log.FrozenSegment) error {
		if len(all) == 0 {
			return nil
		}
		n := newNote(o, adminrpc.Records, reason)
		n.Offsets = &adminrpc.Range{Start: from, End: end}
		if first, err := l.Read(from, end, 1, true); err == nil && len(first) > 0 { // a truncation removes whole batches
			n.Offsets.Start = max(start, min(from, record.Batch(first).BaseOffset()))
		}
		_, err := s.create(o, n, func(dir string) error {
			rest, err := s.copyCut(dir, l, all, from, cut)
			if err != nil {
				return err
			}
			for _, segment := range rest {
				if err := s.link(dir, segment.Path); err != nil {
					return err
				}
			}
			return nil
		})
		return err
	})
	if err != nil {
		return fmt.Errorf("link the segments: %w", err)
	}
	return nil
}

// HasLink reports whether an entry of a partition has a hard link with the name of one of its segments.
func (s *Store) HasLink(o Origin, segment string) (bool, error) {
	names, err := s.fs.ReadDir(s.dir)
	for _, name := range names {
		if !isCopyOf(o, name) {
			continue
		}
		linked, err := s.fs.Linked(filepath.Join(s.path(name), filepath.Base(segment)))
		if linked || err != nil && !errors.Is(err, fs.ErrNotExist) {
			return linked, err
		}
	}
	return false, err
}

// KeepFiles is SaveFiles for files of which some are leaving: their names are about to be removed or replaced, and nothing
// will write to them. If the disk has no room for all, it makes hard links to those, and copies only the others.
func (s *Store) KeepFiles(o Origin, reason string, staying, leaving []string) (name string, err error) {
	if name, err = s.SaveFiles(o, reason, slices.Concat(staying, leaving)...); !disk.IsFull(err) || len(leaving) == 0 {
		return name, err
	}
	if _, err := s.roomForFiles(staying); err != nil {
		return "", fmt.Errorf("set aside %s: %w", o, err)
	}
	name, linkErr := s.create(o, newNote(o, adminrpc.Files, reason), func(dir string) error {
		for _, path := range leaving {
			if err := s.link(dir, path); err != nil {
				return err
			}
		}
		return s.copyFiles(dir, staying)
	})
	if linkErr != nil {
		return "", fmt.Errorf("%w; links failed too: %w", err, linkErr)
	}
	return name, nil
}

// LinkWithin is KeepFiles for files that are all leaving the directory home, which is on another disk. Their links stay below
// home, and the entry only refers to them.
func (s *Store) LinkWithin(home, reason string, paths []string) (err error) {
	n := newNote(Origin{}, adminrpc.Files, reason)
	n.Name = copyName(Origin{})
	if n.FilesIn, err = filepath.Abs(home); err != nil {
		return err
	}
	dir := filepath.Join(n.FilesIn, n.Name)
	n.Reason += ", which is in " + dir
	if rel, err := filepath.Rel(s.dir, home); err == nil && filepath.IsLocal(rel) { // a mount point moves with the data directory
		n.FilesIn = rel
	}
	// The entry comes first, so that a crash leaves no links that are not listed.
	if _, err := s.build(Origin{}, n, func(string) error { return nil }); err != nil {
		return err
	}
	err = s.fs.MkdirAll(dir)
	for _, path := range paths {
		if err == nil {
			err = s.link(dir, path)
		}
	}
	if err == nil {
		err = errors.Join(s.fs.SyncDir(dir), s.fs.SyncDir(home))
	}
	if err != nil {
		return fmt.Errorf("link files in %s: %w", dir, errors.Join(err, s.removeElsewhere(n.Name), s.fs.RemoveAll(s.path(n.Name))))
	}
	s.announce(n.Name, n.Reason)
	return nil
}

// elsewhere returns the directory that LinkWithin has made for an entry.
func (s *Store) elsewhere(name string) (dir string, ok bool) {
	if !isCopyOf(Origin{}, name) {
		return "", false
	}
	n, _ := s.readNote(name)
	if dir = filepath.Join(n.FilesIn, name); !filepath.IsAbs(dir) {
		dir = s.path(dir)
	}
	return dir, n.FilesIn != ""
}

func (s *Store) removeElsewhere(name string) error {
	dir, ok := s.elsewhere(name)
	if !ok {
		return nil
	}
	if err := s.fs.RemoveAll(dir); err != nil {
		return err
	}
	if err := s.fs.SyncDir(filepath.Dir(dir)); !errors.Is(err, fs.ErrNotExist) { // that disk may have been replaced
		return err
	}
	return nil
}

// LinkFile is like SaveFiles, but makes a hard link. That needs no space, and also keeps the sectors that the disk cannot
// read at present. The file must not change afterwards.
func (s *Store) LinkFile(o Origin, reason, path string) (name string, err error) {
	return s.create(o, newNote(o, adminrpc.Files, reason), func(dir string) error { return s.link(dir, path) })
}

func (s *Store) link(dir, path string) error {
	return s.fs.Link(path, filepath.Join(dir, filepath.Base(path)))
}

// copyCut copies the segment that offset cut lies inside, from offset from on, if it is intact and fits. It returns the others.
func (s *Store) copyCut(dir string, l Log, all []log.FrozenSegment, from, cut int64) (rest []log.FrozenSegment, err error) {
	i := slices.IndexFunc(all, func(segment log.FrozenSegment) bool { return segment.Splits(cut) })
	if i < 0 {
		return all, nil
	}
	from, end := max(from, all[i].Base), all[i].End
	first, _, err := s.measure(l, from, end)
	switch {
	case disk.IsFull(err) || errors.Is(err, disk.ErrDamaged) || disk.IsUnreadable(err):
		return all, nil
	case err != nil:
		return nil, err
	}
	return slices.Concat(all[:i], all[i+1:]), s.copyRange(dir, l, first, from, end)
}
