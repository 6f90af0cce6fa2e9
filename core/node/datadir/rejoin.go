package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/humanize"
)

// needsLog reports whether the replica has opened its log before.
func (r Replica) needsLog() bool { return r.State == ReplicaLearner || r.State == ReplicaSettled }

// repeatsJoin reports whether a joining node's directory has an owner, but neither a replica nor any data.
func (d *Dir) repeatsJoin() bool {
	if !d.id.Joins {
		return false
	}
	found, err := readProperties(filepath.Join(d.Path, metaFile))
	if err != nil || found[backendKey] == "" || found[replicaIDKey] != "" {
		return false
	}
	if _, err := os.Lstat(logPath(d.Path, "")); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	used, err := d.HasPartitions()
	return err == nil && !used
}

// MissingLog returns a fault if the directory's replica has had a metadata log, and that is gone.
func (d *Dir) MissingLog() (fault, err error) {
	r, err := ReplicaOf(d.Path, d.id)
	if err != nil || !r.needsLog() {
		return nil, err
	}
	g, err := GenerationsOf(d.Path)
	if err != nil {
		return nil, err
	}
	kept, err := hasLog(LogDirOf(d.Path, g.Current))
	if err != nil {
		return nil, unusable(d.Path, err)
	}
	if !kept {
		fault = fmt.Errorf("data directory %s has no metadata log in consensus/%s: put the log back, or run quorate consensus snapshot restore as in %s", d.Path, logName(g.Current), humanize.LostBackendPage)
	}
	return fault, nil
}

// LogDirInUse returns the directory of the metadata log's current generation.
func (d *Dir) LogDirInUse() (string, error) {
	logs, err := GenerationsOf(d.Path)
	return LogDirOf(d.Path, logs.Current), err
}

// logDirs returns the directories of all generations, and that of a new log. They need not exist or differ.
func (d *Dir) logDirs() (dirs []string, _ error) {
	logs, err := GenerationsOf(d.Path)
	for _, g := range append(logs.All(), backendswitch.Generation{Backend: d.id.Backend}) {
		dirs = append(dirs, LogDirOf(d.Path, g))
	}
	return dirs, err
}

// CanSetAsideLogs returns why SetAsideLogs would fail.
func (d *Dir) CanSetAsideLogs() error {
	dirs, err := d.logDirs()
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if used, err := hasLog(dir); err == nil && !used {
			continue
		}
		if err := checkMovable(dir); err != nil {
			return fmt.Errorf("%w, or move its contents elsewhere", err)
		}
		if err := checkWritable(filepath.Dir(dir)); err != nil {
			return err
		}
	}
	return checkWritable(d.Path)
}

// SetAsideLogs takes every generation of the metadata log out of use, so that the node can join with a new replica. It
// returns their new paths. After a crash, the log counts as missing.
func (d *Dir) SetAsideLogs() (kept []string, err error) {
	r, err := ReplicaOf(d.Path, d.id)
	if err != nil || r.ID == 0 {
		return nil, err
	}
	if !r.Observes() {
		r = r.Settled() // an earlier state would start an empty log under the old id
	}
	dirs, err := d.logDirs()
	if err != nil {
		return nil, err
	}
	if err := d.SetReplica(r); err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		if used, err := hasLog(dir); err == nil && !used {
			if err := removeLogPosition(dir); err != nil {
				return kept, unusable(d.Path, err)
			}
			continue // it may be a mount point
		}
		to, err := moveAside(dir)
		if err != nil {
			return kept, fmt.Errorf("set the metadata log aside: %w; move the contents of %s elsewhere, and start again", bare(err), dir)
		}
		kept = append(kept, to)
	}
	if len(kept) > 0 {
		if err := durablefs.Sync(logPath(d.Path, "")); err != nil {
			return kept, unusable(d.Path, err)
		}
	}
	return kept, d.resetMeta(d.id, r)
}
