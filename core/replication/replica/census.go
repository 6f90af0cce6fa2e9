package replica

import (
	"errors"
	"fmt"
	"log/slog"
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

// census compares the data directory with the first image. A start calls takeCensus, deleteRecorded and replayTargets,
// opens the commit log, and then calls closeCatchments and setRestAside.
type census struct {
	*tenancy
	log      *slog.Logger
	img      *metadata.Image
	assigned map[partitionKey]assignment
	own      map[checkpointKey]int64 // the replicas of the last run, with their high watermarks

	present    map[partitionKey]bool // assigned, and in its directory
	leaving    []listed              // own, but not assigned
	fates      []fate                // for each of leaving
	squatters  []listed              // not own, under a name that a partition needs
	bystanders []listed              // neither own nor in the way, and not known to be the operator's copies
	catchments []string              // entries for the commit log's records of missing partitions
}

// takeCensus changes nothing. own holds the replicas of the last run.
func takeCensus(t *tenancy, img *metadata.Image, assigned map[partitionKey]assignment, own map[checkpointKey]int64, logger *slog.Logger) (*census, error) {
	c := &census{tenancy: t, log: logger, img: img, assigned: assigned, own: own, present: map[partitionKey]bool{}}
	entries, err := listPartitions(t.fs, t.dataDir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if err := c.classify(e); err != nil {
			return nil, err
		}
	}
	departures := make([]departure, len(c.leaving))
	for i, e := range c.leaving {
		departures[i] = departure{e.key(), t.arrivals.since(e.key()), func() int32 { return c.lastEpoch(e) }, t.doubts.disputes(e.key().partitionKey())}
	}
	c.fates = fatesOf(img, t.self, departures)
	return c, nil
}

func (c *census) classify(e listed) error {
	var tenant partitionKey // the partition that needs this name
	if t, ok := c.img.Topic(e.topic); ok {
		tenant = partitionKey{t.ID, e.partition}
	}
	_, needed := c.assigned[tenant]
	_, own := c.own[e.key()]
	switch {
	case e.aside:
	case needed && (e.id == tenant.topic || log.IsSymlink(e.dir)):
		c.present[tenant] = true
	case log.IsSymlink(e.dir):
	case own && e.err == nil:
		c.leaving = append(c.leaving, e)
	case needed && (e.err == nil || errors.Is(e.err, syscall.ENOTDIR) || c.replaceable(tenant, e.err)):
		c.squatters = append(c.squatters, e) // perhaps the partition itself, with a damaged topic id
	case needed:
		return fmt.Errorf("read topic id of %s: %w", e.dir, e.err)
	default:
		c.log.Info("ignoring a directory that is not a partition of this broker", "directory", e.dir)
		if t, known := c.img.TopicByID(e.id); e.err == nil && (known && t.Name == e.topic || !known && !c.img.TopicDeleted(e.id)) {
			c.bystanders = append(c.bystanders, e)
		}
	}
	return nil
}

// replaceable reports whether a replica whose topic id cannot be read may start empty: others have its records, and
// the controller will not elect it before it has them too.
func (c *census) replaceable(key partitionKey, err error) bool {
	p := c.assigned[key].part
	damaged := errors.Is(err, disk.ErrDamaged) || disk.IsUnreadable(err)
	return damaged && len(p.Replicas)-len(p.Adding) > 1 && c.img.FeatureLevel >= metadata.DiskSafetyLevel
}

// lastEpoch implements departure.lastEpoch. In doubt it returns the first epoch, which keeps the log.
func (c *census) lastEpoch(e listed) int32 {
	extent, err := log.ReadExtent(c.fs, e.dir)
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
func (c *census) deleteRecorded() error {
	for i, e := range c.leaving {
		if c.fates[i].keeps() {
			continue
		}
		c.log.Info("removing a partition that was deleted or moved away", "topic", e.topic, "partition", e.partition, "topic_id", e.id)
		if err := c.fs.Rename(e.dir, log.GoneName(e.dir)); err != nil {
			return fmt.Errorf("remove stray partition: %w", err)
		}
	}
	return nil
}

// replayTargets returns where the commit log is to write each partition's records. It drops those of all others.
func (c *census) replayTargets() (map[wal.Owner]string, error) {
	dirs := make(map[wal.Owner]string, len(c.assigned))
	kept := slices.Clone(c.bystanders)
	for i, e := range c.leaving {
		if c.fates[i].keeps() {
			kept = append(kept, e)
		}
	}
	for _, e := range kept {
		// A log that was closed needs nothing, and damage in one that is out of use must not stop the node.
		if extent, err := log.ReadExtent(c.fs, e.dir); err == nil && !extent.Clean {
			dirs[wal.Owner{TopicID: e.id, Partition: e.partition}] = e.dir
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(c.assigned), partitionKey.compare) {
		name, err := c.replayTarget(checkpointKey{c.assigned[id].topic.Name, id.partition, id.topic})
		if err != nil {
			return nil, err
		}
		if name != "" {
			dirs[wal.Owner{TopicID: id.topic, Partition: id.partition}] = filepath.Join(c.dataDir, name)
		}
	}
	return dirs, nil
}

// replayTarget returns the name of the directory for an assigned partition's records, or "".
func (c *census) replayTarget(key checkpointKey) (string, error) {
	if c.present[key.partitionKey()] {
		return key.origin().String(), nil
	}
	_, own := c.own[key]
	if _, parked := c.parked[key.origin()]; !own || parked || slices.Contains(c.assigned[key.partitionKey()].part.Adding, c.self) {
		return "", nil
	}
	name, err := c.aside.OpenCatchment(key.origin(), "the commit log held these records, and the partition's directory was missing")
	if err == nil {
		c.catchments = append(c.catchments, name)
	}
	return name, err
}

func (c *census) closeCatchments() (err error) {
	for _, name := range c.catchments {
		err = errors.Join(err, c.aside.CloseCatchment(name))
	}
	return err
}

// setRestAside deals with the directories that are neither assigned nor deleted. It leaves those that the broker may
// not have created where they are, unless they are in the way.
func (c *census) setRestAside() error {
	var errs []error
	for i, e := range c.leaving {
		if c.fates[i].keeps() {
			errs = append(errs, c.keep(e.key(), c.own[e.key()], c.fates[i]))
		}
	}
	for _, e := range c.squatters {
		errs = append(errs, c.displace(e))
	}
	for _, e := range c.bystanders {
		c.aside.Include(filepath.Base(e.dir))
	}
	maps.DeleteFunc(c.arrivals.epochs, func(key checkpointKey, _ int64) bool { return !c.present[key.partitionKey()] })
	return errors.Join(errs...)
}

// displace sets a squatter aside. If the broker had the partition that needs the name, that replica has lost its records.
func (c *census) displace(e listed) error {
	t, _ := c.img.Topic(e.topic)
	tenant := checkpointKey{e.topic, e.partition, t.ID}
	if _, had := c.own[tenant]; had || e.err != nil && !errors.Is(e.err, syscall.ENOTDIR) {
		if err := c.doubts.raise(tenant.partitionKey(), election.Truncated); err != nil {
			return err
		}
	}
	return c.aside.Vacate(filepath.Base(e.dir))
}
