package metadata

import "github.com/quorate/quorate/core/cluster/metadata/metadatapb"

func encodeTier(rec TierRecord) *metadatapb.Record {
	out := &metadatapb.Tier{
		TopicId: rec.Topic[:], Partition: rec.Partition, Era: rec.Era, Version: rec.Version, Off: rec.Off, Start: rec.Start, End: rec.End,
		Chunk: rec.Chunk.Name, DataBytes: rec.Chunk.DataBytes, TrailerBytes: rec.Chunk.TrailerBytes, Bytes: rec.Bytes, Newest: rec.Newest,
	}
	for _, e := range rec.Epochs {
		out.Epochs = append(out.Epochs, &metadatapb.Tier_Epoch{Epoch: e.Epoch, Start: e.Start})
	}
	return &metadatapb.Record{Kind: &metadatapb.Record_Tier{Tier: out}}
}

func decodeTier(t *metadatapb.Tier) (Record, error) {
	id, err := decodeUUID(t.GetTopicId())
	rec := TierRecord{TierKey{id, t.GetPartition()}, Tier{
		Era: t.GetEra(), Version: t.GetVersion(), Off: t.GetOff(), Start: t.GetStart(), End: t.GetEnd(),
		Chunk: TierChunk{t.GetChunk(), t.GetDataBytes(), t.GetTrailerBytes()}, Bytes: t.GetBytes(), Newest: t.GetNewest(),
	}}
	for _, e := range t.GetEpochs() {
		rec.Epochs = append(rec.Epochs, TierEpoch{e.GetEpoch(), e.GetStart()})
	}
	return rec, err
}
