package record

import (
	"bytes"
	"testing"
)

func TestMarkerWithHorizon(t *testing.T) {
	want := Marker{Type: Commit, CoordinatorEpoch: 4}
	from := NewMarker(want, 7, 2, 1000)
	out, err := from.AppendWithHorizon([]byte("x"), 9_000_000, DefaultDecompressLimits())
	if err != nil {
		t.Fatal(err)
	}
	b := Batch(out[1:])
	if err := Validate(b, Limits{AllowControl: true}); err != nil {
		t.Fatal(err)
	}
	if got, ok, err := b.Marker(); got != want || !ok || err != nil {
		t.Errorf("Marker = %+v, %v, %v; want %+v", got, ok, err, want)
	}
	if got, ok := b.DeleteHorizon(); got != 9_000_000 || !ok {
		t.Errorf("DeleteHorizon = %d, %v", got, ok)
	}
	if !equalRecords(recordsOf(t, b), recordsOf(t, from)) || !bytes.Equal(b[maxTimestampAt:HeaderSize], from[maxTimestampAt:HeaderSize]) {
		t.Errorf("got %x, want the record, timestamp and producer of %x", b, from)
	}
	if out, err := from[:len(from)-1].AppendWithHorizon([]byte("x"), 1, DefaultDecompressLimits()); err == nil || string(out) != "x" {
		t.Errorf("a torn marker: got %q and error %v", out, err)
	}
}

func TestPlaceholder(t *testing.T) {
	builder := NewBuilder()
	builder.SetProducer(7, 2, 40)
	builder.SetTransactional()
	builder.Add(1000, []byte("a"), nil)
	builder.Add(2000, []byte("b"), nil)
	from := Batch(builder.Bytes())
	from.SetBaseOffset(10)
	from.SetLeaderEpoch(3)
	b := Batch(from.AppendPlaceholder([]byte("x"))[1:])
	if err := Validate(b, Limits{AllowCompacted: true}); err != nil {
		t.Fatal(err)
	}
	if b.BaseOffset() != 10 || b.LastOffset() != 11 || b.LeaderEpoch() != 3 || b.MaxTimestamp() != 2000 || b.FirstTimestamp() != NoTimestamp {
		t.Errorf("got %x, want the offsets, epoch and largest timestamp of %x", b, from)
	}
	if !b.IsPlaceholder() || from.IsPlaceholder() || b.IsTransactional() || b.ProducerEpoch() != NoProducerEpoch || b.BaseSequence() != NoSequence {
		t.Errorf("got %x, want no records and no producer", b)
	}
}
