package metadata

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
)

func reloaded(t *testing.T, img *Image) *Image {
	t.Helper()
	var b bytes.Buffer
	if err := img.WriteSnapshot(&b); err != nil {
		t.Fatal(err)
	}
	read, err := ReadSnapshot(&b)
	if err != nil {
		t.Fatal(err)
	}
	return read
}

func TestTombstonesEnterSnapshotsAtTheirLevel(t *testing.T) {
	life := func(id UUID) []Record {
		return []Record{
			TopicRecord{Name: "t", ID: id},
			PartitionRecord{TopicID: id, Replicas: []int32{1, 2}, ISR: []int32{1}, Leader: 1},
			PartitionChangeRecord{TopicID: id, Replicas: []int32{1, 2, 3}},
			PartitionChangeRecord{TopicID: id, Replicas: []int32{1, 3}},
			RemoveTopicRecord{ID: id},
		}
	}
	early, late := UUID{1}, UUID{2}
	d := NewDelta(Empty())
	if err := d.ReplayAll(slices.Concat(life(early), []Record{FeatureLevelRecord{Level: tombstoneLevel}}, life(late))); err != nil {
		t.Fatal(err)
	}
	want := []TombstoneRecord{{late, WholeTopic, 0, 0}, {late, 0, 2, 2}, {early, WholeTopic, 0, 0}, {early, 0, 2, 2}}
	if got := slices.Collect(d.Snapshot().Tombstones()); !slices.Equal(got, want) {
		t.Errorf("after the replay: got %v, want %v", got, want)
	}
	if got := slices.Collect(reloaded(t, d.Snapshot()).Tombstones()); !slices.Equal(got, want[:2]) {
		t.Errorf("from a snapshot: got %v, want %v", got, want[:2])
	}
}

func TestMovedOff(t *testing.T) {
	for level, want := range map[int16]bool{tombstoneLevel - 1: false, tombstoneLevel: true} {
		records := []Record{FeatureLevelRecord{Level: level}}
		for i, name := range []string{"kept", "deleted"} {
			id := UUID{byte(i + 1)}
			records = append(records, TopicRecord{Name: name, ID: id},
				PartitionRecord{TopicID: id, Replicas: []int32{1, 2}, ISR: []int32{1}, Leader: 1},
				PartitionRecord{TopicID: id, Partition: 1, Replicas: []int32{1, 3}, ISR: []int32{1}, Leader: 1},
				PartitionChangeRecord{TopicID: id, Replicas: []int32{1}}, PartitionChangeRecord{TopicID: id, Partition: 1, Replicas: []int32{1}})
		}
		d := NewDelta(Empty())
		if err := d.ReplayAll(append(records, RemoveTopicRecord{ID: UUID{2}})); err != nil {
			t.Fatal(err)
		}
		if got, complete := d.Snapshot().MovedOff(3); len(got) != 1 || !slices.Equal(got["kept"], []int32{1}) || complete != want {
			t.Errorf("level %d: got %v, %t", level, got, complete)
		}
	}
}

func TestTombstonesAreBoundedAlikeOnEveryNode(t *testing.T) {
	id := func(n int) (id UUID) {
		binary.BigEndian.PutUint64(id[:], uint64(n))
		return id
	}
	bury := func(img *Image, from, to int) *Image {
		d := NewDelta(img)
		d.next.FeatureLevel = tombstoneLevel
		for n := from; n < to; n++ {
			d.addTombstone(TombstoneRecord{TopicID: id(n), Partition: WholeTopic})
		}
		return d.Snapshot()
	}
	const total = 2*keptTombstones + 1
	base := bury(Empty(), 0, 100)
	img := bury(base, 100, total)
	if !img.SameRecords(bury(reloaded(t, base), 100, total)) {
		t.Error("a node that started from a snapshot has other tombstones")
	}
	if img.TopicDeleted(id(0)) || !img.TopicDeleted(id(total-keptTombstones)) || !base.TopicDeleted(id(0)) {
		t.Error("want only the oldest tombstones dropped, and only from the later image")
	}
	if _, complete := img.MovedOff(1); complete {
		t.Error("the moves are called complete, although tombstones were dropped")
	}
}
