package restoreplan

import (
	"cmp"
	"maps"
	"strings"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
)

// tierRecords returns the latest known pointers into the object store. They describe records, so like the logs they are not
// rolled back. Each leader searches the store for later chunks before it serves.
func (p *Plan) tierRecords(topics []topic) (records []metadata.Record) {
	file, present := p.in.File, p.present()
	if era := cmp.Or(present.TierEra(), file.TierEra()); era != 0 {
		records = append(records, metadata.TierEraRecord{Era: era})
	}
	restored := map[metadata.UUID]bool{}
	for _, t := range topics {
		restored[t.id] = true
		for n := range int32(t.partitions) {
			pointer := cmp.Or(present.Tier(t.id, n), file.Tier(t.id, n))
			if pointer == nil {
				continue
			}
			if p.Present != nil && present.Partition(t.id, n) == nil && !pointer.Off {
				pointer = &metadata.Tier{Era: pointer.Era} // the topic was deleted, so its chunks may be gone
			}
			records = append(records, metadata.TierRecord{Topic: t.id, Partition: n, Tier: *pointer})
		}
	}
	for _, id := range cmp.Or(p.Present, file).TierPurges() {
		if !restored[id] {
			records = append(records, metadata.TierPurgeRecord{Topic: id})
		}
	}
	return records
}

// keepTiering protects the history of a topic that is tiered now. It keeps the present retention and tiering settings,
// because those in the file may retain less.
func (p *Plan) keepTiering(t topic) topic {
	now, ok := p.present().TopicByID(t.id)
	if !ok {
		return t
	}
	present := topicOf(p.present(), now).config
	if present[settings.RemoteStorage] != "true" {
		return t
	}
	merged := maps.Clone(present)
	maps.DeleteFunc(merged, func(name, _ string) bool { return !affectsRetention(name) })
	for name, value := range t.config {
		if !affectsRetention(name) {
			merged[name] = value
		}
	}
	t.config = merged
	return t
}

func affectsRetention(name string) bool {
	return name == "cleanup.policy" || strings.HasPrefix(name, "remote.") || strings.HasPrefix(strings.TrimPrefix(name, "local."), "retention.")
}

func hasTieredTopic(img *metadata.Image) bool {
	for t := range img.Topics() {
		if topicOf(img, t).config[settings.RemoteStorage] == "true" {
			return true
		}
	}
	return false
}
