package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
)

// inspection compares the disk at startup with what the last run left there, and with what the cluster remembers.
type inspection struct {
	doubts *doubts
	last   diskState
	names  []string // of the data directory, sorted, before any log was created
}

// inspect records the doubts that arise before the logs are opened, because opening creates those that are missing.
func (d *doubts) inspect(img *metadata.Image, assigned map[partitionKey]assignment, log *slog.Logger) (*inspection, error) {
	in := &inspection{doubts: d}
	if err := in.read(log); err != nil {
		return nil, err
	}
	self, ok := img.Broker(d.cfg.BrokerID)
	if !ok {
		self = &metadata.Broker{}
	}
	// A node gets a higher replica id when its metadata log turns out to be missing, damaged or outdated.
	rolledBack := in.last.stamp < self.Stamp || in.last.stamp > 0 && in.last.replica < self.Replica
	if rolledBack && len(assigned) > 0 {
		log.Warn("the data directory is empty or an older copy; its replicas must catch up before they lead",
			"data_dir", d.cfg.DataDir, "stamp", in.last.stamp, "expected_stamp", self.Stamp)
	}
	for key, was := range in.last.logs {
		d.noteDispute(key, was.disputed)
	}
	for key, a := range assigned {
		d.note(key, in.doubtOf(key, a))
		if rolledBack {
			d.note(key, election.RolledBack)
		}
	}
	d.saving.Lock()
	d.header = diskState{stamp: max(in.last.stamp, self.Stamp), replica: self.Replica}
	d.saving.Unlock()
	d.stored.Store(img.FeatureLevel >= metadata.DiskSafetyLevel)
	return in, d.save()
}

func (in *inspection) read(log *slog.Logger) (err error) {
	fsys, dir := in.doubts.cfg.fs(), in.doubts.cfg.DataDir
	if err := fsys.MkdirAll(dir); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	if in.names, err = fsys.ReadDir(dir); err != nil {
		return fmt.Errorf("list data directory: %w", err)
	}
	slices.Sort(in.names)
	path := filepath.Join(dir, stateFile)
	content, err := disk.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		in.last, err = decodeDiskState(content)
	} else if !disk.IsUnreadable(err) {
		return fmt.Errorf("read %s: %w", path, err)
	}
	if err != nil {
		log.Warn("file is damaged; treating the data directory as an older copy", "file", path, "error", err)
	}
	return nil
}

func (in *inspection) doubtOf(key partitionKey, a assignment) election.Doubt {
	was, missing := in.last.logs[key], in.missing(a.topic.Name, key.partition)
	switch {
	case missing && was.end > 0:
		return max(was.doubt, election.Truncated)
	case in.last.stopped:
		return was.doubt
	case missing, in.mayLackCommitLog(), leadershipOf(in.doubts.cfg.BrokerID, a).syncsLazily(): // a missing one may be new
		return max(was.doubt, election.Unsynced)
	}
	return max(was.doubt, election.Crashed)
}

// mayLackCommitLog reports whether the broker would start although its commit log is damaged or gone.
func (in *inspection) mayLackCommitLog() bool {
	cfg := in.doubts.cfg.commit()
	return cfg.UnsafeTruncate || in.lacks(filepath.Base(cfg.ReferenceFile()))
}

func (in *inspection) missing(topic string, partition int32) bool {
	return in.lacks(fmt.Sprintf("%s-%d", topic, partition))
}

func (in *inspection) lacks(name string) bool {
	_, found := slices.BinarySearch(in.names, name)
	return !found
}

// checkEnds records the logs that end earlier than they did. It must precede the next checkpoint, which would
// lower their high watermarks.
func (in *inspection) checkEnds(parts []*Partition, assigned map[partitionKey]assignment, marks map[checkpointKey]int64) error {
	for key := range in.last.logs {
		if _, ok := assigned[key]; !ok { // the census has decided its fate
			in.doubts.noteDispute(key, false)
		}
	}
	lost := false
	for _, p := range parts {
		had := max(in.last.logs[p.key].end, highWatermarkOf(marks, p))
		if p.log.End() >= had {
			continue
		}
		// A crash may take the tail of such a log from every replica, so it does not disqualify this one.
		unsynced := assigned[p.key].part.OnLoglet() || in.doubts.of(p.key) == election.Unsynced
		if unsynced && !in.last.stopped && !in.missing(p.topic, p.key.partition) {
			continue
		}
		p.logger.Warn("replica has lost records; it must catch up before it leads", "end", p.log.End(), "previous_end", had)
		in.doubts.note(p.key, election.Truncated)
		lost = true
	}
	if !lost {
		return nil
	}
	return in.doubts.save()
}
