package copier

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/record"
)

// notedLog describes each appended batch as "first-last:records".
type notedLog struct {
	Log
	batches    []string
	start, end int64
}

func (l *notedLog) State() replica.PartitionState {
	return replica.PartitionState{HighWatermark: l.end}
}

func (l *notedLog) FollowStart(_ context.Context, _ int32, offset int64) error {
	l.start = offset
	return nil
}

func (l *notedLog) AppendCopy(_ int32, batches []byte) (replica.Appended, error) {
	for b := range record.Split(batches) {
		if b.BaseOffset() != l.end || b.HasProducerID() {
			return replica.Appended{}, fmt.Errorf("offset %d of producer %d follows %d", b.BaseOffset(), b.ProducerID(), l.end)
		}
		l.batches, l.end = append(l.batches, fmt.Sprintf("%d-%d:%d", b.BaseOffset(), b.LastOffset(), b.Count())), b.LastOffset()+1
	}
	return replica.Appended{End: l.end}, record.Validate(batches, record.Limits{AllowControl: true, AllowCompacted: true})
}

// copyAt10 returns a checked partition that has copied ten offsets of the source's epoch 3.
func copyAt10() (*partition, *notedLog) {
	l := &notedLog{end: 10}
	return &partition{
		log: l, end: 10, position: 10, checked: true, meter: newMeter(prometheus.NewCounter(prometheus.CounterOpts{Name: "bytes"})),
		recorded: metadata.MirrorPosition{Epoch: 3, EarlierEpoch: 1, EpochStart: 5, CompleteAt: time.Now().UnixMilli()},
	}, l
}

func at(offset int64, epoch int32, b record.Batch) []byte {
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(epoch)
	return b
}

// pair returns two records of a transaction.
func pair(offset int64) []byte {
	b := record.NewBuilder()
	b.SetProducer(7, 0, 0)
	b.SetTransactional()
	b.Add(100, []byte("a"), []byte("1"))
	b.Add(101, []byte("b"), []byte("2"))
	return at(offset, 3, b.Bytes())
}

// single returns one record of a transaction.
func single(offset int64) []byte {
	b := record.NewBuilder()
	b.SetProducer(7, 0, 0)
	b.SetTransactional()
	b.Add(100, []byte("a"), []byte("1"))
	return at(offset, 3, b.Bytes())
}

func marker(offset int64, kind record.MarkerType) []byte {
	return at(offset, 3, record.NewMarker(record.Marker{Type: kind}, 7, 0, 100))
}

func with(b []byte, position int, value byte) []byte {
	b[position] = value
	return b
}

func TestTake(t *testing.T) {
	abortedAt10 := func(_ *partition, f *source.Fetched) {
		f.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{{ProducerID: 7, FirstOffset: 10}}
	}
	anchored := func(p *partition, _ *source.Fetched) { p.anchor, p.position = lastUpTo(pair(8), 9), 9 }
	longBehind := func(p *partition, _ *source.Fetched) {
		p.tombstoneLife, p.recorded.CompleteAt = time.Hour, time.Now().Add(-2*time.Hour).UnixMilli()
	}
	for name, tt := range map[string]struct {
		answer     [][]byte
		prepare    func(*partition, *source.Fetched)
		want, fail string
	}{
		"a partial batch":          {answer: [][]byte{pair(10), pair(12)[:70]}, want: "10-11:2"},
		"an aborted run":           {answer: [][]byte{pair(10), pair(12), marker(14, record.Abort), pair(15)}, prepare: abortedAt10, want: "10-13:0 14-14:1 15-16:2"},
		"a run that may continue":  {answer: [][]byte{pair(10)}, prepare: abortedAt10},
		"a run up to the end":      {answer: [][]byte{pair(10), record.NewPlaceholder(90, 9, 3)}, want: "10-11:2 12-99:0"},
		"a gap":                    {answer: [][]byte{pair(10), pair(20), pair(22)}, want: "10-11:2 12-19:0 20-21:2 22-23:2"},
		"a batch before the end":   {answer: [][]byte{pair(7), pair(9)}, want: "10-10:1"},
		"an open transaction":      {answer: [][]byte{pair(10), pair(100)}, want: "10-11:2"},
		"an epoch not yet on file": {answer: [][]byte{pair(10), at(12, 4, pair(12))}, want: "10-11:2"},
		"damage":                   {answer: [][]byte{pair(10), with(pair(12), 70, 'x')}, want: "10-11:2", fail: "damaged batch at offset 12"},
		"an old format":            {answer: [][]byte{with(pair(10), magicAt, 1)[:30]}, fail: "before 0.11"},
		"the same last record":     {answer: [][]byte{pair(8), pair(10)}, prepare: anchored, want: "10-11:2"},
		"another last record":      {answer: [][]byte{pair(9)}, prepare: anchored, fail: "diverged"},
		"a missing last record":    {answer: [][]byte{pair(10)}, prepare: anchored, fail: "diverged"},
		"a compacted last record": {answer: [][]byte{pair(12)}, want: "10-11:0 12-13:2", prepare: func(p *partition, f *source.Fetched) {
			anchored(p, f)
			p.tombstoneLife = time.Hour
		}},
		"the first batch of an epoch": {answer: [][]byte{pair(10)}, want: "10-11:2", prepare: func(p *partition, _ *source.Fetched) { p.recorded.EpochStart = 10 }},
		"a last record inside a batch": {answer: [][]byte{pair(9)}, want: "10-10:1", prepare: func(p *partition, _ *source.Fetched) {
			p.anchor, p.position = lastUpTo(pair(9), 9), 9
		}},
		"a negative offset":       {answer: [][]byte{pair(0), pair(10), pair(-1)}, want: "10-11:2", fail: "out of range"},
		"one aborted record":      {answer: [][]byte{single(10), marker(11, record.Abort)}, prepare: abortedAt10, want: "10-10:0 11-11:1"},
		"a hole after a long lag": {answer: [][]byte{pair(10), pair(13)}, prepare: longBehind, want: "10-11:2", fail: "delete.retention.ms"},
	} {
		t.Run(name, func(t *testing.T) {
			p, log := copyAt10()
			f := &source.Fetched{RecordBatches: slices.Concat(tt.answer...), LogStartOffset: 2, LastStableOffset: 100, HighWatermark: 100}
			if tt.prepare != nil {
				tt.prepare(p, f)
			}
			wantError(t, p.take(t.Context(), f, time.Now()), tt.fail)
			if got := strings.Join(log.batches, " "); got != tt.want {
				t.Errorf("appended %q, want %q", got, tt.want)
			}
			if followed := log.start == 2; followed != (tt.fail == "") {
				t.Errorf("the log starts at %d", log.start)
			}
		})
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

func TestCheckEpoch(t *testing.T) {
	p, _ := copyAt10()
	wantError(t, p.checkEpoch(source.Offset{Epoch: 3, Offset: 10}, 0), "")
	wantError(t, p.checkEpoch(source.Offset{Epoch: 3, Offset: 9}, 0), "offsets 9 to 9")
	wantError(t, p.checkEpoch(source.Offset{Epoch: 1, Offset: 50}, 0), "leader epoch 3")
	wantError(t, p.checkEpoch(source.Offset{Epoch: -1, Offset: -1}, 0), "leader epoch 3")
	wantError(t, p.checkEpoch(source.Offset{Epoch: -1, Offset: -1}, 10), "")
	p.end = 5 // the epoch was recorded, and its first batch was lost here
	wantError(t, p.checkEpoch(source.Offset{Epoch: 1, Offset: 50}, 0), "")
}

func TestFirstOffsetCanBeTheAnchor(t *testing.T) {
	if a := lastUpTo(pair(0), 0); a == nil || a.offset != 0 {
		t.Errorf("got %+v", a)
	}
}

func TestLongestGap(t *testing.T) {
	wantError(t, (&run{end: 10}).fillTo(10+maxGap), "")
	wantError(t, (&run{end: 10}).fillTo(11+maxGap), "after the end of the copy")
}

func TestAwaited(t *testing.T) {
	for name, tt := range map[string]struct {
		committed int64 // the last two appends end at 8 and 10
		wanted    *metadata.MirrorPosition
		waits     bool
	}{
		"two uncommitted appends":  {7, nil, true},
		"one uncommitted append":   {8, nil, false},
		"one, before a new epoch":  {8, &metadata.MirrorPosition{}, true},
		"none, before a new epoch": {10, &metadata.MirrorPosition{}, false},
	} {
		p, log := copyAt10()
		p.appends, p.wanted, log.end = [2]replica.Appended{{End: 8}, {End: 10}}, tt.wanted, tt.committed
		if _, waits := p.awaited(); waits != tt.waits {
			t.Errorf("%s: waits is %t", name, waits)
		}
	}
}

func TestAcceptedLossContinuesAtTheStart(t *testing.T) {
	p, log := copyAt10()
	const start = 3_000_000_000
	wantError(t, p.checkStart(start), "offsets 10 to 2999999999")
	p.recorded.LossAccepted = true
	wantError(t, p.checkStart(start), "")
	if p.recorded = *p.wanted; p.recorded.LossAccepted || len(log.batches) > 0 {
		t.Fatalf("appended %v before recording %+v", log.batches, p.recorded)
	}
	wantError(t, p.checkStart(start), "")
	if len(log.batches) != 2 || p.position != start {
		t.Errorf("appended %v, and continues at %d", log.batches, p.position)
	}
	wantError(t, p.checkStart(start+1), "overtaken")
}

func TestAcceptedLossContinuesWithoutTombstones(t *testing.T) {
	p, log := copyAt10()
	p.tombstoneLife, p.recorded.CompleteAt = time.Hour, 1
	take := func() error {
		return p.take(t.Context(), &source.Fetched{RecordBatches: pair(13), LastStableOffset: 15, HighWatermark: 15}, time.Now())
	}
	wantError(t, take(), "--accept-loss")
	p.recorded.LossAccepted = true
	wantError(t, p.checkStart(0), "")
	p.recorded, p.wanted = *p.wanted, nil
	wantError(t, take(), "")
	if log.start != 0 || log.end != 15 {
		t.Errorf("the log has the offsets from %d to %d", log.start, log.end)
	}
}

func FuzzTake(f *testing.F) {
	f.Add(slices.Concat(pair(9), marker(14, record.Commit), pair(15)[:40]))
	f.Fuzz(func(t *testing.T, answer []byte) {
		p, _ := copyAt10()
		err := p.take(t.Context(), &source.Fetched{RecordBatches: slices.Clone(answer), LastStableOffset: 1 << 40, HighWatermark: 1 << 40}, time.Now())
		if err != nil && strings.HasPrefix(err.Error(), "append the copy") {
			t.Fatal(err)
		}
	})
}
