package replica

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/storage/log"
)

// OnImage reconciles the partitions with a published image. Call it for every image, in order. It
// visits only the topics that have changed since the last image.
func (m *Manager) OnImage(_, img *metadata.Image) {
	m.housekeeper.ConfigureCleaner(m.cfg.cleanerSettings(img))
	m.take()
	defer m.give()
	m.reconcile(img)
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
	m.quotas.set(m.cfg.brokerConfig(img))
	r := m.assignments.advance(img)
	removed, slots := m.remove(r.removed) // before opening: a recreated topic has the same directory
	if err := m.open(img, r.changed); err != nil {
		m.fail(err)
		return
	}
	now := time.Now()
	var changed []*Partition
	for key, a := range r.changed {
		p, _ := m.partitions.Load().Get(key)
		if p.applied.part == a.part && *p.applied.settings == *a.settings {
			continue
		}
		p.applied, changed = applied{a.part, a.settings}, append(changed, p)
		slots = p.apply(leadershipOf(m.cfg.BrokerID, a), now, slots)
	}
	touched := slices.Concat(removed, changed)
	m.doubts.update(img, touched)
	m.leaderless.add(changed)
	m.following.update(touched)
	if m.loglets != nil {
		m.loglets.Update(img, slots)
	}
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

// remove deletes the partitions that are no longer assigned, or sets them aside if no decision to delete them is recorded.
func (m *Manager) remove(keys []partitionKey) (removed []*Partition, slots []loglet.Change) {
	if len(keys) == 0 {
		return nil, nil
	}
	parts := *m.partitions.Load()
	var leaving []departure
	for _, key := range keys {
		p, _ := parts.Get(key)
		parts, removed = parts.Without(key), append(removed, p)
		slots = p.leave(slots)
		if l := p.leadership.Load(); l != nil && l.mine {
			m.tell(p.topic, key.partition, false, l.epoch)
		}
		p.retire()
		leaving = append(leaving, p.departure())
	}
	var gone []string
	for i, reason := range reasonsToKeep(m.assignments.img, m.cfg.BrokerID, leaving) {
		dirs, err := m.tenancy.evict(removed[i], reason)
		if gone = append(gone, dirs...); err != nil {
			removed[i].fail(fmt.Errorf("remove %s: %w", removed[i], err))
		}
	}
	m.partitions.Store(&parts)
	if err := m.cfg.fs().SyncDir(m.cfg.DataDir); err != nil {
		m.fail(fmt.Errorf("delete partitions: %w", err))
		return removed, slots
	}
	for _, dir := range gone {
		m.housekeeper.Remove(dir)
	}
	return removed, slots
}

// open opens the logs of the partitions that are new here, a few at a time, and publishes them.
// For the first image, assigned holds every replica.
func (m *Manager) open(img *metadata.Image, assigned map[partitionKey]assignment) (err error) {
	var startup *inspection
	if !m.opened.Load() {
		if startup, err = m.doubts.inspect(img, assigned, m.log); err != nil {
			return err
		}
	}
	if err := m.prepareDirectory(assigned); err != nil {
		return err
	}
	parts := *m.partitions.Load()
	var fresh []*Partition
	for key, a := range assigned {
		if _, ok := parts.Get(key); !ok {
			fresh = append(fresh, m.newPartition(key, a))
		}
	}
	if err := m.openLogs(fresh, assigned); err != nil {
		return errors.Join(err, closeAll(fresh))
	}
	if startup != nil {
		if err := startup.checkEnds(fresh, assigned, m.marks); err != nil {
			return errors.Join(err, closeAll(fresh))
		}
	}
	// Saving writes the points of all logs, and an empty log recovers as fast without one.
	if slices.ContainsFunc(fresh, func(p *Partition) bool { return p.log.End() > 0 }) {
		if err := m.committer.Load().SavePoints(); err != nil {
			return errors.Join(err, closeAll(fresh))
		}
	}
	added := make(map[partitionKey]*Partition, len(fresh))
	for _, p := range fresh {
		p.restore(highWatermarkOf(m.marks, p))
		added[p.key] = p
	}
	m.partitions.Store(new(parts.WithAll(maps.All(added))))
	m.opened.Store(true)
	err = m.newcomers.add(fresh, m.marks)
	m.marks = map[checkpointKey]int64{} // partitions assigned later have no checkpoint from the last run
	return err
}

// openLogs opens the logs on a few workers. A goroutine for each log would have to grow a new stack.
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
	opts := []log.Option{
		log.WithTopicID(p.key.topic), log.WithFS(m.cfg.fs()), log.WithFiles(m.files), log.WithPageCache(m.pages),
		log.WithCommitter(m.committer.Load(), p.key.partition), log.WithOnDurable(p.committed),
	}
	l, err := p.recoverLog(a, opts)
	if err != nil {
		return fmt.Errorf("open %s: %w", p, err)
	}
	p.log, p.chores = l, m.housekeeper.Chores(l, logOwner{p}, p.logger)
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

// tell calls the callbacks of OnLeadership.
func (m *Manager) tell(topic string, partition int32, leader bool, epoch int32) {
	for _, f := range m.listeners[topic] {
		f(partition, leader, epoch)
	}
}
