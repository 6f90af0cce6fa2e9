package replica

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/replication/partitiondirs"
)

// adoptInterval is how often Run checks for this broker's registration. The image that contains it
// arrives before the broker learns its epoch.
const adoptInterval = 20 * time.Millisecond

// OnImage reconciles the partitions with a published image. Call it for every image, in order. It
// visits only the topics that have changed since the last image.
func (m *Manager) OnImage(_, img *metadata.Image) { m.reconciler.onImage(img) }

// reconciler owns the partitions' life cycle: it follows the images, and decides when a partition is opened, changes its
// role, and is retired.
type reconciler struct {
	*localBroker
	host       *host
	partitions *partitionTable
	logs       *partitionLogs
	following  *following
	leaderless *leaderless
	ready      chan struct{} // closed once adopted and open

	// turn is held while the partitions are reconciled with an image, and guards the fields below. It is a channel
	// rather than a mutex because logs are opened under it.
	turn        chan struct{}
	adopted     bool // an image has contained this broker's registration
	closed      bool
	assignments assignments
}

func newReconciler(h *host, logs *partitionLogs, fs *following, adopted bool) *reconciler {
	return &reconciler{
		localBroker: h.localBroker, host: h, partitions: logs.partitions, logs: logs, following: fs, leaderless: newLeaderless(h.localBroker),
		ready: make(chan struct{}), turn: make(chan struct{}, 1), adopted: adopted, assignments: newAssignments(&h.cfg),
	}
}

// take acquires turn. The caller releases it with give.
func (rc *reconciler) take() { rc.turn <- struct{}{} }

func (rc *reconciler) give() { <-rc.turn }

func (rc *reconciler) onImage(img *metadata.Image) {
	rc.logs.housekeeper.ConfigureCleaner(rc.cfg.cleanerSettings(img))
	rc.take()
	defer rc.give()
	rc.reconcile(img)
	if committer := rc.logs.dir.Committer(); committer != nil { // the first reconciliation opens it
		broker := rc.cfg.brokerConfig(img)
		committer.SetSyncLimits(millis(broker.Int64("wal.sync.interval.ms")), broker.Int64("wal.sync.interval.bytes"))
		committer.SyncTails(img.FeatureLevel < metadata.LatestFeatureLevel)
	}
}

// applied is what a partition has last taken from an image.
type applied struct {
	part     *metadata.Partition
	settings *settings
}

// reconcile applies an image. The caller holds turn.
func (rc *reconciler) reconcile(img *metadata.Image) {
	if rc.closed || rc.disk.failed() || !rc.current(img) {
		return
	}
	rc.host.quotas.set(rc.cfg.brokerConfig(img))
	old := rc.assignments.img
	r := rc.assignments.advance(img)
	if rc.host.loglets != nil {
		rc.host.loglets.Prepare(img) // before any partition leaves its loglet
	}
	removed, slots := rc.remove(r.removed) // before opening: a recreated topic has the same directory
	if err := rc.logs.open(rc.host, img, r.changed); err != nil {
		rc.disk.fail(err)
		return
	}
	rc.space.own.Configure(rc.cfg.spacePolicy(img)) // once the logs' sizes are known, and before any of them takes records
	rc.updateTiers(old, img, r.changed, removed)
	now := time.Now()
	var changed []*Partition
	for key, a := range r.changed {
		p, _ := trie.Get(rc.partitions.current(), key)
		if p.applied.part == a.part && *p.applied.settings == *a.settings {
			continue
		}
		p.applied, changed = applied{a.part, a.settings}, append(changed, p)
		slots = p.apply(leadershipOf(rc.cfg.BrokerID, a), now, slots)
	}
	touched := slices.Concat(removed, changed)
	rc.host.risks.Update(img, dirStatuses(rc.cfg.BrokerID, touched))
	rc.leaderless.add(changed)
	rc.following.update(touched)
	if rc.host.loglets != nil {
		rc.host.loglets.Update(img, slots)
	}
}

// current reports whether the images have reached this process's registration. Earlier images
// are replayed history, with outdated leaders and without newer topics.
func (rc *reconciler) current(img *metadata.Image) bool {
	if rc.adopted {
		return true
	}
	epoch := rc.brokerEpoch()
	b, ok := img.Broker(rc.cfg.BrokerID)
	rc.adopted = ok && epoch >= 0 && b.Epoch == epoch
	return rc.adopted
}

// remove deletes the partitions that are no longer assigned, or sets them aside if no decision to delete them is recorded.
func (rc *reconciler) remove(keys []partitionKey) (removed []*Partition, slots []loglet.Change) {
	if len(keys) == 0 {
		return nil, nil
	}
	parts := rc.partitions.current()
	var retired []partitiondirs.Retired
	for _, key := range keys {
		p, _ := trie.Get(parts, key)
		parts, removed = trie.Without(parts, key), append(removed, p)
		slots = p.leave(slots)
		if l := p.leadership.Load(); l != nil && l.mine {
			rc.host.listeners.tell(p.topic, key.partition, false, l.epoch)
		}
		p.retire()
		retired = append(retired, dirRetired(p))
	}
	rc.logs.evict(rc.assignments.img, retired, parts)
	return removed, slots
}

// runAdoption applies the current image once it is known to contain this broker's registration. From then
// on it reports the replicas that have no leader.
func (rc *reconciler) runAdoption(ctx context.Context) error {
	tick := time.NewTicker(adoptInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if rc.adopt() {
			tick.Stop()
			rc.leaderless.report(ctx) // first, so that the round that unfences this broker can also elect it
			close(rc.ready)
			rc.leaderless.run(ctx)
			return nil
		}
	}
}

func (rc *reconciler) adopt() (done bool) {
	rc.take()
	defer rc.give()
	if !rc.adopted {
		rc.reconcile(rc.images.Current())
	}
	return rc.adopted
}

// close writes the last checkpoint and closes every log. Images that come later
// are ignored.
func (rc *reconciler) close() error {
	rc.take()
	defer rc.give()
	rc.closed = true
	err := rc.host.checkpoints.write()
	var g errgroup.Group
	g.SetLimit(rc.cfg.SyncParallel)
	for p := range trie.Values(rc.partitions.current()) {
		p.leave(nil)
		p.retire()
		g.Go(func() error {
			if err := p.log.Close(); err != nil && p.failure.Load() == nil {
				return fmt.Errorf("close %s: %w", p, err)
			}
			return nil
		})
	}
	return rc.logs.close(errors.Join(err, g.Wait()))
}
