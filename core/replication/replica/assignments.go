package replica

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// assignment is a replica that an image assigns to this broker.
type assignment struct {
	topic    *metadata.Topic
	part     *metadata.Partition
	settings *settings
	terms    int32 // those of the partition's loglet
	mirrored bool
}

// assignments compares each image with the previous one. reconciler.turn guards it.
type assignments struct {
	cfg        *Config
	img        *metadata.Image
	inherited  *settings                   // of the topics without overrides; nil before the first image
	overridden map[metadata.UUID]*settings // of the other topics that have had a replica here
}

func newAssignments(cfg *Config) assignments {
	return assignments{cfg: cfg, img: metadata.Empty(), overridden: map[metadata.UUID]*settings{}}
}

// reassignment is how the replicas of this broker differ between two images.
type reassignment struct {
	changed map[partitionKey]assignment // new replicas, and those whose partition or settings may have changed
	removed []partitionKey
}

// advance returns what img changes. For the first image, that is every replica.
func (as *assignments) advance(img *metadata.Image) reassignment {
	r := reassignment{changed: map[partitionKey]assignment{}}
	old, newDefaults := as.img, !as.sameDefaults(img)
	as.img = img
	if newDefaults {
		as.inherited = as.cfg.settingsOf(img, "")
		clear(as.overridden)
	}
	for before, after := range img.ChangedTopics(old) {
		reconfigured := before == nil || after == nil || !maps.Equal(overrides(old, before), overrides(img, after)) || old.IsMirrored(before.ID) != img.IsMirrored(after.ID)
		if before != nil && reconfigured {
			delete(as.overridden, before.ID)
		}
		as.compare(&r, before, after, reconfigured)
	}
	if newDefaults {
		for t := range img.Topics() {
			as.compare(&r, nil, t, true)
		}
	}
	return r
}

// sameDefaults reports whether the broker settings that settingsOf reads are the same in img.
func (as *assignments) sameDefaults(img *metadata.Image) bool {
	before, after := as.cfg.brokerConfig(as.img), as.cfg.brokerConfig(img)
	return as.inherited != nil &&
		metadata.SameTopicDefaults(before, after) && as.cfg.producerExpiry(after) == as.inherited.log.ProducerExpiry
}

// compare adds the changes of one topic to r. before or after is nil if the topic is new or deleted.
func (as *assignments) compare(r *reassignment, before, after *metadata.Topic, reconfigured bool) {
	var was, is []*metadata.Partition
	if before != nil {
		was = before.Partitions
	}
	if after != nil {
		is = after.Partitions
	}
	for i := range max(len(was), len(is)) {
		switch {
		case !reconfigured && i < min(len(was), len(is)) && was[i] == is[i]:
		case i < len(is) && slices.Contains(is[i].Replicas, as.cfg.BrokerID):
			r.changed[partitionKey{after.ID, int32(i)}] = assignment{after, is[i], as.settings(after), as.terms(is[i]), as.img.IsMirrored(after.ID)}
		case i < len(was) && slices.Contains(was[i].Replicas, as.cfg.BrokerID):
			r.removed = append(r.removed, partitionKey{before.ID, int32(i)})
		}
	}
}

func (as *assignments) terms(p *metadata.Partition) int32 {
	if !p.OnLoglet() {
		return 0
	}
	l, _ := as.img.Loglet(p.Slot.Loglet)
	return l.Terms
}

// settings returns a topic's settings in the current image.
func (as *assignments) settings(t *metadata.Topic) *settings {
	if s := as.overridden[t.ID]; s != nil {
		return s
	}
	mirrored := as.img.IsMirrored(t.ID)
	if len(overrides(as.img, t)) == 0 && !mirrored {
		return as.inherited
	}
	s := as.cfg.settingsOf(as.img, t.Name)
	if mirrored { // it follows the source's log start, and must not delete what the source keeps
		s.retention, s.retentionBytes, s.tiering.RetentionMillis, s.tiering.RetentionBytes = millis(-1), -1, -1, -1
	}
	as.overridden[t.ID] = s
	return s
}

func overrides(img *metadata.Image, t *metadata.Topic) map[string]string {
	return img.Config(metadata.ConfigResource{Type: metadata.TopicResource, Name: t.Name})
}
