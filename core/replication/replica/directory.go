package replica

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	sdkdir "github.com/quorate/quorate/consensus/sdk/datadir"
	"github.com/quorate/quorate/core/storage/wal"
)

// prepareDirectory makes the data directory ready for the logs of the assigned partitions that are not open yet.
func (m *Manager) prepareDirectory(assigned map[partitionKey]assignment) error {
	if m.marks == nil {
		if err := m.recoverDirectory(assigned); err != nil {
			return err
		}
	}
	return m.tenancy.admit(assigned, *m.partitions.Load(), m.opened.Load(), m.marks)
}

// recoverDirectory reads what the last run has left, and compares it with the first image.
func (m *Manager) recoverDirectory(assigned map[partitionKey]assignment) error {
	if err := m.cfg.fs().MkdirAll(m.cfg.DataDir); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	marks, err := readCheckpoint(m.cfg.fs(), m.cfg.DataDir)
	if err != nil {
		return err
	}
	if err := m.disownStrays(assigned, marks); err != nil {
		return err
	}
	recent, err := m.newcomers.read()
	if err != nil {
		return err
	}
	own := maps.Clone(marks)
	for _, key := range recent {
		own[key] = marks[key]
	}
	if m.tenancy, err = openTenancy(&m.cfg, m.aside, m.doubts); err != nil {
		return err
	}
	c, err := takeCensus(m.tenancy, m.assignments.img, assigned, own, m.log)
	if err != nil {
		return err
	}
	if err := c.deleteRecorded(); err != nil {
		return err
	}
	m.housekeeper.RemoveLeftovers()
	if err := m.openCommitter(c); err != nil {
		return err
	}
	m.marks = marks
	return c.setRestAside()
}

// keepStraysFile is in the data directory from KeepStrays until the next start has acted on it.
const keepStraysFile = "keep-strays"

// KeepStrays is like [Disown] for a broker that does not have its image yet. It takes effect when the broker
// opens its partitions, in this run or a later one.
func KeepStrays(dataDir string) error {
	return sdkdir.WriteFile(filepath.Join(dataDir, keepStraysFile), nil)
}

// disownStrays carries out KeepStrays: it drops the partitions that are not assigned from marks.
func (m *Manager) disownStrays(assigned map[partitionKey]assignment, marks map[checkpointKey]int64) error {
	names, err := m.cfg.fs().ReadDir(m.cfg.DataDir)
	if err != nil {
		return fmt.Errorf("list data directory: %w", err)
	}
	if !slices.Contains(names, keepStraysFile) {
		return nil
	}
	had := len(marks)
	maps.DeleteFunc(marks, func(key checkpointKey, _ int64) bool {
		_, ok := assigned[partitionKey{topic: key.id, partition: key.partition}]
		return !ok
	})
	if len(marks) < had {
		m.log.Warn("keeping the directories of partitions that the metadata does not assign to this broker", "partitions", had-len(marks))
		if err := writeCheckpoint(m.cfg.fs(), m.cfg.DataDir, marks); err != nil {
			return err
		}
	}
	return m.cfg.fs().Remove(filepath.Join(m.cfg.DataDir, keepStraysFile))
}

// openCommitter opens the commit log, which brings the logs on disk up to date.
func (m *Manager) openCommitter(c *census) (err error) {
	defer func() { err = errors.Join(err, c.closeCatchments()) }()
	dirs, err := c.replayTargets()
	if err != nil {
		return err
	}
	committer, err := openCommitLog(m.cfg, dirs, m.log, wal.WithCommitMetrics(m.registerer))
	m.committer.Store(committer)
	return err
}

// partitionDir returns the directory of a replica's log.
func (m *Manager) partitionDir(topic string, partition int32) string {
	return filepath.Join(m.cfg.DataDir, fmt.Sprintf("%s-%d", topic, partition))
}
