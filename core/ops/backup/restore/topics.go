package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/backup/location"
	"github.com/quorate/quorate/core/ops/backup/remote"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/view/backups"
	"github.com/quorate/quorate/core/view/phrase"
)

// Topic describes the restore of one topic.
type Topic struct {
	backups.Topic
	From    string `json:"from"` // its name in the backup
	Offsets int64  `json:"offsets"`
	Bytes   int64  `json:"bytes"` // at most, for one replica
	// Finished is set if an earlier run has restored the topic completely.
	Finished bool `json:"already_restored"`
	// Changes lists how the topic was changed from the original to fit the cluster.
	Changes []string `json:"changes"`

	saved   *location.Topic
	parts   []*partition
	created *metadata.Topic
}

// isInProgress reports whether this restore has created the topic, and has not finished it yet.
func (t *Topic) isInProgress(img *metadata.Image) bool {
	ours, exists := img.Topic(t.Name)
	if !exists {
		return false
	}
	origin, _ := img.RestoreOrigin(ours.ID)
	return origin == t.Origin
}

// wasRestored reports whether this restore has finished the topic.
func (t *Topic) wasRestored(img *metadata.Image) bool {
	ours, exists := img.Topic(t.Name)
	return exists && img.HasMirrorMark(metadata.RestoredMark(ours.ID, t.Origin))
}

// topicsOf returns the topics to restore from a point.
func (o Options) topicsOf(p *location.Point) (all []*Topic) {
	for _, saved := range p.Topics {
		if o.wants(saved.Name) {
			named := backups.Topic{Name: cmp.Or(o.As, saved.Name), Origin: o.origin(p.ID, saved), Partitions: int32(len(saved.Partitions))}
			all = append(all, &Topic{Topic: named, From: saved.Name, saved: saved})
		}
	}
	return all
}

// planTopics lists the topics to restore, checks their names, and measures their partitions.
func (r *run) planTopics(ctx context.Context) error {
	var taken []error
	var partitions []*partition
	topics := r.opts.topicsOf(r.point)
	resuming := slices.ContainsFunc(topics, func(t *Topic) bool { return t.isInProgress(r.state.Image) })
	for _, t := range topics {
		saved := t.saved
		for n, p := range saved.Partitions {
			t.parts = append(t.parts, &partition{topic: t, number: int32(n), saved: p, end: p.End})
		}
		if _, compacted := saved.TombstoneLife(); compacted && !r.opts.Until.IsZero() {
			r.warn("topic %s is compacted, so a key that changed after --until may lack its earlier value; an earlier --point has no such holes", saved.Name)
		}
		if err := r.checkName(ctx, t, resuming); err != nil {
			taken = append(taken, err)
		}
		r.Topics = append(r.Topics, t)
		partitions = append(partitions, t.parts...)
	}
	if err := errors.Join(taken...); err != nil {
		return err
	}
	err := location.Each(ctx, partitions, func(ctx context.Context, p *partition) error {
		return r.cluster.Retry(ctx, func(func()) error { return p.measure(ctx, r.at, r.opts.Until) })
	})
	for _, p := range partitions {
		p.topic.Offsets += p.end - p.saved.Start
		p.topic.Bytes += p.size
	}
	return err
}

// checkName fails if the topic exists and this restore did not create it. If an earlier run has completed the topic,
// checkName marks it as finished. resuming is set if an earlier run has left any of the topics unfinished.
func (r *run) checkName(ctx context.Context, t *Topic, resuming bool) error {
	img := r.state.Image
	ours, exists := img.Topic(t.Name)
	if !exists || t.isInProgress(img) {
		return nil
	}
	if origin, restoring := img.RestoreOrigin(ours.ID); restoring {
		return fmt.Errorf("topic %s belongs to another restore that is not finished; repeat that one with %s, or delete the topic", t.Name, flagsOf(origin))
	}
	taken := fmt.Errorf("topic %s exists, and a restore overwrites nothing; restore it under another name with --as", t.Name)
	if r.opts.all() {
		taken = fmt.Errorf("topic %s exists, and a restore overwrites nothing; leave it out with --exclude, and restore it separately with --as", t.Name)
	}
	if !t.wasRestored(img) {
		return taken
	}
	t.Finished, t.Replicas = true, int16(len(ours.Partitions[0].Replicas))
	for _, name := range slices.Sorted(maps.Keys(r.opts.Settings)) {
		if has, _, _ := r.state.Config(t.Name).Value(name); has != r.opts.Settings[name] {
			r.warn("topic %s is already restored, and keeps %s=%s", t.Name, name, has)
		}
	}
	if resuming || r.opts.AcceptExpiry { // records that have expired here must not block the other topics
		return nil
	}
	return r.cluster.Retry(ctx, func(func()) error {
		led, err := r.cluster.LocateAll(ctx, source.AnyBroker, []*metadata.Topic{ours})
		starts := r.cluster.Reader().Offsets(ctx, led, source.Start)
		for _, p := range t.parts {
			if starts[p.key()].Offset > p.saved.Start { // it was restored, but has lost records again
				return remote.Final(taken)
			}
		}
		return cmp.Or(err, source.AnyError(starts))
	})
}

// fit chooses the topic's replication factor and settings for a cluster. The given settings override all others.
func (t *Topic) fit(state remote.State, given map[string]string) {
	t.Settings = map[string]string{}
	if ours, exists := state.Image.Topic(t.Name); exists {
		t.Replicas = int16(len(ours.Partitions[0].Replicas))
		maps.Copy(t.Settings, state.Image.Config(metadata.ResourceOf(metadata.TopicResource, t.Name)))
	} else {
		maps.Copy(t.Settings, t.saved.Settings)
		t.adapt(state)
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if was, _, known := state.Config(t.Name).With(t.Settings).Value(name); known && was != given[name] {
			t.Changes = append(t.Changes, fmt.Sprintf("%s is %s instead of %s", name, given[name], was))
		}
		t.Settings[name] = given[name]
	}
	t.Changes = slices.Compact(slices.Sorted(slices.Values(t.Changes)))
}

// adapt changes a new topic's replication factor and settings where this cluster differs from the original one.
func (t *Topic) adapt(state remote.State) {
	t.Changes = nil
	changed := func(format string, args ...any) { t.Changes = append(t.Changes, fmt.Sprintf(format, args...)) }
	config := state.Config(t.Name).With(t.Settings)
	for name, value := range t.saved.Inherited { // this cluster's default could delete records that the original kept
		if here, _, _ := config.Value(name); here != value {
			t.Settings[name] = value
		}
	}
	// These settings name brokers of the original cluster, for a reassignment there.
	delete(t.Settings, "leader.replication.throttled.replicas")
	delete(t.Settings, "follower.replication.throttled.replicas")

	brokers := 0
	for b := range state.Image.Brokers() {
		if !state.Image.BrokerConfig(b.ID, nil).Cordoned() {
			brokers++
		}
	}
	if t.Replicas = int16(min(int(t.saved.Replicas), max(brokers, 1))); t.Replicas < t.saved.Replicas {
		changed("%s instead of %d, for lack of brokers", phrase.Plural(t.Replicas, "replica"), t.saved.Replicas)
		if config.MinISR() > int(t.Replicas) {
			changed("min.insync.replicas is %d instead of %d", t.Replicas, config.MinISR())
			t.Settings["min.insync.replicas"] = fmt.Sprint(t.Replicas)
		}
	}
	if backend := config.Replication(); t.Settings[settings.Replication] != "" && backend != metadata.InSyncReplicas {
		if err := cmp.Or(checkBackend(state.Image, backend), metadata.CheckReplicas(int(t.Replicas), config.MinISR())); err != nil {
			changed("%s=%s is dropped: %v", settings.Replication, backend, err)
			delete(t.Settings, settings.Replication)
		}
	}
	if config.Tiered() && state.Static[settings.RemoteStorageSystem] != "true" {
		changed("it is not tiered, because the cluster has no object store, so all of it is on the brokers' disks")
		delete(t.Settings, settings.RemoteStorage)
	}
}

// checkBackend fails if a broker is known to be unable to replicate topics with a backend.
func checkBackend(img *metadata.Image, backend string) error {
	for b := range img.Brokers() {
		if offer, offered := img.Offer(b.ID, backend); len(b.Offers) > 0 && (!offered || offer.Unable != "") {
			return fmt.Errorf("broker %d cannot run that backend for topics", b.ID)
		}
	}
	return nil
}

// checkExpiry fails if retention would delete restored records as soon as their topic is writable.
func (r *run) checkExpiry() error {
	var all []error
	for _, t := range r.unfinished() {
		config := r.state.Config(t.Name).With(t.Settings)
		if r.opts.AcceptExpiry || !config.Deletes() {
			continue
		}
		var age, size int64
		for _, p := range t.parts {
			age, size = max(age, time.Now().UnixMilli()-p.oldest), max(size, p.size)
		}
		check := func(name string, limit, has int64) {
			if limit >= 0 && has > limit {
				all = append(all, fmt.Errorf("topic %s: %s=%d would delete restored records; keep them with -c %[2]s=-1, or pass --accept-expiry", t.Name, name, limit))
			}
		}
		check("retention.ms", config.RetentionMillis(), age)
		check("retention.bytes", config.RetentionBytes(), size)
	}
	return errors.Join(all...)
}
