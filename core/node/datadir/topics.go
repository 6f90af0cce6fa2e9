package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/storage/log"
)

// TopicsMark follows a backend's name where its process for topics is meant. No generation has such a name.
const TopicsMark = "@topics"

const (
	discardedSuffix = ".discarded" // marks a directory that is being removed
	copyingSuffix   = ".copying"   // marks a copy that is not complete yet
)

// TopicsDir is where one backend keeps the logs of topics. Root itself is removed only when it is empty, so the
// operator may make it a link to another disk, or a mount point.
type TopicsDir struct{ Root string }

// TopicsDirOf returns a backend's directory for topics in the data directory at path.
func TopicsDirOf(path, backend string) (TopicsDir, error) {
	if !logNamePattern.MatchString(backend) { // the name may come from another node
		return TopicsDir{}, fmt.Errorf("%q is not the name of a backend", backend)
	}
	return TopicsDir{logPath(path, backend+TopicsMark)}, nil
}

// current holds all that belongs together, so that one rename takes it out of use.
func (t TopicsDir) current() string { return filepath.Join(t.Root, "current") }

// Data is the backend's own directory.
func (t TopicsDir) Data() string { return filepath.Join(t.current(), "data") }

// Groups is where the host lists the backend's groups.
func (t TopicsDir) Groups() string { return filepath.Join(t.current(), "groups") }

// GroupIDs returns the groups that the host has listed, in order.
func (t TopicsDir) GroupIDs() (ids []consensus.GroupID, _ error) {
	files, err := os.ReadDir(t.Groups())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, f := range files {
		if id, err := strconv.ParseUint(f.Name(), 10, 64); err == nil {
			ids = append(ids, consensus.GroupID(id))
		}
	}
	slices.Sort(ids)
	return ids, nil
}

// Labels is the file that says which partitions a group carries.
func (t TopicsDir) Labels(g consensus.GroupID) string {
	return filepath.Join(t.Groups(), fmt.Sprint(uint64(g), ".labels"))
}

// Definition is the file that records how the backend is run.
func (t TopicsDir) Definition() string { return filepath.Join(t.current(), "definition.json") }

// Create makes the directory for Definition and Data durably.
func (t TopicsDir) Create() error {
	if _, err := os.Stat(t.Data()); err == nil {
		return nil
	}
	if err := os.MkdirAll(t.Data(), 0o700); err != nil {
		return err
	}
	logs := filepath.Dir(t.Root)
	return errors.Join(durablefs.Sync(t.current()), durablefs.Sync(t.Root), durablefs.Sync(logs), durablefs.Sync(filepath.Dir(logs)))
}

// Discard removes the data. The backend must have stopped. A crash leaves all of it in use, or none.
func (t TopicsDir) Discard() error { return t.discard(durablefs.Sync) }

func (t TopicsDir) discard(syncDir func(string) error) error {
	gone := t.current() + discardedSuffix
	// erase syncs first. Until the rename is durable, a power cut brings the directory back into use, without the removed files.
	erase := func() error {
		if err := syncDir(t.Root); err != nil {
			return err
		}
		return os.RemoveAll(gone)
	}
	err := erase() // what an earlier attempt has left
	if err == nil {
		err = os.Rename(t.current(), gone)
	}
	if err == nil {
		err = erase()
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove %s: %w", t.current(), bare(err))
	}
	if err := os.RemoveAll(t.current() + copyingSuffix); err != nil {
		return err
	}
	if !log.IsSymlink(t.Root) {
		_ = os.Remove(t.Root) // fails for a mount point, and while something is set aside in it
	}
	return nil
}

// SetAside is like Discard, but keeps the data under another name.
func (t TopicsDir) SetAside() error {
	if _, err := moveAside(t.current()); err != nil {
		return err
	}
	if err := os.RemoveAll(t.current() + copyingSuffix); err != nil {
		return err
	}
	return durablefs.Sync(t.Root)
}

// CopyAside is like SetAside, but the data also stays in use. Only a complete copy is set aside, and the next call
// replaces one that a crash has interrupted.
func (t TopicsDir) CopyAside() error { return t.copyAside(syncTree) }

func (t TopicsDir) copyAside(syncCopy func(string) error) error {
	partial, to := t.current()+copyingSuffix, asideName(t.current())
	if err := os.RemoveAll(partial); err != nil {
		return err
	}
	if err := CheckCopy(t.current(), t.Root, 1); err != nil {
		return err
	}
	_, err := CopyTree(t.current(), partial)
	if err == nil {
		err = syncCopy(partial)
	}
	if err == nil {
		err = os.Rename(partial, to)
	}
	if err == nil {
		err = durablefs.Sync(t.Root)
	}
	if err != nil { // the copy cannot be trusted, and every retry would add another
		return errors.Join(err, os.RemoveAll(partial), os.RemoveAll(to))
	}
	return nil
}

// TopicBackendsOf returns the names of the backends that have data for topics in a data directory.
func TopicBackendsOf(path string) (backends []string, err error) {
	entries, err := os.ReadDir(logPath(path, ""))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, unusable(path, err)
	}
	for _, e := range entries {
		backend, ok := strings.CutSuffix(e.Name(), TopicsMark)
		if !ok || !logNamePattern.MatchString(backend) || e.Type().IsRegular() {
			continue
		}
		if _, err := os.Stat(TopicsDir{logPath(path, e.Name())}.current()); err == nil {
			backends = append(backends, backend)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, unusable(path, err)
		}
	}
	return backends, nil
}

// setAsideTopics takes the data for topics out of use, because the metadata log that described it has been replaced.
func (d *Dir) setAsideTopics() error {
	backends, err := TopicBackendsOf(d.Path)
	if err != nil {
		return err
	}
	for _, backend := range backends {
		t := TopicsDir{logPath(d.Path, backend+TopicsMark)}
		if err := t.SetAside(); err != nil {
			return unusable(d.Path, err)
		}
	}
	return nil
}
