package restore

import (
	"cmp"

	"github.com/quorate/quorate/core/cluster/metadata"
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
			records = append(records, metadata.TierRecord{TierKey: metadata.TierKey{Topic: t.id, Partition: n}, Tier: *pointer})
		}
	}
	for _, id := range cmp.Or(p.Present, file).TierPurges() {
		if !restored[id] {
			records = append(records, metadata.TierPurgeRecord{Topic: id})
		}
	}
	return records
}
