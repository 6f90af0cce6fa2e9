package restoreplan

import "github.com/quorate/quorate/core/cluster/metadata"

// mirrorRecords returns the mirror state for the topics and partitions in restored. A restore must not undo a promotion,
// so the present metadata overrides the file for every mirror and topic that it has.
func (p *Plan) mirrorRecords(restored []metadata.Record) (records []metadata.Record) {
	file, present := p.in.File, p.present()
	for _, img := range []*metadata.Image{file, present} {
		for _, rec := range img.Records() {
			switch rec := rec.(type) {
			case metadata.MirrorRecord:
				if _, exists := present.Mirror(rec.Source); p.Present != nil && !exists {
					rec.Paused = true // it was deleted, probably after the move
				}
				records = append(records, rec)
			case metadata.MirrorMarkRecord:
				from := file // as the ACLs and quotas do
				if _, exists := present.Mirror(rec.Source); exists && (rec.Kind == metadata.PromotedMark || rec.Kind == metadata.EndsMark) {
					from = present
				}
				if img == from {
					records = append(records, rec)
				}
			}
		}
	}
	mirrored := map[metadata.UUID]*metadata.Image{}
	for _, rec := range restored {
		switch rec := rec.(type) {
		case metadata.TopicRecord:
			if how, from := p.mirrorOf(rec); from != nil {
				mirrored[rec.ID] = from
				records = append(records, metadata.MirrorTopicRecord{MirrorTopic: how})
			}
		case metadata.PartitionRecord:
			if from := mirrored[rec.TopicID]; from != nil {
				records = append(records, metadata.MirrorPositionRecord{
					TopicID: rec.TopicID, Partition: rec.Partition, MirrorPosition: from.MirrorPosition(rec.TopicID, rec.Partition),
				})
			}
		}
	}
	return records
}

// mirrorOf returns a topic's mirror state, and the image that it comes from. from is nil if the topic is not mirrored.
func (p *Plan) mirrorOf(t metadata.TopicRecord) (how metadata.MirrorTopic, from *metadata.Image) {
	from = p.in.File
	if _, exists := p.present().TopicByID(t.ID); exists {
		from = p.present()
	}
	how, mirrored := from.MirrorTopic(t.ID)
	if !mirrored || p.present().HasMirrorMark(metadata.MirrorMark{Source: how.Source, Kind: metadata.PromotedMark, Name: t.Name}) {
		return how, nil
	}
	if saved, ok := p.in.File.MirrorTopic(t.ID); ok {
		how.Settings = saved.Settings // the topic's settings go back too, and have to be copied again
	}
	return how, from
}
