package partitiondirs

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

// lossCheck compares the disk at startup with what the last run left there, and with what the cluster remembers.
type lossCheck struct {
	risks    *LossRisks
	log      *slog.Logger
	assigned map[PartitionID]Assignment
	last     diskState
	names    []string // of the data directory, sorted, before any log was created
}

// beginCheck records the risks that arise before the logs are opened, because opening creates those that are missing.
func (r *LossRisks) beginCheck(img *metadata.Image, assigned map[PartitionID]Assignment, log *slog.Logger) (*lossCheck, error) {
	c := &lossCheck{risks: r, log: log, assigned: assigned}
	if err := c.read(); err != nil {
		return nil, err
	}
	self, ok := img.Broker(r.cfg.BrokerID)
	if !ok {
		self = &metadata.Broker{}
	}
	// A node gets a higher replica id when its metadata log turns out to be missing, damaged or outdated.
	rolledBack := c.last.epoch < self.DiskEpoch || c.last.epoch > 0 && c.last.replica < self.Replica
	if rolledBack && len(assigned) > 0 {
		log.Warn("the data directory is empty or an older copy; its replicas must catch up before they lead",
			"data_dir", r.cfg.DataDir, "stamp", c.last.epoch, "expected_stamp", self.DiskEpoch)
	}
	for key, was := range c.last.logs {
		r.NoteDispute(key, was.disputed)
	}
	for key, a := range assigned {
		r.note(key, c.riskOf(key, a))
		if rolledBack {
			r.note(key, election.RolledBack)
		}
	}
	r.saving.Lock()
	r.header = diskState{epoch: max(c.last.epoch, self.DiskEpoch), replica: self.Replica}
	r.saving.Unlock()
	r.loaded.Store(true)
	return c, r.Save()
}

func (c *lossCheck) read() (err error) {
	fsys, dir := c.risks.cfg.FS, c.risks.cfg.DataDir
	if err := fsys.MkdirAll(dir); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	if c.names, err = fsys.ReadDir(dir); err != nil {
		return fmt.Errorf("list data directory: %w", err)
	}
	slices.Sort(c.names)
	path := filepath.Join(dir, stateFile)
	content, err := disk.ReadFile(fsys, path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		c.last, err = decodeDiskState(content)
	} else if !disk.IsUnreadable(err) {
		return fmt.Errorf("read %s: %w", path, err)
	}
	if err != nil {
		c.log.Warn("file is damaged; treating the data directory as an older copy", "file", path, "error", err)
	}
	return nil
}

func (c *lossCheck) riskOf(key PartitionID, a Assignment) election.LossRisk {
	was, missing := c.last.logs[key], c.missing(a.Topic, key.Partition)
	switch {
	case missing && was.end > 0:
		return max(was.risk, election.Truncated)
	case c.last.stopped:
		return was.risk
	case missing, c.mayLackCommitLog(), a.SyncsLazily: // a missing one may be new
		return max(was.risk, election.Unsynced)
	}
	return max(was.risk, election.Crashed)
}

// mayLackCommitLog reports whether the broker would start although its commit log is damaged or gone.
func (c *lossCheck) mayLackCommitLog() bool {
	cfg := c.risks.cfg.Commit
	return cfg.UnsafeTruncate || c.lacks(filepath.Base(cfg.ReferenceFile()))
}

func (c *lossCheck) missing(topic string, partition int32) bool {
	return c.lacks(fmt.Sprintf("%s-%d", topic, partition))
}

func (c *lossCheck) lacks(name string) bool {
	_, found := slices.BinarySearch(c.names, name)
	return !found
}

// checkEnds records the logs that end earlier than they did. It must precede the next checkpoint, which would
// lower their high watermarks.
func (c *lossCheck) checkEnds(opened []OpenLog, marks HighWatermarks) error {
	for key := range c.last.logs {
		if _, ok := c.assigned[key]; !ok { // the startup scan has dealt with it
			c.risks.NoteDispute(key, false)
		}
	}
	lost := false
	for _, l := range opened {
		id := l.id()
		had := max(c.last.logs[id].end, marks[l.Key])
		if l.Log.End() >= had {
			continue
		}
		// A crash may take the tail of such a log from every replica, so it does not disqualify this one.
		unsynced := c.assigned[id].Partition.OnLoglet() || c.risks.Of(id) == election.Unsynced
		if unsynced && !c.last.stopped && !c.missing(l.Topic, l.Partition) {
			continue
		}
		c.log.Warn("replica has lost records; it must catch up before it leads",
			"topic", l.Topic, "partition", l.Partition, "end", l.Log.End(), "previous_end", had)
		c.risks.note(id, election.Truncated)
		lost = true
	}
	if !lost {
		return nil
	}
	return c.risks.Save()
}
