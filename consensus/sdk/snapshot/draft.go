package snapshot

import (
	"errors"
	"io"
	"os"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// Draft is a snapshot file under a temporary name. Its owner must install, publish or
// discard it. A Draft is not safe for concurrent use.
type Draft struct {
	dir    directory
	file   *os.File
	synced bool
}

// Create starts a draft.
func (s *Store) Create() (*Draft, error) {
	f, err := os.CreateTemp(s.dir.Path, "*"+durablefs.DraftSuffix)
	if err != nil {
		return nil, err
	}
	return &Draft{dir: s.dir, file: f}, nil
}

// Write returns a synced draft that contains what fill wrote. It leaves no file behind
// when it fails.
func (s *Store) Write(fill func(io.Writer) error) (*Draft, error) {
	draft, err := s.Create()
	if err != nil {
		return nil, err
	}
	if err = fill(draft); err == nil {
		err = draft.Sync()
	}
	if err != nil {
		return nil, errors.Join(err, draft.Discard())
	}
	return draft, nil
}

// Path returns the draft's temporary path.
func (d *Draft) Path() string { return d.file.Name() }

// Write appends to the draft.
func (d *Draft) Write(p []byte) (int, error) { return d.file.Write(p) }

// Sync makes the content durable and closes the file. Publish calls it if necessary;
// call it earlier to keep the slow part out of a critical section. After a failure,
// every later Sync and Publish fails too.
func (d *Draft) Sync() error {
	if d.synced {
		return nil
	}
	err := errors.Join(d.file.Sync(), d.file.Close())
	d.synced = err == nil
	return err
}

// Publish durably renames the draft to the snapshot at p. If only the directory sync
// fails, the complete file remains and is found after a restart. Unless the layout has
// a Current function, call Store.Install instead.
func (d *Draft) Publish(p Position) error {
	if err := d.Sync(); err != nil {
		return err
	}
	if err := os.Rename(d.Path(), d.dir.File(p)); err != nil {
		return err
	}
	return durablefs.Sync(d.dir.Path)
}

// Discard removes the draft. It does nothing if the draft was already published or discarded.
func (d *Draft) Discard() error {
	_ = d.file.Close() // it may be closed already, and its content no longer matters
	return removeFile(d.Path())
}
