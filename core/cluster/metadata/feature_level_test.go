package metadata

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/quorate/quorate/core/cluster/metadata/metadatapb"
)

// Every record field either existed in the first release or has a feature level.
// testdata/first_level.txt lists the fields of the first release and never changes.
func TestEveryFieldHasALevel(t *testing.T) {
	content, err := os.ReadFile("testdata/first_level.txt")
	if err != nil {
		t.Fatal(err)
	}
	first := map[protoreflect.FullName]bool{}
	for name := range strings.FieldsSeq(string(content)) {
		first[protoreflect.FullName(name)] = true
	}
	messages := metadatapb.File_core_cluster_metadata_metadatapb_records_proto.Messages()
	for i := range messages.Len() {
		fields := messages.Get(i).Fields()
		for j := range fields.Len() {
			name := fields.Get(j).FullName()
			level := neededLevel[name]
			if _, wholly := neededLevel[kindOf(messages.Get(i))]; wholly {
				continue // the whole record is newer
			}
			if first[name] == (level > FirstFeatureLevel) {
				t.Errorf("%s needs level %d; in the first release: %v. A new field belongs in neededLevel", name, level, first[name])
			}
		}
	}
	for name, level := range neededLevel {
		_, err := protoregistry.GlobalFiles.FindDescriptorByName(name)
		if err != nil || level > LatestFeatureLevel {
			t.Errorf("neededLevel has %s at level %d, which is not a field or is above the newest level", name, level)
		}
	}
}

// kindOf returns the field of Record that holds such messages, or "".
func kindOf(m protoreflect.MessageDescriptor) protoreflect.FullName {
	kinds := (&metadatapb.Record{}).ProtoReflect().Descriptor().Fields()
	for i := range kinds.Len() {
		if kinds.Get(i).Message().FullName() == m.FullName() {
			return kinds.Get(i).FullName()
		}
	}
	return ""
}

func TestNeededFeatureLevel(t *testing.T) {
	for _, tt := range []struct {
		name string
		rec  Record
		want int16
	}{
		{"a kind from the first release", ReplicaIDRecord{Next: 3}, 1},
		{"a new field that is not set", RegisterBrokerRecord{ID: 1, Replica: 1, Listeners: []Endpoint{{Name: "a"}}}, 1},
		{"a new field", RegisterBrokerRecord{ID: 1, FeatureLevel: 2}, 2},
		{"a new resource type", ConfigRecord{Resource: ConfigResource{ClientMetricsResource, "a"}}, 3},
		{"a new kind", FeatureLevelRecord{Level: 2}, 2},
	} {
		if got, err := NeededFeatureLevel(tt.rec); err != nil || got != tt.want {
			t.Errorf("%s: got level %d, %v, want %d", tt.name, got, err, tt.want)
		}
	}
}

// An image needs no higher level than its own, and a snapshot preserves that level.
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
		for _, rec := range img.Records() {
			if needed, err := NeededFeatureLevel(rec); err != nil || needed > level {
				t.Errorf("an image of level %d has %#v, which needs %d (%v)", level, rec, needed, err)
			}
		}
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
