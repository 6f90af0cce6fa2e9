package datadir

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/wal"
)

// Identity names the owner of a data directory.
type Identity struct {
	ClusterID string
	NodeID    int32
	// Backend is the backend that the configuration names. Check and Open accept a directory whose log has
	// another; everything else requires this one.
	Backend string
	// Incarnation names the cluster's founding, or its last recovery or restore. It is empty in a cluster that an
	// earlier release founded. A directory that has one keeps it.
	Incarnation string
	// MayRejoin accepts a directory whose replica has lost its log. The caller must then check MissingLog.
	MayRejoin bool
	// Joins lets a directory that no cluster has admitted change its owner, so that a refused join can be corrected.
	Joins bool
}

// Dir is a data directory that this process has locked.
type Dir struct {
	Path string
	id   Identity
	lock *os.File
	// writing orders the updates of metaFile, each of which keeps what the others wrote. Readers do not take it.
	writing sync.Mutex
}

// lockFile carries the lock of a data directory.
const lockFile = ".lock"

// metaFile has Kafka's name and format, with keys of our own.
const metaFile = "meta.properties"

// The versions of metaFile. A release that knows no generations must refuse a directory that has them, and
// can open every other.
const (
	plainMetaVersion = 1
	metaVersion      = 2
)

// Check returns the error that Open would return, without changing anything. A directory
// without an owner passes.
func Check(path string, id Identity) error {
	if _, err := os.Stat(filepath.Join(path, metaFile)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	d, err := lockDir(path, id, os.O_RDWR)
	if errors.Is(err, fs.ErrNotExist) {
		return (&Dir{Path: path, id: id}).checkForStart() // restored without its lock
	}
	if err != nil {
		return err
	}
	return errors.Join(d.checkForStart(), d.Close())
}

// check validates a directory that has an owner.
func (d *Dir) check() error {
	if err := d.belongs(d.id); err != nil {
		return err
	}
	return d.whole()
}

// checkForStart is like check, but accepts the log of another backend than the configuration's.
func (d *Dir) checkForStart() error {
	if d.repeatsJoin() {
		return nil
	}
	found, err := readProperties(filepath.Join(d.Path, metaFile))
	if err != nil || found[backendKey] == "" || found[backendKey] == d.id.Backend {
		return d.check()
	}
	if _, err := os.Stat(d.importMarker()); err == nil { // other nodes may have completed it
		return fmt.Errorf("data directory %s is in the middle of an import into %s, which an earlier release began: stop every node, and run quorate consensus snapshot restore on all of them", d.Path, d.id.Backend)
	}
	id := d.id
	id.Backend = found[backendKey]
	return (&Dir{Path: d.Path, id: id}).check()
}

// Open locks a data directory and checks that it belongs to id. A new directory is created and
// assigned to id. GenerationsOf then returns the same as GenerationsAtStart.
func Open(path string, id Identity) (*Dir, error) {
	if err := os.MkdirAll(path, 0o750); err != nil {
		return nil, unusable(path, err)
	}
	d, err := claim(path, id, os.O_CREATE|os.O_RDWR)
	if err != nil {
		return nil, err
	}
	if d.repeatsJoin() {
		if err := os.Remove(filepath.Join(path, metaFile)); err != nil {
			return nil, errors.Join(unusable(path, err), d.Close())
		}
	}
	err = d.checkForStart()
	if errors.Is(err, fs.ErrNotExist) {
		err = d.begin()
	}
	if err == nil {
		err = d.release()
	}
	if err == nil {
		err = d.chooseBackend()
	}
	if err == nil {
		err = d.dropForeignSockets()
	}
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// chooseBackend lets a node whose first start failed begin with another backend.
func (d *Dir) chooseBackend() error {
	recorded, err := GenerationsOf(d.Path)
	if err != nil {
		return err
	}
	g, err := GenerationsAtStart(d.Path, d.id)
	if err != nil || g.Current.Backend == recorded.Current.Backend {
		return err
	}
	return d.recordOwner()
}

// OpenExisting locks a data directory that must already belong to id. It records no owner, so a
// command that is given the wrong directory leaves no trace.
func OpenExisting(path string, id Identity) (*Dir, error) {
	if _, err := os.Stat(filepath.Join(path, metaFile)); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("data directory %s does not belong to a node yet: set node/data_dir to the directory of an existing node", path)
	}
	if err := createLockForOwner(path); err != nil {
		return nil, unusable(path, err)
	}
	d, err := claim(path, id, os.O_CREATE|os.O_RDWR)
	if err != nil {
		return nil, err
	}
	if err := d.check(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// claim locks a directory, and lets this user run plugins in it. Root, who may only be looking, takes over only in Open.
func claim(path string, id Identity, flags int) (*Dir, error) {
	d, err := lockDir(path, id, flags)
	if err != nil || os.Geteuid() == 0 {
		return d, err
	}
	if err := d.dropForeignSockets(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// lockDir locks a directory for this process.
func lockDir(path string, id Identity, flags int) (*Dir, error) {
	lock, err := os.OpenFile(filepath.Join(path, lockFile), flags, 0o640)
	if err != nil {
		return nil, unusable(path, err)
	}
	err = durablefs.Lock(lock)
	if err == nil {
		return &Dir{Path: path, id: id, lock: lock}, nil
	}
	if errors.Is(err, durablefs.ErrLocked) {
		err = fmt.Errorf("data directory %s is in use by another quorate process: stop that process, or set node/data_dir to another directory", path)
	} else {
		err = fmt.Errorf("data directory %s cannot be locked: %w; an NFS server needs its lock service, or set node/data_dir to a directory on a local disk", path, bare(err))
	}
	return nil, errors.Join(err, lock.Close())
}

// unusable explains why a directory cannot be used, and what to do.
func unusable(path string, err error) error {
	advice := "make it writable by this user"
	switch {
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		advice = "free up disk space"
	case errors.Is(err, fs.ErrPermission):
		advice += fmt.Sprintf(" (id %d)", os.Geteuid()) // in a container, it is not the operator's
	}
	return fmt.Errorf("data directory %s cannot be used: %w; %s, or set node/data_dir to another directory", path, bare(err), advice)
}

// bare returns the operating system's error without the operation and the path.
func bare(err error) error {
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err
	}
	return err
}

// CheckSyncs refuses a directory on a file system that cannot sync directories. Empty names are ignored.
func CheckSyncs(dirs ...string) error {
	for _, dir := range dirs {
		if dir != "" && !durablefs.CanSync(dir) {
			return fmt.Errorf("the file system of %s cannot sync directories, so a power cut could lose acknowledged records; use a local disk, or accept that with node/allow_unsynced: true", dir)
		}
	}
	return nil
}

// IgnoresCase reports whether names that differ only in case are the same file here, as they are by
// default on macOS.
func (d *Dir) IgnoresCase() bool {
	lower, lowerErr := os.Stat(filepath.Join(d.Path, lockFile))
	upper, upperErr := os.Stat(filepath.Join(d.Path, strings.ToUpper(lockFile)))
	return lowerErr == nil && upperErr == nil && os.SameFile(lower, upper)
}

// Close releases the lock, if there is one.
func (d *Dir) Close() error {
	if d.lock == nil {
		return nil
	}
	return d.lock.Close()
}

// kafkaMetadataLog is a directory that every node of Apache Kafka has.
const kafkaMetadataLog = "__cluster_metadata-0"

// belongs compares the recorded owner with id. The error is fs.ErrNotExist if there is none.
func (d *Dir) belongs(id Identity) error {
	file := filepath.Join(d.Path, metaFile)
	found, err := readProperties(file)
	if err != nil {
		return fmt.Errorf("read %s: %w", file, err)
	}
	if version, err := strconv.Atoi(found["version"]); err == nil && version > metaVersion {
		return &wal.VersionError{File: file, Version: version, Newest: metaVersion}
	}
	if isKafkas(d.Path) {
		return fmt.Errorf("data directory %s belongs to Apache Kafka, whose metadata cannot be read: start with an empty directory, and copy the topics with quorate mirror create", d.Path)
	}
	for _, p := range []struct{ key, owner, want, setting, fix string }{
		{"cluster.id", "cluster", id.ClusterID, "cluster/id", "restore the previous value, or set node/data_dir to another directory"},
		{"node.id", "node", strconv.Itoa(int(id.NodeID)), "node/id", "restore the previous value, or give this node a data directory of its own"},
		{backendKey, "backend", id.Backend, "consensus/backend", "restore the previous value, or set node/data_dir to another directory"},
	} {
		if found[p.key] != p.want {
			return fmt.Errorf("data directory %s belongs to %s %q according to %s, but %s is %q: %s", d.Path, p.owner, found[p.key], metaFile, p.setting, p.want, p.fix)
		}
	}
	if own := found[incarnationKey]; id.Incarnation != "" && own != id.Incarnation {
		return fmt.Errorf("data directory %s belongs to incarnation %q of the cluster, but consensus/incarnation is %q: if the node took part in the latest recovery or restore, correct consensus/incarnation; otherwise remove that setting, and the node says how to return", d.Path, own, id.Incarnation)
	}
	return nil
}

// whole refuses a directory that has partitions but lacks the metadata log that describes them.
// A broker that starts with an empty log would consider every partition deleted, and remove it.
func (d *Dir) whole() error {
	if err := cmp.Or(d.checkRecovered(), d.checkRestored()); err != nil {
		return err
	}
	// An observer, and one that is being promoted, gets the metadata from the cluster.
	if r, err := ReplicaOf(d.Path, d.id); err == nil && (r.Observes() || r.State == ReplicaAdded || d.id.MayRejoin && r.needsLog()) {
		return nil
	}
	g, err := GenerationsOf(d.Path)
	if err != nil {
		return err
	}
	g.Current.Backend = cmp.Or(g.Current.Backend, d.id.Backend)
	if kept, err := hasLog(LogDirOf(d.Path, g.Current)); kept {
		return nil
	} else if err != nil {
		return unusable(d.Path, err)
	}
	entries, err := os.ReadDir(d.Path)
	if err != nil {
		return unusable(d.Path, err)
	}
	at := slices.IndexFunc(entries, d.isPartition)
	if at < 0 {
		return nil
	}
	return fmt.Errorf("data directory %s has partitions but no metadata log in consensus/%s, without which %s and any others would be lost: put the log back, run quorate consensus snapshot restore as in %s, or give up its records by moving the data directory aside",
		d.Path, logName(g.Current), entries[at].Name(), humanize.LostBackendPage)
}

// partitionName matches the names of partitions' directories.
var partitionName = regexp.MustCompile(`.-(0|[1-9][0-9]*)$`)

// isPartition reports whether an entry may be one of the node's partitions. A directory that the
// node's user may not read is not.
func (d *Dir) isPartition(e fs.DirEntry) bool {
	if !partitionName.MatchString(e.Name()) {
		return false
	}
	_, ok, err := log.ReadTopicID(filepath.Join(d.Path, e.Name()))
	return ok || err != nil && e.IsDir() && !errors.Is(err, fs.ErrPermission)
}

// hasLog reports whether a backend's directory holds more than a fresh volume does.
func hasLog(dir string) (bool, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return !isOfFileSystem(e.Name()) && !strings.Contains(e.Name(), logPositionFile)
	}), err
}

// begin records the owner of a directory that has none yet.
func (d *Dir) begin() error {
	if err := d.whole(); err != nil {
		return err
	}
	return d.recordOwner()
}

// recordOwner writes the directory's owner to meta.properties, and keeps its replica.
func (d *Dir) recordOwner() error {
	r, err := ReplicaOf(d.Path, d.id)
	if err != nil {
		return fmt.Errorf("record the data directory's owner: %w", err)
	}
	return d.resetMeta(d.id, r)
}

// resetMeta records that the directory's only log is generation 0 of id's backend.
func (d *Dir) resetMeta(id Identity, r Replica) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	// No later switch would remove a retired log that is no longer recorded, so the operator has to learn of it.
	if old, err := GenerationsOf(d.Path); err == nil && old.retired != "" {
		if _, err := moveAside(logPath(d.Path, old.retired+retiredSuffix)); err != nil {
			return unusable(d.Path, err)
		}
	}
	return d.writeMeta(id, r, firstGeneration(id.Backend))
}

// updateMeta records the owner and the replica, and keeps the generations.
func (d *Dir) updateMeta(id Identity, r Replica) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	g, err := GenerationsOf(d.Path)
	if err != nil {
		return err
	}
	if g.Current.Backend == "" {
		g = firstGeneration(id.Backend)
	}
	return d.writeMeta(id, r, g)
}

func (d *Dir) writeMeta(id Identity, r Replica, g Generations) error {
	logs, err := g.properties()
	if err != nil {
		return fmt.Errorf("record the data directory's owner: %w", err)
	}
	version := metaVersion
	if g.plain() {
		version = plainMetaVersion
	}
	content := fmt.Sprintf("# Whose data this is. Changing it does not change the data.\nversion=%d\ncluster.id=%s\nnode.id=%d\n%s", version, id.ClusterID, id.NodeID, logs)
	own, err := IncarnationOf(d.Path, "")
	if err != nil {
		return fmt.Errorf("record the data directory's owner: %w", err)
	}
	if incarnation := cmp.Or(id.Incarnation, own); incarnation != "" {
		content += incarnationKey + "=" + incarnation + "\n"
	}
	content += r.properties()
	path := filepath.Join(d.Path, metaFile)
	if now, err := os.ReadFile(path); err == nil && string(now) == content {
		return nil // skip the write, so that an unchanged node can start on a full disk
	}
	if err := durablefs.WriteFile(path, []byte(content)); err != nil {
		return unusable(d.Path, err)
	}
	return nil
}

func readProperties(path string) (map[string]string, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	out := map[string]string{}
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		line := strings.TrimSpace(lines.Text())
		if line == "" || line[0] == '#' {
			continue
		}
		key, value, _ := strings.Cut(line, "=")
		out[strings.TrimSpace(key)] = strings.TrimSpace(value)
	}
	return out, lines.Err()
}
