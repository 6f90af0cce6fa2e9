package metadata

import (
	"cmp"

	"github.com/quorate/quorate/core/cluster/metadata/metadatapb"
)

func (rec MirrorRecord) encode() *metadatapb.Record {
	return &metadatapb.Record{Kind: &metadatapb.Record_Mirror{Mirror: &metadatapb.Mirror{
		Source: rec.Source, ClusterId: rec.ClusterID, Topics: rec.Topics, Exclude: rec.Exclude, Groups: rec.Groups, Acls: rec.ACLs,
		Paused: rec.Paused, BytesPerSecond: rec.BytesPerSecond, ReplicationFactor: rec.ReplicationFactor, Remove: rec.Remove,
	}}}
}

func decodeMirror(m *metadatapb.Mirror) Record {
	return MirrorRecord{
		Remove: m.GetRemove(),
		Source: m.GetSource(), ClusterID: m.GetClusterId(), Topics: m.GetTopics(), Exclude: m.GetExclude(), Groups: m.GetGroups(),
		ACLs: m.GetAcls(), Paused: m.GetPaused(), BytesPerSecond: m.GetBytesPerSecond(), ReplicationFactor: m.GetReplicationFactor(),
	}
}

func (rec MirrorTopicRecord) encode() *metadatapb.Record {
	return &metadatapb.Record{Kind: &metadatapb.Record_MirrorTopic{MirrorTopic: &metadatapb.MirrorTopic{
		TopicId: rec.TopicID[:], Source: rec.Source, SourceId: rec.SourceID[:], Paused: rec.Paused, Settings: rec.Settings, Remove: rec.Remove,
	}}}
}

func decodeMirrorTopic(m *metadatapb.MirrorTopic) (Record, error) {
	id, err := decodeUUID(m.GetTopicId())
	sourceID, sourceErr := decodeUUID(m.GetSourceId())
	return MirrorTopicRecord{
		Remove:  m.GetRemove(),
		TopicID: id, Source: m.GetSource(), SourceID: sourceID, Paused: m.GetPaused(), Settings: m.GetSettings(),
	}, cmp.Or(err, sourceErr)
}

func (rec MirrorPositionRecord) encode() *metadatapb.Record {
	return &metadatapb.Record{Kind: &metadatapb.Record_MirrorPosition{MirrorPosition: &metadatapb.MirrorPosition{
		TopicId: rec.TopicID[:], Partition: rec.Partition, From: rec.From, Epoch: rec.Epoch, EarlierEpoch: rec.EarlierEpoch,
		EpochStart: rec.EpochStart, CompleteAt: rec.CompleteAt, Stopped: rec.Stopped, LossAccepted: rec.LossAccepted,
	}}}
}

func decodeMirrorPosition(m *metadatapb.MirrorPosition) (Record, error) {
	id, err := decodeUUID(m.GetTopicId())
	return MirrorPositionRecord{id, m.GetPartition(), MirrorPosition{
		From: m.GetFrom(), Epoch: m.GetEpoch(), EarlierEpoch: m.GetEarlierEpoch(), EpochStart: m.GetEpochStart(),
		CompleteAt: m.GetCompleteAt(), Stopped: m.GetStopped(), LossAccepted: m.GetLossAccepted(),
	}}, err
}

func (rec MirrorMarkRecord) encode() *metadatapb.Record {
	return &metadatapb.Record{Kind: &metadatapb.Record_MirrorMark{MirrorMark: &metadatapb.MirrorMark{
		Source: rec.Source, Kind: rec.Kind, Name: rec.Name, Remove: rec.Remove,
	}}}
}

func decodeMirrorMark(m *metadatapb.MirrorMark) Record {
	return MirrorMarkRecord{MirrorMark{m.GetSource(), m.GetKind(), m.GetName()}, m.GetRemove()}
}
