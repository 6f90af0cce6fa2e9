package metadata

import "pgregory.net/rapid"

// drawMirror returns a record of a mirror that can follow img.
func drawMirror(t *rapid.T, img *Image, topic *Topic) Record {
	flag, n := rapid.Bool().Draw(t, "flag"), rapid.Int32Range(0, 2).Draw(t, "n")
	switch _, exists := img.Mirror("old"); {
	case !exists:
		return MirrorRecord{
			Source: "old", ClusterID: "theirs", Topics: []string{"a*"}, Exclude: []string{"ab"}, Groups: []string{"*"},
			ACLs: flag, Paused: !flag, BytesPerSecond: 7, ReplicationFactor: n,
		}
	case n == 0:
		return MirrorMarkRecord{MirrorMark{"old", PromotedMark, topic.Name}, flag}
	case img.IsMirrored(topic.ID) && len(topic.Partitions) > 0 && n == 1:
		return MirrorPositionRecord{topic.ID, 0, MirrorPosition{From: 1, Epoch: 3, EarlierEpoch: 2, EpochStart: 4, CompleteAt: 5, Stopped: "why", LossAccepted: flag}}
	}
	how := MirrorTopic{TopicID: topic.ID, Source: "old", SourceID: UUID{9}, Paused: flag, Settings: []string{"a=b"}}
	return MirrorTopicRecord{how, img.IsMirrored(topic.ID)}
}
