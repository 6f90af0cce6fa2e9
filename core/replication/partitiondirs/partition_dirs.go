package partitiondirs

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// partitionDirs gives partitions their directories and takes them back.
type partitionDirs struct {
	fs         disk.FS
	dataDir    string
	self       int32
	log        *slog.Logger
	aside      *quarantine.Store
	risks      *LossRisks
	moveEpochs *moveEpochs
	parked     map[quarantine.Origin]quarantine.Parked
}

func openPartitionDirs(cfg *Config, store *quarantine.Store, risks *LossRisks, logger *slog.Logger) (pd *partitionDirs, err error) {
	pd = &partitionDirs{fs: cfg.FS, dataDir: cfg.DataDir, self: cfg.BrokerID, log: logger, aside: store, risks: risks}
	if err := store.Sweep(); err != nil {
		return nil, fmt.Errorf("remove unfinished copies: %w", err)
	}
	if pd.moveEpochs, err = readMoveEpochs(pd.fs, pd.dataDir); err != nil {
		return nil, err
	}
	pd.parked, err = store.Parked()
	return pd, errors.Join(err, store.LoadSpares())
}

// admit prepares the directories of the assigned partitions that are not open, and adds the high watermarks of those that
// it brings back to marks. While the broker is running, it has not created whatever has a new partition's name.
func (pd *partitionDirs) admit(assigned map[PartitionID]Assignment, running bool, marks HighWatermarks) error {
	parked := len(pd.parked)
	for _, id := range slices.SortedFunc(maps.Keys(assigned), PartitionID.compare) {
		a := assigned[id]
		key := Key{a.Topic, id.Partition, id.TopicID}
		pd.moveEpochs.observe(key, pd.self, a)
		if a.Open {
			continue
		}
		if key.Topic != filepath.Base(key.Topic) || strings.Trim(key.Topic, ".") == "" {
			return fmt.Errorf("open %s: the topic name is not a valid directory name", key.origin())
		}
		if running {
			if err := pd.vacate(key.origin().String()); err != nil {
				return err
			}
		}
		if err := pd.unpark(key, a, marks); err != nil {
			return err
		}
	}
	if len(pd.parked) < parked {
		if err := pd.risks.Save(); err != nil {
			return err
		}
		return pd.moveEpochs.save()
	}
	return pd.moveEpochs.save()
}

// vacate sets aside whatever has a name, unless it is an empty directory or a link to one.
func (pd *partitionDirs) vacate(name string) error {
	pd.aside.Exclude(name)
	dir := filepath.Join(pd.dataDir, name)
	names, err := pd.fs.ReadDir(dir)
	switch {
	case err == nil && len(names) == 0, errors.Is(err, fs.ErrNotExist) && !log.IsSymlink(dir):
		return nil
	case err == nil, errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR):
		return pd.aside.Vacate(name)
	}
	return fmt.Errorf("look for an earlier %s: %w", dir, err)
}

// unpark uses a parked replica again, as if the broker had been down meanwhile. A replica that a move adds starts empty
// instead: compaction has not waited for the old one before removing transaction markers.
func (pd *partitionDirs) unpark(key Key, a Assignment, marks HighWatermarks) error {
	p, ok := pd.parked[key.origin()]
	if !ok {
		return nil
	}
	delete(pd.parked, key.origin())
	dir := filepath.Join(pd.dataDir, key.origin().String())
	names, err := pd.fs.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("look for an earlier %s: %w", dir, err)
	}
	if len(names) > 0 || log.IsSymlink(dir) || slices.Contains(a.Partition.Adding, pd.self) {
		return pd.aside.Supersede(p)
	}
	pd.risks.note(key.id(), election.Unsynced) // the state in which it was parked is not known
	if err = disk.RemoveIfThere(pd.fs, dir); err == nil {
		err = pd.aside.BringBack(key.origin(), p)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the operator has removed it
	}
	marks[key] = max(marks[key], p.HighWatermark)
	pd.moveEpochs.set(key, a.Partition.PartitionEpoch)
	return err
}

// keep sets aside the directory of a closed log.
func (pd *partitionDirs) keep(key Key, highWatermark int64, d disposition) error {
	if d.spare {
		return pd.aside.KeepSpare(key.origin(), highWatermark, d.epoch)
	}
	name, err := pd.aside.Park(key.origin(), highWatermark, d.reason)
	if err == nil {
		pd.parked[key.origin()] = quarantine.Parked{Name: name, HighWatermark: highWatermark}
	}
	return err
}

// evict closes a retired partition's log. If its disposition keeps it, it is set aside. Otherwise evict returns the
// directory to remove once the data directory has been synced.
func (pd *partitionDirs) evict(r Retired, d disposition) (gone []string, err error) {
	delete(pd.moveEpochs.epochs, r.Key)
	if !d.keeps() || d.spare && r.Log.Start() == r.Log.End() {
		pd.log.Info("deleting replica", "topic", r.Topic, "partition", r.Partition, "end", r.Log.End())
		dir := log.GoneName(filepath.Join(pd.dataDir, r.origin().String()))
		return []string{dir}, r.Log.DiscardAs(dir)
	}
	if err := r.Log.Close(); err != nil && (!d.spare || !disk.IsFull(err)) { // a move is the cure for a full disk
		return nil, err
	}
	if err := pd.keep(r.Key, r.HighWatermark(), d); err != nil || !d.spare {
		return nil, err
	}
	return nil, r.Log.Discard() // the directory has left, so this only makes the commit log forget it
}
