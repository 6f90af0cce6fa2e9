package replica

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/log"
	"github.com/quorate/quorate/core/metadata"
)

// OnImage reconciles the partitions with a published image. Call it for every image, in order. It
// compares states and does not rely on deltas.
func (m *Manager) OnImage(_, img *metadata.Image) {
	m.cleaner.configure(m.cleanerSettings(img))
	m.take()
	defer m.give()
	m.reconcile(img)
}

// assignment is a replica that an image assigns to this broker.
type assignment struct {
	topic    *metadata.Topic
	part     *metadata.Partition
	settings *settings
}

// applied is what a partition has last taken from an image.
type applied struct {
	part     *metadata.Partition
	settings *settings
}

// reconcile implements OnImage. The caller holds turn.
func (m *Manager) reconcile(img *metadata.Image) {
	if m.closed || m.storage.Load() || !m.current(img) {
		return
	}
	m.quotas.set(img.BrokerConfig(m.cfg.BrokerID, m.cfg.Static))
	assigned := m.assigned(img)
	next := maps.Clone(*m.partitions.Load())
	events := m.remove(next, assigned) // before opening: a recreated topic has the same directory
	if err := m.open(next, assigned); err != nil {
		m.fail(err)
		return
	}
	m.partitions.Store(&next)
	now := time.Now()
	by := map[int32]map[*followerRole]int32{}
	for key, p := range next {
		a := assigned[key]
		if p.applied.part != a.part || *p.applied.settings != *a.settings {
			p.applied = applied{a.part, a.settings}
			if p.apply(leadershipOf(m.cfg.BrokerID, a.part, a.settings), now) {
				events = append(events, leadershipEvent{a.topic.Name, key.partition, a.part.Leader == m.cfg.BrokerID, a.part.LeaderEpoch})
			}
		}
		if leader := a.part.Leader; leader != metadata.NoLeader && leader != m.cfg.BrokerID {
			if by[leader] == nil {
				by[leader] = map[*followerRole]int32{}
			}
			by[leader][&p.follower] = a.part.LeaderEpoch
		}
	}
	m.following.set(by)
	m.tell(events)
}

// current reports whether the images have reached this process's registration. Earlier images
// are replayed history, with outdated leaders and without newer topics.
func (m *Manager) current(img *metadata.Image) bool {
	if m.adopted {
		return true
	}
	epoch := m.brokerEpoch()
	b, ok := img.Broker(m.cfg.BrokerID)
	m.adopted = ok && epoch >= 0 && b.Epoch == epoch
	return m.adopted
}

// assigned returns every replica that img assigns to this broker.
func (m *Manager) assigned(img *metadata.Image) map[partitionKey]assignment {
	m.throttled.next()
	assigned := map[partitionKey]assignment{}
	inherited := m.settingsOf(img, "") // most topics have no overrides
	for t := range img.Topics() {
		s := inherited
		if len(img.Config(metadata.ConfigResource{Type: metadata.TopicResource, Name: t.Name})) > 0 {
			s = m.settingsOf(img, t.Name)
		}
		for i, part := range t.Partitions {
			if slices.Contains(part.Replicas, m.cfg.BrokerID) {
				assigned[partitionKey{t.ID, int32(i)}] = assignment{t, part, s}
			}
		}
	}
	return assigned
}

// remove deletes the partitions that are no longer assigned.
func (m *Manager) remove(parts map[partitionKey]*Partition, assigned map[partitionKey]assignment) (events []leadershipEvent) {
	before := len(parts)
	for key, p := range parts {
		if _, ok := assigned[key]; ok {
			continue
		}
		delete(parts, key)
		if l := p.leadership.Load(); l != nil && l.mine {
			events = append(events, leadershipEvent{p.topic, key.partition, false, l.epoch})
		}
		p.logger.Info("deleting replica", "end", p.log.End())
		p.retire()
		if err := p.log.Discard(); err != nil {
			p.fail(fmt.Errorf("delete %s: %w", p, err))
		}
	}
	if len(parts) == before {
		return nil
	}
	if err := m.cfg.fs().SyncDir(m.cfg.DataDir); err != nil {
		m.fail(fmt.Errorf("delete partitions: %w", err))
	}
	m.kickRemoval()
	return events
}

// open opens the logs of the partitions that are new here, a few at a time, and adds them to parts.
func (m *Manager) open(parts map[partitionKey]*Partition, assigned map[partitionKey]assignment) error {
	if err := m.prepareDirectory(assigned); err != nil {
		return err
	}
	var fresh []*Partition
	for key, a := range assigned {
		if parts[key] == nil {
			fresh = append(fresh, m.newPartition(key, a))
		}
	}
	if err := m.openLogs(fresh, assigned); err != nil {
		return errors.Join(err, closeAll(fresh))
	}
	if len(fresh) > 0 {
		if err := m.committer.Load().SavePoints(); err != nil {
			return errors.Join(err, closeAll(fresh))
		}
	}
	for _, p := range fresh {
		p.restoreMark(markOf(m.marks, p))
		parts[p.key] = p
	}
	m.marks = map[checkpointKey]int64{} // partitions assigned later have no checkpoint from the last run
	return nil
}

// openLogs uses a few long-lived workers, because each new goroutine would have to grow its stack.
func (m *Manager) openLogs(parts []*Partition, assigned map[partitionKey]assignment) error {
	queue := make(chan *Partition, len(parts))
	for _, p := range parts {
		queue <- p
	}
	close(queue)
	var g errgroup.Group
	for range min(len(parts), m.cfg.SyncParallel) {
		g.Go(func() error {
			for p := range queue {
				if err := m.openLog(p, assigned[p.key]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

func (m *Manager) openLog(p *Partition, a assignment) error {
	if p.topic != filepath.Base(p.topic) || strings.HasPrefix(p.topic, ".") && strings.Trim(p.topic, ".") == "" {
		return fmt.Errorf("open %s: the topic name is not a valid directory name", p)
	}
	opts := []log.Option{
		log.WithTopicID(p.key.topic), log.WithFS(m.cfg.fs()), log.WithFiles(m.files),
		log.WithCommitter(m.committer.Load(), p.key.partition), log.WithOnDurable(p.committed),
	}
	if m.cfg.Commit.UnsafeTruncate {
		opts = append(opts, log.WithUnsafeTruncate(a.part.LeaderEpoch))
	}
	l, err := log.Open(p.dir, a.settings.log, p.logger, opts...)
	if err != nil {
		return fmt.Errorf("open %s: %w", p, err)
	}
	p.log = l
	return nil
}

// closeAll closes the logs that could be opened.
func closeAll(parts []*Partition) error {
	var errs []error
	for _, p := range parts {
		if p.log != nil {
			errs = append(errs, p.log.Close())
		}
	}
	return errors.Join(errs...)
}

// leadershipEvent is a pending call to an OnLeadership callback.
type leadershipEvent struct {
	topic     string
	partition int32
	leader    bool
	epoch     int32
}

// tell calls the callbacks. A partition has one event at most, except that a topic that was
// recreated ends its old leadership first.
func (m *Manager) tell(events []leadershipEvent) {
	for _, e := range events {
		for _, f := range m.listeners[e.topic] {
			f(e.partition, e.leader, e.epoch)
		}
	}
}
