package metadata

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/quorate/quorate/core/cluster/metadata/metadatapb"
)

// The previous release refuses a record with a field that it does not know, so a new field needs a new level.
func TestNewFieldsNeedANewLevel(t *testing.T) {
	const released = 211 // fields at LowestServedLevel
	fields := countFields(metadatapb.File_core_cluster_metadata_metadatapb_records_proto.Messages())
	if fields != released && LatestFeatureLevel == LowestServedLevel {
		t.Errorf("the records have %d fields, and the previous release knows %d: raise LatestFeatureLevel, and write new fields only from that level on", fields, released)
	}
}

func countFields(messages protoreflect.MessageDescriptors) (fields int) {
	for i := range messages.Len() {
		fields += messages.Get(i).Fields().Len() + countFields(messages.Get(i).Messages())
	}
	return fields
}

// A snapshot preserves the level, also if it is taken before the migration.
func TestImagesKeepTheirLevel(t *testing.T) {
	for level := FirstFeatureLevel; level <= LatestFeatureLevel; level++ {
		d := NewDelta(Empty())
		if err := d.ReplayAll([]Record{ClusterRecord{ID: "c"}, RegisterBrokerRecord{ID: 1, Epoch: 1}}); err != nil {
			t.Fatal(err)
		}
		if level > FirstFeatureLevel {
			if err := d.Replay(FeatureLevelRecord{Level: level}); err != nil {
				t.Fatal(err)
			}
		}
		img := d.Image(1, 1, Empty().Gate)
		var b bytes.Buffer
		if err := img.WriteSnapshot(&b); err != nil {
			t.Fatal(err)
		}
		again, err := ReadSnapshot(&b)
		if err != nil || again.FeatureLevel != level {
			t.Errorf("a snapshot of level %d is read as %+v, %v", level, again, err)
		}
	}
}

func TestLevelsOnlyRise(t *testing.T) {
	d := NewDelta(Empty())
	if err := d.Replay(FeatureLevelRecord{Level: LatestFeatureLevel}); err != nil {
		t.Fatal(err)
	}
	for level, want := range map[int16]string{
		FirstFeatureLevel:      "is not above the current level",
		LatestFeatureLevel:     "is not above the current level",
		LatestFeatureLevel + 1: "start this node with a newer version",
	} {
		if err := d.Replay(FeatureLevelRecord{Level: level}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("level %d after %d: got %v, want %q", level, LatestFeatureLevel, err, want)
		}
	}
}

// Records from a newer version are rejected with advice to upgrade.
func TestNewerRecordsAreRefused(t *testing.T) {
	plain, err := EncodeRecords([]Record{BrokerEpochRecord{Next: 3}})
	if err != nil {
		t.Fatal(err)
	}
	unknownField := func(m proto.Message) []byte {
		m.ProtoReflect().SetUnknown([]byte{0xf8, 0x3f, 1}) // field 1023
		data, err := proto.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	broker := &metadatapb.RegisterBroker{Id: 1, Incarnation: make([]byte, 16)}
	_ = unknownField(broker)
	for name, data := range map[string][]byte{
		"a kind of record":    slices.Concat(plain, []byte{0x0a, 0x04, 0xfa, 0x3f, 0x01, 0x00}),
		"a field of a record": unknownField(&metadatapb.RecordBatch{Records: []*metadatapb.Record{{Kind: &metadatapb.Record_RegisterBroker{RegisterBroker: broker}}}}),
	} {
		if _, err := DecodeRecords(data); err == nil || !strings.Contains(err.Error(), "start this node with a newer version") {
			t.Errorf("%s: got %v, want advice to upgrade", name, err)
		}
	}
}
