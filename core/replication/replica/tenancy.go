package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/aside"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
)

// tenancy gives partitions their directories and takes them back. reconciler.turn guards it.
type tenancy struct {
	fs       disk.FS
	dataDir  string
	self     int32
	aside    *aside.Store
	doubts   doubter
	arrivals *arrivals
	parked   map[aside.Origin]aside.Parked
}

// doubter records that replicas may have lost records; see doubts.
type doubter interface {
	note(partitionKey, election.Doubt)
	raise(partitionKey, election.Doubt) error
	disputes(partitionKey) bool
	save() error
}

func openTenancy(cfg *Config, store *aside.Store, doubts doubter) (t *tenancy, err error) {
	t = &tenancy{fs: cfg.fs(), dataDir: cfg.DataDir, self: cfg.BrokerID, aside: store, doubts: doubts}
	if err := store.Sweep(); err != nil {
		return nil, fmt.Errorf("remove unfinished copies: %w", err)
	}
	if t.arrivals, err = readArrivals(t.fs, t.dataDir); err != nil {
		return nil, err
	}
	t.parked, err = store.Parked()
	return t, errors.Join(err, store.LoadSpares())
}

func (k checkpointKey) origin() aside.Origin {
	return aside.Origin{Topic: k.topic, TopicID: k.id, Partition: k.partition}
}

func (r *localReplica) checkpointKey() checkpointKey {
	return checkpointKey{r.topic, r.key.partition, r.key.topic}
}

// admit prepares the directories of the assigned partitions that are not open, and adds the high watermarks of those that
// it brings back to marks. While the broker is running, it has not created whatever has a new partition's name.
func (t *tenancy) admit(assigned map[partitionKey]assignment, open partitionMap, running bool, marks map[checkpointKey]int64) error {
	parked := len(t.parked)
	for _, id := range slices.SortedFunc(maps.Keys(assigned), partitionKey.compare) {
		a := assigned[id]
		key := checkpointKey{a.topic.Name, id.partition, id.topic}
		t.arrivals.observe(key, t.self, a)
		if _, ok := open.Get(id); ok {
			continue
		}
		if key.topic != filepath.Base(key.topic) || strings.Trim(key.topic, ".") == "" {
			return fmt.Errorf("open %s: the topic name is not a valid directory name", key.origin())
		}
		if running {
			if err := t.vacate(key.origin().String()); err != nil {
				return err
			}
		}
		if err := t.unpark(key, a, marks); err != nil {
			return err
		}
	}
	if len(t.parked) < parked {
		return errors.Join(t.doubts.save(), t.arrivals.save())
	}
	return t.arrivals.save()
}

// vacate sets aside whatever has a name, unless it is an empty directory or a link to one.
func (t *tenancy) vacate(name string) error {
	t.aside.Exclude(name)
	dir := filepath.Join(t.dataDir, name)
	names, err := t.fs.ReadDir(dir)
	switch {
	case err == nil && len(names) == 0, errors.Is(err, fs.ErrNotExist) && !log.IsSymlink(dir):
		return nil
	case err == nil, errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.ENOTDIR):
		return t.aside.Vacate(name)
	}
	return fmt.Errorf("look for an earlier %s: %w", dir, err)
}

// unpark uses a parked replica again, as if the broker had been down meanwhile. A replica that a move adds starts empty
// instead: compaction has not waited for the old one before removing transaction markers.
func (t *tenancy) unpark(key checkpointKey, a assignment, marks map[checkpointKey]int64) error {
	p, ok := t.parked[key.origin()]
	if !ok {
		return nil
	}
	delete(t.parked, key.origin())
	dir := filepath.Join(t.dataDir, key.origin().String())
	names, err := t.fs.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("look for an earlier %s: %w", dir, err)
	}
	if len(names) > 0 || log.IsSymlink(dir) || slices.Contains(a.part.Adding, t.self) {
		return t.aside.Supersede(p)
	}
	t.doubts.note(key.partitionKey(), election.Unsynced) // the state in which it was parked is not known
	if err = disk.RemoveIfThere(t.fs, dir); err == nil {
		err = t.aside.BringBack(key.origin(), p)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the operator has removed it
	}
	marks[key] = max(marks[key], p.HighWatermark)
	t.arrivals.set(key, a.part.PartitionEpoch)
	return err
}

// keep sets aside the directory of a closed log.
func (t *tenancy) keep(key checkpointKey, highWatermark int64, f fate) error {
	if f.spare {
		return t.aside.KeepSpare(key.origin(), highWatermark, f.epoch)
	}
	name, err := t.aside.Park(key.origin(), highWatermark, f.reason)
	if err == nil {
		t.parked[key.origin()] = aside.Parked{Name: name, HighWatermark: highWatermark}
	}
	return err
}

// evict closes a retired partition's log. If its fate keeps it, it is set aside. Otherwise evict returns the
// directory to remove once the data directory has been synced.
func (t *tenancy) evict(p *Partition, f fate) (gone []string, err error) {
	delete(t.arrivals.epochs, p.checkpointKey())
	if !f.keeps() || f.spare && p.log.Start() == p.log.End() {
		p.logger.Info("deleting replica", "end", p.log.End())
		dir := log.GoneName(p.dir)
		return []string{dir}, p.log.DiscardAs(dir)
	}
	if err := p.log.Close(); err != nil && (!f.spare || !disk.IsFull(err)) { // a move is the cure for a full disk
		return nil, err
	}
	if err := t.keep(p.checkpointKey(), p.highWatermark.Load(), f); err != nil || !f.spare {
		return nil, err
	}
	return nil, p.log.Discard() // the directory has left, so this only makes the commit log forget it
}

// departure describes an open replica that has lost its assignment in img.
func (p *Partition) departure(img *metadata.Image) departure {
	was, self := p.applied.part, p.host.cfg.BrokerID
	return departure{p.checkpointKey(), was.PartitionEpoch, func() int32 {
		now := img.Partition(p.key.topic, p.key.partition)
		if now.UncleanEpoch == was.UncleanEpoch && (slices.Contains(was.ISR, self) || slices.Contains(was.Adding, self)) {
			return -1
		}
		return p.lastEpoch()
	}, p.host.doubts.disputes(p.key)}
}
