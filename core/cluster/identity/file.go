package identity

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
	// spareSuffix names a second copy of the file. Without one, a directory that has lost only the file could not be told
	// from an older copy or another cluster's.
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
	fs   disk.FS
	path string
	lost error // why the spare was read instead, if it was

	mu         sync.Mutex // orders the changes of now
	now, saved atomic.Pointer[state]
	// turn is held while the file is written; capacity 1. Unlike a mutex, it can be waited for with a context.
	turn chan struct{}
}

// openFile reads the file of a data directory. If there is none, or the error is errDamaged, the state is zero.
func openFile(fsys disk.FS, dir string) (*file, error) {
	f := &file{fs: fsys, path: filepath.Join(dir, fileName), turn: make(chan struct{}, 1)}
	s, err := readState(fsys, f.path)
	if _, newer := errors.AsType[*wal.VersionError](err); err != nil && !newer {
		if spare, spareErr := readState(fsys, f.path+spareSuffix); !errors.Is(spareErr, fs.ErrNotExist) && !errors.Is(spareErr, errDamaged) {
			f.lost, s, err = err, spare, spareErr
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

// settle makes what openFile has read durable. The last process may have been killed between a rename and its sync.
func (f *file) settle() error {
	if f.get().Directory == uuid.Nil {
		return nil
	}
	return f.fs.SyncDir(filepath.Dir(f.path))
}

// get returns the state, which must not be changed.
func (f *file) get() *state { return f.now.Load() }

// update calls change with a shallow copy of the state, whose maps and slices it must replace rather than modify.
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
	case f.turn <- struct{}{}:
		defer func() { <-f.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !f.dirty() {
		return nil
	}
	s := f.get()
	content, err := encode(s)
	if err == nil { // first, so that the spare is never older than what a peer has seen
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

// LastMembers returns the nodes that a stopped node last knew as members of the metadata log, or none if it has no record.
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

// ForgetLog prepares a stopped node's data directory for a metadata log whose positions and members start again within
// the same incarnation, as after an import.
func ForgetLog(ctx context.Context, dir string) error {
	f, err := openFile(disk.OS{}, dir)
	if err != nil && !errors.Is(err, errDamaged) {
		return err
	}
	f.update(func(s *state) {
		s.Position, s.StoredBy, s.Members, s.Peers, s.FounderDirs, s.Retired, s.Stranded = position{}, "", nil, nil, nil, "", ""
	})
	return f.save(ctx)
}

// ForgetFounding has a stopped node learn its founding anew, if imported metadata has another one. Nodes that join later
// take theirs from the metadata, and would count as foreign.
func ForgetFounding(ctx context.Context, dir, imported string) error {
	f, err := openFile(disk.OS{}, dir)
	if err != nil && !errors.Is(err, errDamaged) {
		return err
	}
	if own := f.get().Founding; own == "" || imported == "" || own == imported {
		return nil
	}
	f.update(func(s *state) { s.Founding = "" })
	return f.save(ctx)
}
