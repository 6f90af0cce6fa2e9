package quarantine

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// remeasure is how long List trusts an entry's size. Only an operator changes an entry's files.
const remeasure = time.Minute

// ErrUnknown is returned for a name that is not an entry's.
var ErrUnknown = errors.New("nothing is set aside under that name; see quorate aside list")

// Include makes an entry of a partition's directory that is out of use but keeps its name.
func (s *Store) Include(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inPlace[name] = true
}

// Exclude undoes Include. Call it before the name is used again, and not concurrently with Detach.
func (s *Store) Exclude(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.inPlace, name)
}

// List returns the entries, sorted by name. Even with an error, it returns those that it has found.
func (s *Store) List() ([]adminrpc.Aside, error) {
	s.mu.Lock()
	known, measured, inPlace := s.described, s.measured, maps.Clone(s.inPlace)
	s.mu.Unlock()
	if time.Since(measured) > remeasure {
		known, measured = nil, time.Now()
	}
	names, err := s.candidates()
	var entries []adminrpc.Aside
	described := map[string]adminrpc.Aside{}
	for _, name := range names {
		if !inPlace[name] && !isEntry(name) {
			continue
		}
		e, ok := known[name]
		if !ok {
			if s.unlisted(name) {
				continue
			}
			e = s.describe(name)
			e.Bytes = s.treeSize(s.path(name))
			if dir, ok := s.elsewhere(name); ok {
				e.Bytes += s.treeSize(dir)
			}
		}
		entries, described[name] = append(entries, e), e
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.described, s.measured = described, measured
	return entries, err
}

// candidates returns the sorted content of the directories that may hold entries.
func (s *Store) candidates() (names []string, err error) {
	for dirs := []string{"", backendsDir}; len(dirs) > 0; dirs = dirs[1:] {
		found, failed := s.fs.ReadDir(s.path(dirs[0]))
		if failed != nil && !errors.Is(failed, fs.ErrNotExist) && !errors.Is(failed, syscall.ENOTDIR) {
			err = errors.Join(err, fmt.Errorf("list set-aside data: %w", failed))
		}
		for _, name := range found {
			name = filepath.Join(dirs[0], name)
			names = append(names, name)
			if dirs[0] == backendsDir && strings.HasSuffix(name, "@topics") {
				dirs = append(dirs, name)
			}
		}
	}
	slices.Sort(names)
	return names, err
}

// Find returns the entry with a name, which may come from a client. It leaves out the size.
func (s *Store) Find(name string) (adminrpc.Aside, error) {
	s.mu.Lock()
	inPlace := s.inPlace[name]
	s.mu.Unlock()
	names, err := s.candidates()
	if _, found := slices.BinarySearch(names, name); found && (inPlace || isEntry(name)) {
		return s.describe(name), nil
	}
	return adminrpc.Aside{}, errors.Join(fmt.Errorf("%.300q: %w", name, ErrUnknown), err)
}

// describe falls back on the name for an entry without a note, such as one of an earlier release.
func (s *Store) describe(name string) adminrpc.Aside {
	if n, ok := s.readNote(name); ok {
		return n.Aside
	}
	if m := backendPattern.FindStringSubmatch(name); m != nil {
		e := adminrpc.Aside{Name: name, Kind: adminrpc.BackendLog, Reason: "a consensus backend's log was replaced"}
		e.NoRecords = !s.mayHoldRecords(name)
		if nanos, err := strconv.ParseInt(m[1], 10, 64); err == nil {
			e.Time = time.Unix(0, nanos).UTC()
		}
		return e
	}
	former, e := name, adminrpc.Aside{Name: name, Kind: adminrpc.Partition, Reason: "the metadata does not assign it to this node"}
	if m := strayPattern.FindStringSubmatch(name); m != nil {
		former, e.Reason = m[1], "a restore left it out, its name was needed, or it holds foreign files"
	} else if m := copyPattern.FindStringSubmatch(name); m != nil {
		former, e.Kind, e.Reason = m[1], adminrpc.Files, "unknown, because its "+logfile.AsideFile+" cannot be read"
	}
	e.Topic, e.Partition, _ = ParsePartition(former)
	if id, ok, _ := logfile.ReadTopicID(s.fs, s.path(name)); ok {
		e.TopicID = hex.EncodeToString(id[:])
	}
	return e
}

// mayHoldRecords reports whether a backend's directory is one for topics, and has more than a backend on a store keeps there.
func (s *Store) mayHoldRecords(name string) bool {
	if !strings.HasSuffix(filepath.Dir(name), "@topics") {
		return false
	}
	files, err := s.fs.ReadDir(s.path(filepath.Join(name, "data")))
	return err != nil || slices.ContainsFunc(files, func(file string) bool { return file != "META.json" && file != "LOCK" })
}

// treeSize adds up the files below path. It skips links and what it cannot read, so that the entry is still listed.
func (s *Store) treeSize(path string) (bytes int64) {
	info, statErr := os.Lstat(path) // fails on a simulated file system, which has only plain files
	if statErr == nil && !info.IsDir() {
		return info.Size()
	}
	names, _ := s.fs.ReadDir(path)
	if statErr != nil && len(names) == 0 {
		bytes, _ = s.fileSize(path)
	}
	for _, name := range names {
		bytes += s.treeSize(filepath.Join(path, name))
	}
	return bytes
}

func (s *Store) fileSize(path string) (int64, error) {
	f, err := s.fs.OpenFile(path, os.O_RDONLY)
	if err != nil {
		return 0, err
	}
	size, err := f.Size()
	return size, errors.Join(err, f.Close())
}

// Detach is the quick first half of removing an entry; the caller then calls erase. A partition is renamed first, so
// that a half-removed one is never used again. Links are removed, not followed.
func (s *Store) Detach(name string) (erase func() error, err error) {
	e, err := s.Find(name)
	if err != nil {
		return nil, err
	}
	gone := name
	if e.Kind == adminrpc.Partition {
		gone = copyName(Origin{}) + unfinishedSuffix
		if err := s.rename(name, gone); err != nil {
			return nil, fmt.Errorf("remove %s: %w", name, err)
		}
		s.Exclude(name)
		s.forgetSpare(name)
	}
	return func() error {
		if err := s.removeElsewhere(name); err != nil {
			return fmt.Errorf("remove %s: %w", name, err)
		}
		if err := s.fs.RemoveAll(s.path(gone)); err != nil {
			return fmt.Errorf("remove %s: %w", name, err)
		}
		if err := s.fs.SyncDir(filepath.Dir(s.path(gone))); err != nil {
			return fmt.Errorf("remove %s: %w", name, err)
		}
		return nil
	}, nil
}
