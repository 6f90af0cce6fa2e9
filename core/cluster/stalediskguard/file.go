package stalediskguard

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/google/uuid"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/wal"
)

const (
	fileName    = "identity"
	fileVersion = 1
	// spareSuffix names a second copy of the file. Without it, a directory that has lost only this file would look like an
	// older copy, or like another cluster's directory.
	spareSuffix = ".spare"
)

var errDamaged = errors.New("neither of its two lines has a valid checksum")

func checksum(b []byte) string {
	return fmt.Sprintf("%08x", crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
}

// encode writes the state twice, so that one flipped bit does not cost a directory its identity.
func encode(s *state) ([]byte, error) {
	content, err := json.Marshal(s)
	return bytes.Repeat(fmt.Appendf(nil, "%s %s\n", checksum(content), content), 2), err
}

func decode(path string, file []byte) (*state, error) {
	first, _, _ := bytes.Cut(file, []byte("\n"))
	for _, line := range [][]byte{first, file[len(file)/2:]} {
		sum, content, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
		if string(sum) != checksum(content) {
			continue
		}
		s := &state{}
		err := json.Unmarshal(content, s)
		if s.Version > fileVersion {
			return nil, &wal.VersionError{File: path, Version: s.Version, Newest: fileVersion}
		}
		if err == nil {
			return s, nil
		}
	}
	return nil, fmt.Errorf("%s is damaged: %w", path, errDamaged)
}

// file holds a node's state. Changes are visible at once, and durable after save. It is safe for concurrent use.
type file struct {
	fs         disk.FS
	path       string
	primaryErr error // non-nil if the spare was read instead

	mu         sync.Mutex // serializes updates of now
	now, saved atomic.Pointer[state]
	// writeLock is held while the file is written. It is a channel of capacity 1, so that a context can end the wait.
	writeLock chan struct{}
}

// openFile reads a data directory's identity file. It returns a zero state if the file is missing, and also with errDamaged.
func openFile(fsys disk.FS, dir string) (*file, error) {
	f := &file{fs: fsys, path: filepath.Join(dir, fileName), writeLock: make(chan struct{}, 1)}
	s, err := readState(fsys, f.path)
	if _, newer := errors.AsType[*wal.VersionError](err); err != nil && !newer {
		if spare, spareErr := readState(fsys, f.path+spareSuffix); !errors.Is(spareErr, fs.ErrNotExist) && !errors.Is(spareErr, errDamaged) {
			f.primaryErr, s, err = err, spare, spareErr
		}
	}
	if s == nil {
		s = &state{}
	}
	f.now.Store(s)
	f.saved.Store(s)
	if errors.Is(err, fs.ErrNotExist) {
		return f, fsys.MkdirAll(dir)
	}
	return f, err
}

func readState(fsys disk.FS, path string) (*state, error) {
	content, err := disk.ReadFile(fsys, path)
	if err != nil {
		return nil, err
	}
	return decode(path, content)
}

// syncDir makes what openFile has read durable. The last process may have been killed between a rename and its sync.
func (f *file) syncDir() error {
	if f.get().Directory == uuid.Nil {
		return nil
	}
	return f.fs.SyncDir(filepath.Dir(f.path))
}

// get returns the state, which must not be changed.
func (f *file) get() *state { return f.now.Load() }

// update calls change with a shallow copy of the state. change must replace maps and slices, not modify them.
func (f *file) update(change func(*state)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := *f.get()
	change(&next)
	if !reflect.DeepEqual(&next, f.get()) {
		f.now.Store(&next)
	}
}

func (f *file) dirty() bool { return f.get() != f.saved.Load() }

// save makes every earlier update durable.
func (f *file) save(ctx context.Context) error {
	select {
	case f.writeLock <- struct{}{}:
		defer func() { <-f.writeLock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !f.dirty() {
		return nil
	}
	s := f.get()
	content, err := encode(s)
	if err == nil { // the spare comes first, so that it is never older than what a peer has seen
		err = disk.ReplaceFile(f.fs, f.path+spareSuffix, content)
	}
	if err == nil {
		err = disk.ReplaceFile(f.fs, f.path, content)
	}
	if err != nil {
		return fmt.Errorf("record the data directory's identity: %w", err)
	}
	f.saved.Store(s)
	return nil
}

// LastMembers returns the members of the metadata log as a stopped node last knew them, or nil if it has no record.
func LastMembers(dir string) (nodes []int32, _ error) {
	f, err := openFile(disk.OS{}, dir)
	if err != nil && !errors.Is(err, errDamaged) {
		return nil, err
	}
	for _, m := range f.get().Members {
		nodes = append(nodes, m.Node)
	}
	return nodes, nil
}
