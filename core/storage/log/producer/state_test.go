package producer

import (
	"bytes"
	"encoding/hex"
	"testing"
	"time"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

var testLimits = Limits{Max: 10, Expiry: time.Hour}

// batchOf returns two records of producer 7 in epoch 3.
func batchOf(sequence int32, transactional bool) record.Batch {
	b := record.NewBuilder()
	b.SetProducer(7, 3, sequence)
	if transactional {
		b.SetTransactional()
	}
	b.Add(1000, nil, nil)
	b.Add(1000, nil, nil)
	return b.Bytes()
}

func apply(t *testing.T, ps *State, b record.Batch, offset int64) {
	t.Helper()
	b.SetBaseOffset(offset)
	if _, _, err := ps.Apply(b, time.Time{}); err != nil {
		t.Fatal(err)
	}
}

// TestSnapshotFormat pins the snapshot encoding, which is Kafka's.
func TestSnapshotFormat(t *testing.T) {
	ps := NewState(testLimits)
	for i := range int32(2) {
		b := batchOf(2*i, false)
		apply(t, ps, b, int64(10+2*i))
	}
	want := "0001" + "ebcfeb30" + "00000002" +
		"0000000000000007" + "0003" + "00000001" + "000000000000000b" + "00000001" + "00000000000003e8" + "ffffffff" + "ffffffffffffffff" +
		"0000000000000007" + "0003" + "00000003" + "000000000000000d" + "00000001" + "00000000000003e8" + "ffffffff" + "ffffffffffffffff"
	if got := hex.EncodeToString(ps.Snapshot()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	again := NewState(testLimits)
	if err := again.Load(ps.Snapshot(), time.Time{}); err != nil || !bytes.Equal(again.Snapshot(), ps.Snapshot()) {
		t.Errorf("round trip: %v", err)
	}
}

func TestStagedBatchesLastForOneAppend(t *testing.T) {
	ps := NewState(testLimits)
	apply(t, ps, batchOf(0, false), 0)
	ps.Stage(batchOf(2, false), Marker{}, 2, time.Time{})
	if _, err := ps.Check(batchOf(4, false), Marker{}, nil, time.Time{}); err != nil {
		t.Errorf("after the staged batch: %v", err)
	}
	ps.Begin()
	if _, err := ps.Check(batchOf(4, false), Marker{}, nil, time.Time{}); protocol.CodeOf(err) != protocol.OutOfOrderSequenceNumber {
		t.Errorf("after the staged batch was discarded: %v", err)
	}
}

func TestDecidedTransactionsAreForgotten(t *testing.T) {
	ps := NewState(testLimits)
	apply(t, ps, batchOf(0, true), 0)
	apply(t, ps, record.NewMarker(record.Marker{Type: record.Abort}, 7, 3, 1000), 2)
	for _, tt := range []struct {
		highWatermark int64
		want          int
	}{{2, 1}, {3, 0}} {
		ps.Decide(tt.highWatermark)
		if got := len(ps.txns.ended); got != tt.want {
			t.Errorf("high watermark %d: %d transactions are kept, want %d", tt.highWatermark, got, tt.want)
		}
	}
}
