package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	sdkdir "github.com/quorate/quorate/consensus/sdk/datadir"
	"github.com/quorate/quorate/core/cluster/chain"
)

// OpenForImport locks the data directory of a node whose metadata is about to be imported into
// id's backend. export is the checksum of the exported metadata. An interrupted import of the
// same export resumes; any other files of that backend are moved aside.
//
// Call Adopt once the import is complete.
func OpenForImport(path string, id Identity, export string) (*Dir, error) {
	if _, err := CheckImport(path, id); err != nil {
		return nil, err
	}
	d, err := claim(path, id, os.O_CREATE|os.O_RDWR)
	if err != nil {
		return nil, err
	}
	if err := d.prepareImport(export); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// CheckImport returns the backend that a data directory currently uses, or "unknown" if it is
// not recorded. It fails if the directory is in use, or does not belong to id's cluster and node.
// It changes nothing.
func CheckImport(path string, id Identity) (backend string, err error) {
	d, err := claim(path, id, os.O_RDWR)
	if errors.Is(err, fs.ErrNotExist) {
		d, err = &Dir{Path: path, id: id}, nil // it has no owner, or was copied without its lock
	}
	if err != nil {
		return "", err
	}
	defer d.Close()
	if backend, err = d.importsFrom(); err != nil {
		return "", err
	}
	return backend, (&Dir{Path: path, id: Identity{Backend: backend}}).checkRestored()
}

func (d *Dir) importsFrom() (backend string, err error) {
	found, err := readProperties(filepath.Join(d.Path, metaFile))
	if err != nil {
		return "", fmt.Errorf("data directory %s has no owner: an import goes into the data directory of a node that ran before: %w", d.Path, err)
	}
	from := cmp.Or(found["quorate.backend"], "unknown")
	return from, d.belongs(Identity{ClusterID: d.id.ClusterID, NodeID: d.id.NodeID, Backend: from, Incarnation: d.id.Incarnation})
}

func (d *Dir) prepareImport(export string) error {
	from, err := d.importsFrom()
	if err != nil {
		return err
	}
	r, err := ReplicaOf(d.Path, d.id)
	if err != nil {
		return err
	}
	if from == d.id.Backend && !r.Observes() {
		return nil // already imported; the node still helps its peers to finish
	}
	log := filepath.Join(d.Path, "consensus", d.id.Backend)
	begun, err := os.ReadFile(d.importMarker())
	switch {
	case err == nil && strings.TrimSpace(string(begun)) == export:
		return nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return unusable(d.Path, err)
	}
	if _, err := moveAside(log); err != nil {
		return unusable(d.Path, err)
	}
	if err := os.MkdirAll(log, 0o700); err != nil {
		return unusable(d.Path, err)
	}
	return sdkdir.WriteFile(d.importMarker(), []byte(export+"\n"))
}

// moveAside renames a directory, if it exists, and returns its new name.
func moveAside(path string) (string, error) {
	to := asideName(path)
	err := os.Rename(path, to)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return to, err
}

func asideName(path string) string {
	return path + ".before-" + strconv.FormatInt(time.Now().UnixNano(), 10)
}

func (d *Dir) importMarker() string {
	return filepath.Join(d.Path, "consensus", d.id.Backend+".import")
}

// Adopt completes an import by recording the new backend, whose log is generation 0. The former
// backend's log is kept, so that the change can be undone.
func (d *Dir) Adopt() error {
	r, err := ReplicaOf(d.Path, d.id)
	if err != nil {
		return err
	}
	if r.Observes() {
		r = r.Settled()
	}
	return d.adopt(r)
}

// ImportAsObserver is the whole import on a node that has no replica in the new log. Call CheckImport first.
func ImportAsObserver(path string, id Identity) error {
	d, err := claim(path, id, os.O_CREATE|os.O_RDWR)
	if err != nil {
		return err
	}
	defer d.Close()
	r, err := ReplicaOf(path, id)
	if err != nil {
		return err
	}
	r.Origin, r.State = Joined, ReplicaObserver
	return d.adopt(r)
}

func (d *Dir) adopt(r Replica) error {
	logs, err := GenerationsOf(d.Path)
	if err != nil {
		return err
	}
	if err := d.resetMeta(d.id, r); err != nil {
		return err
	}
	// The numbers start again, so a later switch may need the name of a later generation.
	former := slices.DeleteFunc(logs.All(), func(g chain.Generation) bool { return g.Number == 0 && !r.Observes() })
	if _, err := d.setAside(former); err != nil {
		return unusable(d.Path, err)
	}
	if err := os.Remove(d.importMarker()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return unusable(d.Path, err)
	}
	return nil
}
