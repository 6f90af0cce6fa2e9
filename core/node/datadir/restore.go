package datadir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/storage/disk"
)

// Restore is the data directory of a stopped node whose metadata log is about to be replaced, on every
// node of the cluster, by one that is built from a backup:
//
//	consensus/BACKEND           the log
//	consensus/BACKEND.restore   the new one
//	consensus/BACKEND.restored  the new one is complete; holds a Switch
//
// BACKEND is the recorded one. The new log is generation 0, whatever the old one was.
//
// The nodes switch in two phases. Each calls Prepare, and calls Commit only when it knows that all have
// prepared. In between, the node refuses to start, so old and new logs never run together. A later
// restore resolves a prepared switch: it commits if any node has, and abandons it otherwise.
type Restore struct {
	*Dir
	current backendswitch.Generation
}

// Switch is everything that Commit needs, so that an interrupted restore can be finished.
type Switch struct {
	Incarnation string
	Replica     Replica
	Kept        string // the old log's new name, under consensus/
	Moves       []Move // in order
	Committed   bool
	// From and To are set if the new log has another backend than the old one.
	From, To string `json:",omitempty"`
	// Redefined is set if the new log's backend runs as the config file defines it. The directory then forgets how the
	// former ones were run, because one of them may have the same name.
	Redefined bool `json:",omitempty"`
}

// Move renames an entry of the data directory. One of the names must be unique to this move.
type Move struct{ From, To string }

// OpenForRestore locks a data directory that belongs to id or has no owner yet. The metadata log may be
// missing. With readOnly it creates no lock file.
func OpenForRestore(path string, id Identity, readOnly bool) (*Restore, error) {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("data directory %s does not exist: correct node/data_dir, or create the directory if this node has lost its disk", path)
	}
	id.Incarnation = "" // the restore assigns a new one
	flags := os.O_RDWR | os.O_CREATE
	if readOnly {
		flags = os.O_RDWR
	}
	d, err := claim(path, id, flags)
	if readOnly && errors.Is(err, fs.ErrNotExist) {
		d, err = &Dir{Path: path, id: id}, nil
	}
	if err != nil {
		return nil, err
	}
	r := &Restore{Dir: d}
	logs, err := GenerationsOf(path)
	r.current = backendswitch.Generation{Number: logs.Current.Number, Backend: id.Backend}
	if err := cmp.Or(r.restorable(), err); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return r, nil
}

func (r *Restore) restorable() error {
	if err := r.checkOwner(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return cmp.Or(checkMovable(r.CurrentLogDir()), r.checkRecovered())
}

func (r *Restore) checkOwner() error {
	found, err := readProperties(filepath.Join(r.Path, metaFile))
	if err != nil {
		return fmt.Errorf("data directory %s has no owner: %w", r.Path, err)
	}
	recorded := cmp.Or(found[backendKey], "unknown")
	if err := r.belongs(Identity{ClusterID: r.id.ClusterID, NodeID: r.id.NodeID, Backend: recorded}); err != nil {
		return err
	}
	if recorded != r.id.Backend {
		return fmt.Errorf("data directory %s belongs to backend %q, but consensus/backend is %q: restore the previous value", r.Path, recorded, r.id.Backend)
	}
	return nil
}

// NewLogDir makes an empty directory for the new log. No switch may be pending.
func (r *Restore) NewLogDir() (string, error) {
	return r.builtDir(), r.freshDir(r.builtDir())
}

// KeptName returns an unused name for Switch.Kept.
func (r *Restore) KeptName() string { return filepath.Base(asideName(r.CurrentLogDir())) }

// CurrentLogDir is where the log that is replaced is, or would be.
func (r *Restore) CurrentLogDir() string { return LogDirOf(r.Path, r.current) }

func (r *Restore) builtDir() string { return r.LogDir() + ".restore" }

func (d *Dir) restoreMarker() string { return d.LogDir() + ".restored" }

// Pending returns the switch of an interrupted restore, or nil.
func (r *Restore) Pending() (*Switch, error) {
	content, err := os.ReadFile(r.restoreMarker())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, unusable(r.Path, err)
	}
	s := &Switch{}
	if err := json.Unmarshal(content, s); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w; move it aside and restore again on every node", r.restoreMarker(), err)
	}
	return s, nil
}

// MakeLogsDir creates consensus/, which an observer may lack.
func (r *Restore) MakeLogsDir() error {
	if err := os.MkdirAll(filepath.Dir(r.LogDir()), 0o700); err != nil {
		return unusable(r.Path, err)
	}
	if err := durablefs.Sync(r.Path); err != nil {
		return unusable(r.Path, err)
	}
	return nil
}

// Prepare records a switch to the new log, which must be complete and closed.
func (r *Restore) Prepare(s Switch) error {
	content, err := json.Marshal(s)
	if err != nil {
		return err
	}
	if err := durablefs.WriteFile(r.restoreMarker(), append(content, '\n')); err != nil {
		return unusable(r.Path, err)
	}
	return nil
}

// Abandon discards a prepared switch that no node has committed.
func (r *Restore) Abandon() error {
	// The marker goes first, because Commit needs the staged copy for as long as the switch is prepared.
	if err := r.removeMarker(); err != nil {
		return err
	}
	return disk.RemoveIfThere(disk.OS{}, r.stagedCopy())
}

// Commit carries out a prepared switch. It may be interrupted anywhere and called again.
func (r *Restore) Commit(s Switch) error {
	s.Committed = true
	if err := r.Prepare(s); err != nil {
		return err
	}
	if err := moveAll(r.Path, s.Moves); err != nil {
		return err
	}
	from := &Restore{Dir: &Dir{Path: r.Path, id: Identity{Backend: cmp.Or(s.From, r.id.Backend)}}}
	// The marker's name must match the recorded backend at all times, so both markers exist while that changes.
	r.id.Backend = cmp.Or(s.To, r.id.Backend)
	if s.To != "" {
		if err := r.Prepare(s); err != nil {
			return err
		}
	}
	if err := r.moveLogs(from.builtDir(), s); err != nil {
		return unusable(r.Path, err)
	}
	if err := r.forgetDefinitions(s); err != nil {
		return unusable(r.Path, err)
	}
	if err := r.forgetImports(); err != nil {
		return unusable(r.Path, err)
	}
	if err := r.adoptCopy(); err != nil {
		return unusable(r.Path, err)
	}
	if err := r.leaveIncarnation(); err != nil {
		return err
	}
	id := r.id
	id.Incarnation = s.Incarnation
	if err := r.resetMeta(id, s.Replica); err != nil {
		return err
	}
	r.current = backendswitch.Generation{Backend: id.Backend}
	if err := from.removeMarker(); err != nil {
		return err
	}
	return r.removeMarker()
}

// DefinitionsOf returns the file in which a data directory remembers how the backends of its metadata logs are run.
func DefinitionsOf(path string) string { return logPath(path, "definitions.json") }

func (r *Restore) forgetDefinitions(s Switch) error {
	if !s.Redefined {
		return nil
	}
	if err := disk.RemoveIfThere(disk.OS{}, DefinitionsOf(r.Path)); err != nil {
		return err
	}
	return durablefs.Sync(logPath(r.Path, ""))
}

// moveLogs puts the new log in place, unless it is there already. An observer has none.
func (r *Restore) moveLogs(built string, s Switch) error {
	if _, err := os.Lstat(built); errors.Is(err, fs.ErrNotExist) || s.Replica.Observes() {
		return nil
	}
	if err := moveAll(filepath.Dir(built), []Move{{logName(r.current), s.Kept}}); err != nil {
		return err
	}
	if _, err := r.replaceLogs(built); err != nil {
		return err
	}
	return durablefs.Sync(filepath.Dir(built))
}

// moveAll makes the moves that have not been made yet, durably. It never replaces anything.
func moveAll(dir string, moves []Move) error {
	for _, m := range moves {
		from, to := filepath.Join(dir, m.From), filepath.Join(dir, m.To)
		if _, err := os.Lstat(to); err == nil {
			continue
		}
		if err := os.Rename(from, to); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return durablefs.Sync(dir)
}

func (r *Restore) removeMarker() error {
	err := os.Remove(r.restoreMarker())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return unusable(r.Path, err)
	}
	if err := durablefs.Sync(filepath.Dir(r.restoreMarker())); err != nil {
		return unusable(r.Path, err)
	}
	return nil
}

// checkRestored refuses a directory in the middle of a restore.
func (d *Dir) checkRestored() error {
	_, err := os.Stat(d.restoreMarker())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return unusable(d.Path, err)
	}
	return fmt.Errorf("data directory %s is in the middle of a restore: stop every node, and run quorate consensus snapshot restore on all of them again", d.Path)
}
