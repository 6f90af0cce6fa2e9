package metadata

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/quorate/quorate/core/cluster/metadata/metadatapb"
)

func snapshotBytes(t testing.TB, img *Image) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := img.WriteSnapshot(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

//test:omit race:gate
func TestSnapshotOfManyChunks(t *testing.T) {
	records := baseRecords()
	for n := range 8000 {
		records = append(records, TopicRecord{Name: fmt.Sprintf("topic-with-a-long-name-%d", n), ID: UUID{9, byte(n >> 8), byte(n)}})
		records = append(records, PartitionRecord{TopicID: UUID{9, byte(n >> 8), byte(n)}, Replicas: []int32{1, 2, 3}, ISR: []int32{1}, Leader: 1, LeaderEpoch: 7})
	}
	img := mustImage(t, Empty(), records...)
	data := snapshotBytes(t, img)
	if len(data) < 2*snapshotChunkBytes {
		t.Fatalf("the snapshot has %d bytes, want at least two full chunks", len(data))
	}
	got, err := ReadSnapshot(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	if d := diff(img, got); d != "" {
		t.Fatalf("(-want +got):\n%s", d)
	}
}

func TestReadSnapshotRefuses(t *testing.T) {
	good := snapshotBytes(t, mustImage(t, Empty(), baseRecords()...))
	length := binary.BigEndian.AppendUint32(nil, MaxBatchBytes+1)
	tests := []struct {
		name string
		data []byte
		want string
	}{
		{"nothing", nil, "header"},
		{"another version", append([]byte("QUOMETA\x03"), good[8:]...), "it has format version 3: start this node with a newer version"},
		{"no chunks", good[:snapshotHeader], "chunk length"},
		{"truncated in a chunk", good[:len(good)-9], "chunk of"},
		{"truncated before its end", good[:len(good)-4], "chunk length"},
		{"trailing bytes", append(bytes.Clone(good), 0), "found trailing bytes"},
		{"an oversized chunk", append(bytes.Clone(good[:snapshotHeader]), length...), "the limit is"},
		{"a wrong length", append(bytes.Clone(good[:snapshotHeader]), 0, 1, 0, 0, 1), "chunk of 65536 bytes"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := ReadSnapshot(bytes.NewReader(tt.data)); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Fatalf("got %v, want %q", err, tt.want)
			}
		})
	}
}

// unknownKind is an encoded batch with a record of a kind that does not exist.
func unknownKind() []byte {
	record := protowire.AppendBytes(protowire.AppendTag(nil, 900, protowire.BytesType), nil)
	return protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), record)
}

func TestDecodeRecordsRefuses(t *testing.T) {
	field := func(inner []byte) []byte { // a cluster record with inner in it
		record := protowire.AppendBytes(protowire.AppendTag(nil, 10, protowire.BytesType), inner)
		return protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), record)
	}
	topic := protowire.AppendBytes(protowire.AppendTag(nil, 4, protowire.BytesType), protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), "x"))
	tests := []struct {
		name string
		data []byte
		want string
	}{
		{"invalid protobuf", []byte{0xff}, "decode metadata records"},
		{"too large", make([]byte, MaxBatchBytes+1), "the limit is"},
		{"an unknown kind", unknownKind(), "does not know"},
		{"no kind", []byte{0x0a, 0}, "unknown kind of record"},
		{"an unknown field in a record", field(protowire.AppendVarint(protowire.AppendTag(nil, 99, protowire.VarintType), 1)), "Cluster has fields"},
		{"an empty topic id", protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), topic), "id has 0 bytes"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := DecodeRecords(tt.data); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Fatalf("got %v, want %q", err, tt.want)
			}
		})
	}
}

func FuzzDecodeRecords(f *testing.F) {
	data, err := EncodeRecords(baseRecords())
	if err != nil {
		f.Fatal(err)
	}
	f.Add(data)
	f.Add(unknownKind())
	f.Fuzz(func(t *testing.T, data []byte) {
		records, err := DecodeRecords(data)
		if err != nil {
			return
		}
		again, err := EncodeRecords(records)
		if err != nil {
			t.Fatalf("decoded records do not encode: %v", err)
		}
		if _, err := DecodeRecords(again); err != nil {
			t.Fatalf("encoded records do not decode: %v", err)
		}
	})
}

func FuzzReadSnapshot(f *testing.F) {
	f.Add(snapshotBytes(f, mustImage(f, Empty(), baseRecords()...)))
	f.Add(snapshotBytes(f, Empty()))
	f.Fuzz(func(t *testing.T, data []byte) {
		img, err := ReadSnapshot(bytes.NewReader(data))
		if err != nil {
			return
		}
		again, err := ReadSnapshot(bytes.NewReader(snapshotBytes(t, img)))
		if err != nil {
			t.Fatalf("a rewritten snapshot cannot be read: %v", err)
		}
		if d := diff(img, again); d != "" {
			t.Fatalf("(-first +second):\n%s", d)
		}
	})
}

func TestRareValuesSurviveEncoding(t *testing.T) {
	want := []Record{
		ConfigRecord{Resource: ConfigResource{ClientMetricsResource, "apps"}, Name: "metrics"},
		RegisterBrokerRecord{FeatureLevel: math.MaxInt16},
		PartitionRecord{Removing: []int32{1}},
	}
	data, err := EncodeRecords(want)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := DecodeRecords(data); err != nil || !cmp.Equal(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestUnknownFieldIsFoundAmongKnownOnes(t *testing.T) {
	broker := &metadatapb.RegisterBroker{Id: 1, Epoch: 1, Incarnation: make([]byte, 16), Cluster: &metadatapb.Endpoint{}, Replica: 1}
	broker.GetCluster().ProtoReflect().SetUnknown([]byte{0xf8, 0x3f, 1}) // field 1023
	if err := refuseUnknown(broker.ProtoReflect()); !errors.Is(err, ErrNewer) {
		t.Errorf("got %v, want ErrNewer", err)
	}
}

func TestChunksAreFilledUpToTheirTarget(t *testing.T) {
	var records []Record
	for n := range 7 {
		records = append(records, ConfigRecord{Resource: ConfigResource{Type: BrokerResource}, Name: fmt.Sprint(n), Value: new(strings.Repeat("x", snapshotChunkBytes/4))})
	}
	var got []int
	for chunk := range mustImage(t, Empty(), records...).chunks() {
		got = append(got, len(chunk))
	}
	if want := []int{4, 3, 1}; !slices.Equal(got, want) { // the first also holds the broker epoch
		t.Errorf("chunks of %v records, want %v", got, want)
	}
}

func TestLargestRecordFitsInASnapshot(t *testing.T) {
	const framing = 3 * 4 // three nested tags with their lengths
	img := mustImage(t, Empty(), ClusterRecord{ID: strings.Repeat("x", MaxBatchBytes-framing)})
	data := snapshotBytes(t, img)
	if n := binary.BigEndian.Uint32(data[snapshotHeader:]); n != MaxBatchBytes {
		t.Fatalf("the first chunk has %d bytes, want %d", n, MaxBatchBytes)
	}
	if got, err := ReadSnapshot(bytes.NewReader(data)); err != nil || !got.SameRecords(img) {
		t.Errorf("the image did not survive: %v", err)
	}
}

func TestSnapshotWithNewerRecordsAsksForAnUpgrade(t *testing.T) {
	data := binary.BigEndian.AppendUint32(snapshotBytes(t, Empty())[:snapshotHeader], uint32(len(unknownKind())))
	if _, err := ReadSnapshot(bytes.NewReader(append(data, unknownKind()...))); !errors.Is(err, ErrNewer) {
		t.Errorf("got %v, want ErrNewer", err)
	}
}
