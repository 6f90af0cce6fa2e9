package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/replication/replica/tiering"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/objectstore"
)

// UseTiering lets partitions keep records in a store, which may be nil. Call it before the first image.
func (m *Manager) UseTiering(store objectstore.Store, cluster tiering.Cluster) {
	var directory tiering.Directory
	if store != nil && m.cfg.FS == nil {
		var err error
		if directory, err = tiering.InspectDirectory(m.cfg.DataDir); err != nil {
			m.log.Warn("only its addresses will tell this node from a copy", "error", err)
		}
	}
	m.tiers = tiering.New(m.cfg.Tiering, tiering.Broker{
		ID: m.cfg.BrokerID, Directory: directory, Images: m.images, Cluster: cluster, Store: store, RetentionInterval: m.cfg.RetentionInterval,
		Clock: m.cfg.Clock, Log: m.log,
	})
}

// Tiering returns the service that UseTiering has set up.
func (m *Manager) Tiering() *tiering.Service { return m.tiers }

func (m *Manager) runTiering(ctx context.Context) error {
	if m.tiers == nil {
		return nil
	}
	select {
	case <-m.Ready():
		m.tiers.Run(ctx)
	case <-ctx.Done():
	}
	return nil
}

// tierState links a replica to the object store. The holder of reconciler.turn writes it.
type tierState struct {
	task    atomic.Pointer[tiering.Task]  // nil unless the partition is tiered or has been; set before pointer
	pointer atomic.Pointer[metadata.Tier] // nil unless it is tiered
}

func (s *tierState) changed() {
	if t := s.task.Load(); t != nil {
		t.Changed()
	}
}

// updateTiers passes an image's pointers to the partitions. It precedes their new leaderships, so that a leader knows
// all that its predecessors have uploaded and deleted.
func (rc *reconciler) updateTiers(old, img *metadata.Image, changed map[partitionKey]assignment, removed []*Partition) {
	if rc.host.tiers == nil {
		return
	}
	for _, p := range removed {
		if t := p.tier.task.Load(); t != nil {
			rc.host.tiers.Remove(t)
		}
	}
	for key, a := range changed {
		p, _ := trie.Get(rc.partitions.current(), key)
		p.updateTier(img, a.settings.tiering.Enabled)
	}
	for key := range img.ChangedTiers(old) {
		if p, ok := trie.Get(rc.partitions.current(), partitionKey{key.Topic, key.Partition}); ok {
			p.updateTier(img, false)
		}
	}
}

func (p *Partition) updateTier(img *metadata.Image, enabled bool) {
	next := img.Tier(p.key.topic, p.key.partition)
	if p.tier.task.Load() == nil && (next != nil || enabled) {
		p.tier.task.Store(p.host.tiers.Add(metadata.TierKey{Topic: p.key.topic, Partition: p.key.partition}, tierOwner{p}, p.logger))
	}
	if next != nil && next.Off {
		next = nil
	}
	start := p.start()
	if p.tier.pointer.Swap(next) != next {
		p.tier.changed()
	}
	if p.start() != start {
		p.subscribers.notifyAll()
	}
}

// tierPolicyOf returns a topic's settings for tiering.
func tierPolicyOf(t metadata.TopicConfig) tiering.Policy {
	policy := tiering.Policy{TieringConfig: t.Tiering(), RetentionMillis: -1, RetentionBytes: -1}
	if t.Deletes() {
		policy.RetentionMillis, policy.RetentionBytes = t.RetentionMillis(), t.RetentionBytes()
	}
	return policy
}

// localRetention is the retention policy of a tiered partition's log. It reaches only the records before the log
// start. Trim extends it to those that have just been found in the store.
func (r *localReplica) localRetention(l *leadership) (log.RetentionPolicy, bool) {
	p, s := r.tier.pointer.Load(), l.settings.tiering
	if p == nil || r.awaitsTier() {
		return log.RetentionPolicy{}, false
	}
	return log.RetentionPolicy{MaxAge: millis(s.LocalRetentionMillis), MaxBytes: s.LocalRetentionBytes, UpTo: min(r.highWatermark.Load(), p.Start)}, true
}

// awaitsTier reports whether the log is not known to continue the tiered records.
func (r *localReplica) awaitsTier() bool {
	p := r.tier.pointer.Load()
	return p != nil && (p.Era != r.host.images.Current().TierEra() || !tiering.Continues(r.log, p))
}

// commitTiered raises a new leader's high watermark, which may be stale, over the tiered records. The caller holds mu.
func (r *localReplica) commitTiered() {
	if p := r.tier.pointer.Load(); p != nil {
		r.raiseHighWatermark(min(p.End, r.log.Safe()))
	}
}

// deleteTiered raises the log start in the pointer, if the partition is tiered.
func (r *localReplica) deleteTiered(ctx context.Context, offset int64) error {
	if t := r.tier.task.Load(); t != nil {
		return t.RaiseStart(ctx, offset)
	}
	return nil
}

// tierOwner makes a Partition a tiering.Owner.
type tierOwner struct{ *Partition }

func (o tierOwner) Replica() (tiering.Replica, bool) {
	l := logOwner(o).inUse()
	if l == nil {
		return tiering.Replica{}, false
	}
	return tiering.Replica{
		Topic: o.topic, Log: o.log, Pointer: o.tier.pointer.Load(), Policy: l.settings.tiering,
		Leader: l.leader, LeaderEpoch: l.epoch, Leads: l.mine, Withheld: l.withheld,
		Committed: o.highWatermark.Load(), Settled: l.via.Compactable(),
	}, true
}

func (o tierOwner) Trim(ctx context.Context, stored int64) {
	if err := o.hideDeleted(); err != nil {
		logOwner(o).Failed("delete records of", err)
		return
	}
	policy, ok := logOwner(o).RetentionPolicy()
	if !ok {
		return
	}
	policy.UpTo = min(o.highWatermark.Load(), stored)
	policy.Uploaded = o.tier.pointer.Load() != nil
	deleted, err := o.log.Retain(ctx, policy)
	if err != nil && ctx.Err() == nil {
		logOwner(o).Failed("delete old segments of", err)
	} else if deleted > 0 {
		logOwner(o).Expired()
	}
}

func (o tierOwner) Prepend(ctx context.Context, p log.Prefix) error {
	defer o.via().Expired() // a follower reports its start
	err := o.log.Prepend(ctx, p)
	if errors.Is(err, log.ErrFailed) {
		logOwner(o).Failed("copy tiered records back to", err)
	}
	return err
}

// hideDeleted raises the local start to the log start.
func (p *Partition) hideDeleted() error {
	t := p.tier.pointer.Load()
	if t == nil || t.Start <= p.log.Start() || p.awaitsTier() {
		return nil
	}
	defer p.via().Expired()
	return p.discarder.deleteBefore(min(t.Start, p.highWatermark.Load()))
}

func (o tierOwner) Restart(epoch int32, p *metadata.Tier, producers []byte, keep bool) error {
	r := &o.inSync.follower
	defer r.positionChanged()
	defer r.wakeAll()
	err := r.discarder.withAside(func() error { return r.restartAt(epoch, p, producers, keep) }, r.reportMeanwhile)
	if errors.Is(err, log.ErrFailed) {
		r.fail(fmt.Errorf("start %s at the end of its tiered records: %w", r, err))
	}
	return err
}

// restartAt is like resetTo, for a log that lacks or contradicts tiered records. They were committed, so they prevail
// even over an elected leader.
func (r *followerRole) restartAt(epoch int32, p *metadata.Tier, producers []byte, keep bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.current()
	if l == nil || l.epoch != epoch {
		return nil
	}
	behind := !l.mine && r.log.End() < p.End
	if !l.withheld && !behind {
		return nil
	}
	x := discard{restart: &restart{at: p.End, producers: producers}, doubt: r.suspicion()}
	switch {
	case keep:
		x.doubt = cmp.Or(x.doubt, "this broker did not find these records in its object store")
	case l.mine || x.doubt != "":
		x.doubt = cmp.Or(x.doubt, "the object store has other records at these offsets")
		x.copiedBefore = tiering.Confirmed(r.log, p)
	default:
		x.copiedBefore = p.End // a follower without a suspicion has no committed record that its leader lacked
	}
	end := r.log.End()
	if err := r.discarder.remove(x); err != nil {
		return err
	}
	r.logger.Info("starting over at the end of the tiered records", "start", p.End, "end", end)
	return nil
}

func (o tierOwner) Release(epoch int32) {
	now := time.Now()
	if err := o.inSync.release(epoch, now); err != nil {
		o.fail(err)
	}
	o.inSync.leader.reviewISR(now)
	o.wakeAll()
}

// release begins the epoch of a withheld leader.
func (r *inSyncReplicas) release(epoch int32, now time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.current()
	if l == nil || l.epoch != epoch || !l.withheld || r.awaitsTier() {
		return nil
	}
	next := *l
	if err := r.enterEpoch(l, &next, true); err != nil {
		return err
	}
	r.leader.track(nil, &next, now)
	r.setLeadership(&next)
	return nil
}

// tieredPieces returns the store as a source for repairs, or nil. The other replicas may have deleted their copies.
func (r *localReplica) tieredPieces() log.Source {
	p := r.tier.pointer.Load()
	if p == nil {
		return nil
	}
	return func(ctx context.Context, from, to int64) (log.Piece, error) {
		piece, err := r.tier.task.Load().Piece(ctx, p, from, to)
		if err != nil || piece.Missing {
			return piece, err
		}
		piece.Epoch = r.log.EpochAt(piece.Next - 1) // CheckPiece also compares that of each batch
		return piece, r.log.CheckPiece(from, piece)
	}
}
