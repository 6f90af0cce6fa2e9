package metadata

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

func TestLifeOfATier(t *testing.T) {
	id, d := UUID{1}, NewDelta(Empty())
	after := func(records ...Record) *Image {
		t.Helper()
		if err := d.ReplayAll(records); err != nil {
			t.Fatal(err)
		}
		return d.Snapshot()
	}
	created := after(FeatureLevelRecord{Level: LowestServedLevel}, TopicRecord{Name: "t", ID: id},
		PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
		PartitionRecord{TopicID: id, Partition: 1, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
		ConfigRecord{Resource: ConfigResource{TopicResource, "t"}, Name: "remote.storage.enable", Value: new("true")})
	want := Tier{Era: 9, Version: 2, Start: 3, End: 40, Chunk: TierChunk{"c", 5, 6}, Bytes: 7, Newest: 8, Epochs: []TierEpoch{{0, 1}, {2, 30}}}
	tiered := after(TierEraRecord{9}, TierRecord{TierKey{id, 0}, want})
	if got := reloaded(t, tiered); got.TierEra() != 9 || !reflect.DeepEqual(got.Tier(id, 0), &want) {
		t.Errorf("from a snapshot: got era %d and %+v", got.TierEra(), got.Tier(id, 0))
	}
	for range tiered.ChangedTopics(created) {
		t.Error("moving a pointer changes its topic")
	}

	restored, err := tiered.AheadOfLogs(time.Now())
	if err != nil || restored.TierEra() != 0 || restored.Tier(id, 0).End != 40 || restored.Tier(id, 1).Era != 9 {
		t.Errorf("after a restore: got %v, %v", restored.appendTiers(nil), err)
	}

	if got := reloaded(t, after(RemoveTopicRecord{ID: id})); got.Tier(id, 0) != nil || !slices.Equal(got.TierPurges(), []UUID{id}) {
		t.Errorf("after the deletion: got %v", got.appendTiers(nil))
	}
	if got := after(TierPurgeRecord{id, true}, TopicRecord{Name: "untiered", ID: UUID{2}}, RemoveTopicRecord{ID: UUID{2}}).TierPurges(); got != nil {
		t.Errorf("after the purge: got %v", got)
	}
}
