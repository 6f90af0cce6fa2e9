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
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/protocol/adminrpc/backups"
)

// Topic describes the restore of one topic.
type Topic struct {
	backups.Topic
	From    string `json:"from"` // its name in the backup
	Offsets int64  `json:"offsets"`
	Bytes   int64  `json:"bytes"` // at most, for one replica
	// Finished is set if an earlier run has restored the topic completely.
	Finished bool `json:"already_restored"`
	// Changes lists how the topic differs from the original.
	Changes []string `json:"changes"`
	// Undo is the command that gives the topic the original's values again, where its own settings differ.
	Undo string `json:"undo,omitempty"`

	saved    *repository.Topic
	defaults map[string]string // the original cluster's
	parts    []*partition
	created  *metadata.Topic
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
func (o Options) topicsOf(p *repository.Point) (all []*Topic) {
	for _, saved := range p.Topics {
		if o.wants(saved.Name) {
			named := backups.Topic{Name: cmp.Or(o.As, saved.Name), Origin: o.origin(p.ID, saved), Partitions: int32(len(saved.Partitions))}
			all = append(all, &Topic{Topic: named, From: saved.Name, saved: saved})
		}
	}
	return all
}

// planTopics lists the topics to restore, and checks their names.
func (r *run) planTopics(ctx context.Context) error {
	var taken []error
	topics := r.opts.topicsOf(r.point)
	resuming := slices.ContainsFunc(topics, func(t *Topic) bool { return t.isInProgress(r.state.Image) })
	for _, t := range topics {
		t.defaults = r.originalDefaults(t.saved.Replicas)
		for n, p := range t.saved.Partitions {
			t.parts = append(t.parts, &partition{topic: t, number: int32(n), saved: p, end: p.End})
		}
		if err := r.checkName(ctx, t, resuming); err != nil {
			taken = append(taken, err)
		}
		r.Topics = append(r.Topics, t)
	}
	return errors.Join(taken...)
}

// measure checks that all chunks exist, and finds the ends and sizes of the partitions.
func (r *run) measure(ctx context.Context) error {
	var partitions []*partition
	for _, t := range r.Topics {
		partitions = append(partitions, t.parts...)
	}
	err := repository.Each(ctx, partitions, func(ctx context.Context, p *partition) error {
		config := r.state.Config(p.topic.Name).With(p.topic.Settings)
		return r.cluster.Retry(ctx, func(func()) error { return p.measure(ctx, r.at, r.opts.Until, config) })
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
				return clusterclient.Final(taken)
			}
		}
		return cmp.Or(err, source.AnyError(starts))
	})
}

// checkBrokers fails if too few brokers are alive to acknowledge the records of a new topic.
func (r *run) checkBrokers() error {
	live, _ := takingReplicas(r.state.Image)
	for _, t := range r.unfinished() {
		needed := min(int(t.Replicas), r.state.Config(t.Name).With(t.Settings).MinISR().For(int(t.Replicas)))
		if len(live) < needed && !t.isInProgress(r.state.Image) {
			return fmt.Errorf("topic %s needs %d in-sync replicas, but only %s alive; start the others, or pass -c %s=%d",
				t.Name, needed, humanize.Plural(len(live), "broker")+" "+humanize.IsOrAre(len(live)), settings.MinISR, max(1, len(live)))
		}
	}
	return nil
}

// checkExpiry fails if retention would delete restored records as soon as their topic is writable.
func (r *run) checkExpiry() error {
	var all []error
	now := max(time.Now().UnixMilli(), r.state.Time.UnixMilli()) //nolint:forbidigo // this machine's clock may be behind the cluster's
	for _, t := range r.unfinished() {
		config := r.state.Config(t.Name).With(t.Settings)
		if r.opts.AcceptExpiry || !config.Deletes() {
			continue
		}
		var age, size int64
		for _, p := range t.parts {
			age, size = max(age, now-p.oldest), max(size, p.size)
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
