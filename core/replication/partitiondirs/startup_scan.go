package partitiondirs

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/wal"
)

// startupScan compares the data directory with the first image. A start calls newStartupScan, deleteRecorded and
// replayTargets, opens the commit log, and then calls closeCatchments and setRestAside.
type startupScan struct {
	*partitionDirs
	img      *metadata.Image
	assigned map[PartitionID]Assignment
	own      HighWatermarks // the replicas of the last run, with their high watermarks

	present      map[PartitionID]bool // assigned, and in its directory
	unassigned   []listed             // own, but not assigned
	dispositions []disposition        // for each of unassigned
	conflicting  []listed             // not own, under a name that a partition needs
	foreign      []listed             // neither own nor in the way, and not known to be the operator's copies
	catchments   []string             // entries for the commit log's records of missing partitions
}

// newStartupScan changes nothing. own holds the replicas of the last run, and doubts reports whether a leader may lack the records of one.
func newStartupScan(dirs *partitionDirs, img *metadata.Image, assigned map[PartitionID]Assignment, own HighWatermarks, doubts func(PartitionID) bool) (*startupScan, error) {
	s := &startupScan{partitionDirs: dirs, img: img, assigned: assigned, own: own, present: map[PartitionID]bool{}}
	entries, err := listPartitions(dirs.fs, dirs.dataDir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if err := s.classify(e); err != nil {
			return nil, err
		}
	}
	replicas := make([]unassignedReplica, len(s.unassigned))
	for i, e := range s.unassigned {
		replicas[i] = unassignedReplica{e.key(), dirs.moveEpochs.since(e.key()), func() int32 { return s.lastEpoch(e) }, doubts(e.key().id())}
	}
	s.dispositions = dispositionsOf(img, dirs.self, replicas)
	return s, nil
}

func (s *startupScan) classify(e listed) error {
	var wanted PartitionID // the partition that needs this name
	if t, ok := s.img.Topic(e.topic); ok {
		wanted = PartitionID{t.ID, e.partition}
	}
	_, needed := s.assigned[wanted]
	_, own := s.own[e.key()]
	switch {
	case e.aside:
	case needed && (e.id == wanted.TopicID || log.IsSymlink(e.dir)):
		s.present[wanted] = true
	case log.IsSymlink(e.dir):
	case own && e.err == nil:
		s.unassigned = append(s.unassigned, e)
	case needed && (e.err == nil || errors.Is(e.err, syscall.ENOTDIR) || s.replaceable(wanted, e.err)):
		s.conflicting = append(s.conflicting, e) // perhaps the partition itself, with a damaged topic id
	case needed:
		return fmt.Errorf("read topic id of %s: %w", e.dir, e.err)
	default:
		s.log.Info("ignoring a directory that is not a partition of this broker", "directory", e.dir)
		if t, known := s.img.TopicByID(e.id); e.err == nil && (known && t.Name == e.topic || !known && !s.img.TopicDeleted(e.id)) {
			s.foreign = append(s.foreign, e)
		}
	}
	return nil
}

// replaceable reports whether a replica whose topic id cannot be read may start empty: others have its records, and
// the controller will not elect it before it has them too.
func (s *startupScan) replaceable(key PartitionID, err error) bool {
	p := s.assigned[key].Partition
	damaged := errors.Is(err, disk.ErrDamaged) || disk.IsUnreadable(err)
	return damaged && len(p.Replicas)-len(p.Adding) > 1
}

// lastEpoch implements unassignedReplica.lastEpoch. If unsure, it returns the first epoch, which keeps the log.
func (s *startupScan) lastEpoch(e listed) int32 {
	extent, err := log.ReadExtent(s.fs, e.dir)
	switch {
	case err != nil:
		return 0
	case !extent.Clean: // the commit log may have more
		return max(extent.LastEpoch, 0)
	case extent.Start == extent.End:
		return -1
	}
	return extent.LastEpoch
}

// deleteRecorded marks the partitions for removal that were deleted or moved away while the broker was down.
func (s *startupScan) deleteRecorded() error {
	for i, e := range s.unassigned {
		if s.dispositions[i].keeps() {
			continue
		}
		s.log.Info("removing a partition that was deleted or moved away", "topic", e.topic, "partition", e.partition, "topic_id", e.id)
		if err := s.fs.Rename(e.dir, log.GoneName(e.dir)); err != nil {
			return fmt.Errorf("remove stray partition: %w", err)
		}
	}
	return nil
}

// replayTargets returns where the commit log is to write each partition's records. It drops those of all others.
func (s *startupScan) replayTargets() (map[wal.Owner]string, error) {
	dirs := make(map[wal.Owner]string, len(s.assigned))
	kept := slices.Clone(s.foreign)
	for i, e := range s.unassigned {
		if s.dispositions[i].keeps() {
			kept = append(kept, e)
		}
	}
	for _, e := range kept {
		// A log that was closed needs nothing, and damage in one that is out of use must not stop the node.
		if extent, err := log.ReadExtent(s.fs, e.dir); err == nil && !extent.Clean {
			dirs[wal.Owner{TopicID: e.id, Partition: e.partition}] = e.dir
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(s.assigned), PartitionID.compare) {
		name, err := s.replayTarget(Key{s.assigned[id].Topic, id.Partition, id.TopicID})
		if err != nil {
			return nil, err
		}
		if name != "" {
			dirs[wal.Owner{TopicID: id.TopicID, Partition: id.Partition}] = filepath.Join(s.dataDir, name)
		}
	}
	return dirs, nil
}

// replayTarget returns the name of the directory for an assigned partition's records, or "".
func (s *startupScan) replayTarget(key Key) (string, error) {
	if s.present[key.id()] {
		return key.origin().String(), nil
	}
	_, own := s.own[key]
	if _, parked := s.parked[key.origin()]; !own || parked || slices.Contains(s.assigned[key.id()].Partition.Adding, s.self) {
		return "", nil
	}
	name, err := s.aside.OpenCatchment(key.origin(), "the commit log held these records, and the partition's directory was missing")
	if err == nil {
		s.catchments = append(s.catchments, name)
	}
	return name, err
}

func (s *startupScan) closeCatchments() (err error) {
	for _, name := range s.catchments {
		err = errors.Join(err, s.aside.CloseCatchment(name))
	}
	return err
}

// setRestAside deals with the directories that are neither assigned nor deleted. It leaves those that the broker may
// not have created where they are, unless they are in the way.
func (s *startupScan) setRestAside() error {
	var errs []error
	for i, e := range s.unassigned {
		if s.dispositions[i].keeps() {
			errs = append(errs, s.keep(e.key(), s.own[e.key()], s.dispositions[i]))
		}
	}
	for _, e := range s.conflicting {
		errs = append(errs, s.displace(e))
	}
	for _, e := range s.foreign {
		s.aside.Include(filepath.Base(e.dir))
	}
	maps.DeleteFunc(s.moveEpochs.epochs, func(key Key, _ int64) bool { return !s.present[key.id()] })
	return errors.Join(errs...)
}

// displace sets a conflicting entry aside. If the broker had the partition that needs the name, that replica has
// lost its records.
func (s *startupScan) displace(e listed) error {
	t, _ := s.img.Topic(e.topic)
	wanted := Key{e.topic, e.partition, t.ID}
	if _, had := s.own[wanted]; had || e.err != nil && !errors.Is(e.err, syscall.ENOTDIR) {
		if err := s.risks.Raise(wanted.id(), election.Truncated); err != nil {
			return err
		}
	}
	return s.aside.Vacate(filepath.Base(e.dir))
}
