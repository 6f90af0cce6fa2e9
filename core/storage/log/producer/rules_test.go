package producer

import (
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

var start = time.Unix(1000, 0)

// from returns a batch of two records.
func from(id int64, epoch int16, sequence int32, transactional bool) record.Batch {
	b := record.NewBuilder()
	b.SetProducer(id, epoch, sequence)
	if transactional {
		b.SetTransactional()
	}
	b.Add(1000, nil, nil)
	b.Add(1000, nil, nil)
	return b.Bytes()
}

func abortOf(id int64, epoch int16, coordinatorEpoch int32) record.Batch {
	return record.NewMarker(record.Marker{Type: record.Abort, CoordinatorEpoch: coordinatorEpoch}, id, epoch, 1000)
}

// partition assigns offsets to batches and applies them, as a log does.
type partition struct {
	*State
	t       *testing.T
	now     time.Time
	end     int64
	aborted []AbortedTransaction
}

func partitionWith(t *testing.T, batches ...record.Batch) *partition {
	p := &partition{State: NewState(testLimits), t: t, now: start}
	p.append(batches...)
	return p
}

func (p *partition) append(batches ...record.Batch) {
	p.t.Helper()
	for _, b := range batches {
		b.SetBaseOffset(p.end)
		p.end = b.LastOffset() + 1
		a, ok, err := p.Apply(b, p.now)
		if err != nil {
			p.t.Fatal(err)
		}
		if ok {
			p.aborted = append(p.aborted, a)
		}
	}
}

func (p *partition) wantProducers(want ...int64) {
	p.t.Helper()
	if got := slices.Sorted(maps.Keys(p.LastOffsets(0))); !slices.Equal(got, want) {
		p.t.Errorf("producers %v, want %v", got, want)
	}
}

func TestCheckNextBatch(t *testing.T) {
	const open, idempotent, ended, unknown = 1, 2, 3, 4
	p := partitionWith(t, from(open, 3, 0, true), from(idempotent, 3, 0, false), abortOf(ended, 3, 5))
	later := start.Add(1)
	for _, tt := range []struct {
		name  string
		batch record.Batch
		guard *TransactionGuard
		want  protocol.ErrorCode
	}{
		{"the next sequence", from(idempotent, 3, 2, false), nil, protocol.None},
		{"a gap", from(idempotent, 3, 3, false), nil, protocol.OutOfOrderSequenceNumber},
		{"an old epoch", from(idempotent, 2, 0, false), nil, protocol.InvalidProducerEpoch},
		{"a new epoch", from(idempotent, 4, 0, false), nil, protocol.None},
		{"a new epoch that continues the sequence", from(idempotent, 4, 2, false), nil, protocol.OutOfOrderSequenceNumber},
		{"an unknown producer", from(unknown, 0, 8, false), nil, protocol.None},
		{"a plain batch within a transaction", from(open, 3, 2, false), nil, protocol.InvalidTxnState},
		{"a marker from the same coordinator", abortOf(ended, 3, 5), nil, protocol.None},
		{"a marker from a replaced coordinator", abortOf(ended, 3, 4), nil, protocol.TransactionCoordinatorFenced},
		{"a marker that starts an epoch", abortOf(open, 4, 0), &TransactionGuard{Bumped: true}, protocol.None},
		{"a late copy of such a marker", abortOf(open, 3, 0), &TransactionGuard{Bumped: true}, protocol.InvalidProducerEpoch},
		{"an open transaction needs no verification", from(open, 3, 2, true), &TransactionGuard{}, protocol.None},
		{"a new transaction needs verification", from(idempotent, 3, 2, true), &TransactionGuard{}, protocol.InvalidTxnState},
		{"verified after the marker", from(ended, 3, 0, true), &TransactionGuard{Verified: later}, protocol.None},
		{"verified no later than the marker", from(ended, 3, 0, true), &TransactionGuard{Verified: start}, protocol.InvalidTxnState},
		{"overtaking the first batch", from(unknown, 0, 2, true), &TransactionGuard{Verified: later, Overtakes: true}, protocol.OutOfOrderSequenceNumber},
	} {
		m, err := MarkerOf(tt.batch)
		if err != nil {
			t.Fatal(err)
		}
		if original, err := p.Check(tt.batch, m, tt.guard, later); original != nil || protocol.CodeOf(err) != tt.want {
			t.Errorf("%s: got %v, %v; want %v", tt.name, original, err, tt.want)
		}
	}
}

func TestLastFiveBatchesAreRecognizedAsRetries(t *testing.T) {
	for _, sequences := range [][]int32{
		{math.MaxInt32 - 1, 0, 2, 4, 6, 8},             // wraps between batches
		{math.MaxInt32 - 2, math.MaxInt32, 1, 3, 5, 7}, // wraps within a batch
	} {
		p := partitionWith(t)
		for _, s := range sequences {
			p.append(from(7, 0, s, false))
		}
		if got := p.Batches(7); len(got) != 5 {
			t.Errorf("remembered %v, want five batches", got)
		}
		for i, s := range sequences {
			original, err := p.Check(from(7, 0, s, false), Marker{}, nil, start)
			if i == 0 && err == nil || i > 0 && (original == nil || original.FirstOffset() != int64(2*i)) {
				t.Errorf("retry of batch %d of %v: got %+v, %v", i, sequences, original, err)
			}
		}
	}
}

func TestOldestUndecidedTransactionHoldsTheLastStableOffset(t *testing.T) {
	p := partitionWith(t,
		from(1, 0, 0, true), from(2, 0, 0, true), from(1, 0, 2, true), // offsets 0 to 5
		abortOf(1, 0, 0), abortOf(2, 0, 0), abortOf(2, 0, 0), // 6 to 8; the last is a duplicate
	)
	for highWatermark, want := range []int64{0, 0, 0, 0, 0, 0, 0, 2, 8, 9} {
		if got := p.LastStable(int64(highWatermark)); got != want {
			t.Errorf("high watermark %d: last stable offset %d, want %d", highWatermark, got, want)
		}
	}
	if want := []AbortedTransaction{{1, 0, 6, 2}, {2, 2, 7, 8}}; !slices.Equal(p.aborted, want) {
		t.Errorf("aborted %v, want %v", p.aborted, want)
	}
}

func TestSnapshotRestoresEveryKindOfProducer(t *testing.T) {
	single := record.NewBuilder()
	single.SetProducer(1, 3, 0)
	single.SetTransactional()
	single.Add(1000, nil, nil)
	p := partitionWith(t)
	if err := p.Load(partitionWith(t, single.Bytes(), abortOf(2, 4, 5), from(3, 0, 0, false)).Snapshot(), start); err != nil {
		t.Fatal(err)
	}
	want := []Info{
		{ID: 1, Epoch: 3, LastTimestamp: 1000, CoordinatorEpoch: -1},
		{ID: 2, Epoch: 4, LastSequence: -1, LastOffset: -1, LastTimestamp: 1000, CoordinatorEpoch: 5, CurrentTxnFirst: -1},
		{ID: 3, LastSequence: 1, LastOffset: 3, LastTimestamp: 1000, CoordinatorEpoch: -1, CurrentTxnFirst: -1},
	}
	if got := p.Describe(); !slices.Equal(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if !p.InTransaction(1, 3) || p.InTransaction(1, 4) || p.LastStable(4) != 0 {
		t.Error("the open transaction was not restored")
	}
	if got, want := p.LastOffsets(3), (map[int64]int64{1: 0, 2: -1, 3: UnknownOffset}); !maps.Equal(got, want) {
		t.Errorf("last offsets %v, want %v", got, want)
	}
	if err := p.Load(NewState(testLimits).Snapshot(), start); err != nil {
		t.Fatal(err)
	}
	p.wantProducers()
}

func TestOnlyProducersOutsideATransactionExpire(t *testing.T) {
	p := partitionWith(t, from(1, 0, 0, true), from(2, 0, 0, false))
	p.Expire(start.Add(testLimits.Expiry - 1))
	p.wantProducers(1, 2)
	p.Expire(start.Add(testLimits.Expiry))
	p.wantProducers(1)
}

func TestLongestIdleProducerOutsideATransactionIsEvicted(t *testing.T) {
	p := partitionWith(t)
	p.SetLimits(Limits{Max: 3, Expiry: time.Hour})
	for id := range int64(4) {
		p.now = p.now.Add(time.Second)
		p.append(from(id, 0, 0, id == 0))
	}
	p.wantProducers(0, 2, 3)
}

func TestTransactionMayStartAtOffsetZero(t *testing.T) {
	if p := partitionWith(t, from(1, 0, 0, true)); p.LastStable(2) != 0 || p.OpenTransactions() != 1 {
		t.Errorf("last stable offset %d with %d open transactions, want 0 with 1", p.LastStable(2), p.OpenTransactions())
	}
}

func TestOneAppendMayStageSeveralProducers(t *testing.T) {
	p := partitionWith(t)
	p.Stage(from(1, 0, 0, false), Marker{}, 0, start)
	p.Stage(from(2, 0, 2, false), Marker{}, 2, start)
	if _, err := p.Check(from(1, 0, 4, false), Marker{}, nil, start); protocol.CodeOf(err) != protocol.OutOfOrderSequenceNumber {
		t.Errorf("a gap after the first producer's batch: %v", err)
	}
}
