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

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/cluster/backendswitch"
)

// incarnationKey is a key of metaFile.
const incarnationKey = "quorate.incarnation"

// IncarnationOf returns the incarnation of the cluster that a data directory belongs to, or the
// value of otherwise if it has none.
func IncarnationOf(path, otherwise string) (string, error) {
	found, err := readProperties(filepath.Join(path, metaFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", unusable(path, err)
	}
	return cmp.Or(found[incarnationKey], otherwise), nil
}

// IdentityOf returns the owner of a data directory, without locking it.
func IdentityOf(path string) (Identity, error) {
	found, err := readProperties(filepath.Join(path, metaFile))
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, fmt.Errorf("%s is not a node's data directory: it has no %s", path, metaFile)
	}
	if err != nil {
		return Identity{}, unusable(path, err)
	}
	node, err := strconv.ParseInt(found["node.id"], 10, 32)
	if err != nil {
		return Identity{}, fmt.Errorf("%s in %s is damaged: node.id is %q", metaFile, path, found["node.id"])
	}
	return Identity{ClusterID: found["cluster.id"], NodeID: int32(node), Backend: found["quorate.backend"], Incarnation: found[incarnationKey]}, nil
}

// Recovery is the data directory of a stopped node whose cluster has permanently lost its
// majority. The node's metadata log stays untouched while the log of a new incarnation of the
// cluster is built next to it:
//
//	consensus/BACKEND            the log
//	consensus/BACKEND.recovery   the new one
//	consensus/BACKEND.recovered  the new one is complete; holds its incarnation
//
// Complete writes the marker and then replaces the old log, which is kept under another name. The
// new log is generation 0, whatever the old one was.
// If that is interrupted, the node refuses to start until another recovery has finished it.
type Recovery struct {
	*Dir
}

// OpenForRecovery claims the data directory, which must belong to id. If an earlier
// recovery was interrupted after the new log was complete, it is finished first, and
// its incarnation is returned.
func OpenForRecovery(path string, id Identity) (r *Recovery, finished string, err error) {
	d, err := claim(path, id, os.O_RDWR)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, "", fmt.Errorf("data directory %s does not belong to a node: set node/data_dir to the directory of an existing node", path)
	}
	if err != nil {
		return nil, "", err
	}
	r = &Recovery{Dir: d}
	if err := cmp.Or(d.belongs(d.id), d.checkRestored(), d.checkLogsMovable()); err != nil {
		return nil, "", errors.Join(err, d.Close())
	}
	finished, err = r.recovered()
	if err == nil && finished != "" {
		_, err = r.swap(finished)
	}
	if err != nil {
		return nil, "", errors.Join(err, d.Close())
	}
	return r, finished, nil
}

// checkLogsMovable returns why replaceLogs would fail halfway.
func (d *Dir) checkLogsMovable() error {
	dirs, err := d.logDirs()
	for _, dir := range dirs {
		err = cmp.Or(err, checkMovable(dir))
	}
	return err
}

// LogDir is the place of generation 0 of the node's metadata log.
func (d *Dir) LogDir() string { return filepath.Join(d.Path, "consensus", d.id.Backend) }

// NewLogDir makes an empty directory for the new log.
func (r *Recovery) NewLogDir() (string, error) {
	dir := r.LogDir() + ".recovery"
	return dir, r.freshDir(dir)
}

// freshDir makes an empty directory. Whatever has that name is set aside, because it may be the
// operator's rather than the leftover of an earlier attempt.
func (d *Dir) freshDir(dir string) error {
	_, err := moveAside(dir)
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err == nil {
		err = durablefs.Sync(d.Path)
	}
	if err != nil {
		return unusable(d.Path, err)
	}
	return nil
}

// Complete replaces the old log with the new one, which must be complete and closed. It
// returns the path at which the old log is kept.
func (r *Recovery) Complete(incarnation string) (kept string, err error) {
	if err := durablefs.WriteFile(r.recoveryMarker(), []byte(incarnation+"\n")); err != nil {
		return "", unusable(r.Path, err)
	}
	return r.swap(incarnation)
}

// swap is idempotent, so it may be interrupted anywhere.
func (r *Recovery) swap(incarnation string) (kept string, err error) {
	built := r.LogDir() + ".recovery"
	_, err = os.Stat(built)
	switch {
	case err == nil:
		kept, err = r.replaceLogs(built)
	case errors.Is(err, fs.ErrNotExist): // it is already in place
		err = nil
	}
	if err == nil {
		err = durablefs.Sync(filepath.Dir(built))
	}
	if err != nil {
		return kept, unusable(r.Path, err)
	}
	if err := r.leaveIncarnation(); err != nil {
		return kept, err
	}
	id := r.id
	id.Incarnation = incarnation
	replica, err := ReplicaOf(r.Path, id)
	if err == nil {
		err = r.resetMeta(id, replica.Settled()) // even a learner: it is the only voter now
	}
	if err != nil {
		return kept, err
	}
	if err := os.Remove(r.recoveryMarker()); err != nil {
		return kept, unusable(r.Path, err)
	}
	return kept, nil
}

// replaceLogs sets the log of every generation aside, and then moves built to LogDir. It returns the new path of the
// current log, if it moved one.
func (d *Dir) replaceLogs(built string) (kept string, err error) {
	logs, err := GenerationsOf(d.Path)
	if err != nil {
		return "", err
	}
	if logs.Current.Backend != "" {
		if kept, err = d.setAside(logs.All()); err != nil {
			return kept, err
		}
	}
	if _, err := moveAside(d.LogDir()); err != nil { // left over from an earlier use of the backend
		return kept, err
	}
	if err := durablefs.Sync(filepath.Dir(built)); err != nil {
		return kept, err
	}
	return kept, os.Rename(built, d.LogDir())
}

// setAside renames the directories of these generations, and returns the new path of the first.
func (d *Dir) setAside(generations []backendswitch.Generation) (first string, err error) {
	for _, g := range slices.Backward(generations) {
		if first, err = moveAside(LogDirOf(d.Path, g)); err != nil {
			return "", err
		}
	}
	return first, nil
}

func (d *Dir) recoveryMarker() string {
	return filepath.Join(d.Path, "consensus", d.id.Backend+".recovered")
}

func (r *Recovery) recovered() (incarnation string, err error) {
	content, err := os.ReadFile(r.recoveryMarker())
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", unusable(r.Path, err)
	}
	return strings.TrimSpace(string(content)), nil
}

// checkRecovered refuses a directory in the middle of a recovery.
func (d *Dir) checkRecovered() error {
	_, err := os.Stat(d.recoveryMarker())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return unusable(d.Path, err)
	}
	return fmt.Errorf("data directory %s is in the middle of a recovery: run quorate consensus recover again to finish it", d.Path)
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
	return path + ".before-" + strconv.FormatInt(time.Now().UnixNano(), 10) //nolint:forbidigo // an identifier
}
