package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol/record"
)

const (
	originName    = "origin"
	mirroredTopic = "mirrored"
)

// origin models the Kafka cluster that a mirror copies. It has one topic.
type origin struct {
	c    *cluster
	away period

	mu      sync.Mutex
	rand    *rand.Rand
	topicID [16]byte
	logs    []*originLog
	written int
	changed chan struct{}
}

// originLog is a partition of the origin.
type originLog struct {
	leader, epoch int32
	start, end    int64
	committed     int64 // the offset of every group
	batches       []originBatch
	epochs        []epochStart
	open          map[int64]*originTxn // by producer
	lost          [][]originRecord     // what consumers could read before each truncation
}

type epochStart struct {
	epoch  int32
	offset int64
}

type originBatch struct {
	record.Batch
	records []originRecord
	txn     *originTxn // or nil
}

type originTxn struct {
	producer, first, marker int64
	aborted                 bool
}

// originRecord is what a copy must keep of a record.
type originRecord struct {
	offset, timestamp int64
	text              string
}

func recordsOf(b record.Batch) (all []originRecord, err error) {
	for r, err := range b.Records(record.DefaultDecompressLimits()) {
		if err != nil {
			return nil, err
		}
		all = append(all, originRecord{r.Offset, r.Timestamp, fmt.Sprintf("%s=%s%s", r.Key, r.Value, r.Headers)})
	}
	return all, nil
}

func newOrigin(c *cluster) *origin {
	o := &origin{c: c, rand: c.seed.stream(originName), topicID: [16]byte{1}, changed: make(chan struct{})}
	o.addPartition(oneOf[int64](o.rand, 0, 7, 5_000_000_000))
	o.addPartition(0)
	for range 10 {
		o.write(o.logs[0])
	}
	return o
}

// change runs f under the lock, and wakes the fetches.
func (o *origin) change(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
	close(o.changed)
	o.changed = make(chan struct{})
}

func (o *origin) addPartition(start int64) {
	l := &originLog{start: start, end: start, committed: start, open: map[int64]*originTxn{}}
	o.elect(l)
	o.logs = append(o.logs, l)
}

func (o *origin) elect(l *originLog) {
	l.leader, l.epoch = o.rand.Int32N(2), l.epoch+1
	l.epochs = append(l.epochs, epochStart{l.epoch, l.end})
}

// write adds a batch of one of three transactional producers or of an idempotent one, or ends a transaction.
func (o *origin) write(l *originLog) {
	producer := o.rand.Int64N(4)
	if l.open[producer] != nil && o.rand.IntN(3) > 0 {
		o.finish(l, l.open[producer])
	} else {
		o.produce(l, producer)
	}
}

func (o *origin) produce(l *originLog, producer int64) {
	b := record.NewBuilder()
	b.SetProducer(producer, 0, l.sequence(producer))
	if producer > 0 {
		b.SetTransactional()
		if l.open[producer] == nil {
			l.open[producer] = &originTxn{producer: producer, first: l.end}
		}
	}
	for range 1 + o.rand.IntN(3) {
		o.written++
		b.Add(time.Now().UnixMilli()-o.rand.Int64N(1000), fmt.Append(nil, "k", o.written%7), fmt.Append(nil, "o", o.written), record.Header{Key: "h", Value: []byte("v")})
	}
	l.append(b.Bytes(), l.open[producer])
}

func (l *originLog) sequence(producer int64) (next int32) {
	for _, b := range l.batches {
		if b.ProducerID() == producer {
			next += int32(len(b.records))
		}
	}
	return next
}

func (o *origin) finish(l *originLog, t *originTxn) {
	marker := record.Marker{Type: oneOf(o.rand, record.Commit, record.Abort)}
	t.marker, t.aborted = l.end, marker.Type == record.Abort
	l.append(record.NewMarker(marker, t.producer, 0, time.Now().UnixMilli()), t)
	delete(l.open, t.producer)
}

// finishAll ends the open transactions.
func (o *origin) finishAll(l *originLog) {
	for producer := range int64(4) {
		if t := l.open[producer]; t != nil {
			o.finish(l, t)
		}
	}
}

func (l *originLog) append(b record.Batch, t *originTxn) {
	b.SetBaseOffset(l.end)
	b.SetLeaderEpoch(l.epoch)
	stored := originBatch{Batch: b, txn: t}
	if !b.IsControl() {
		stored.records, _ = recordsOf(b) // it was just built
	}
	l.batches, l.end = append(l.batches, stored), b.LastOffset()+1
}

func (l *originLog) stable() int64 {
	stable := l.end
	for _, t := range l.open {
		stable = min(stable, t.first)
	}
	return stable
}

// visible returns all that a read_committed consumer has ever been able to read of this history.
func (l *originLog) visible() (all []originRecord) {
	for _, b := range l.batches {
		if b.BaseOffset() < l.stable() && (b.txn == nil || !b.txn.aborted) {
			all = append(all, b.records...)
		}
	}
	return all
}

// truncate replaces the end of a log, from the batch with an offset on, by a longer one. A source that was restored from a
// backup does that within the same epochs.
func (o *origin) truncate(l *originLog, offset int64, sameEpochs bool) {
	o.finishAll(l)
	l.lost = append(l.lost, l.visible())
	cut, end := slices.IndexFunc(l.batches, func(b originBatch) bool { return b.LastOffset() >= offset }), l.end
	l.end, l.batches = l.batches[cut].BaseOffset(), l.batches[:cut]
	if !sameEpochs {
		l.epochs = slices.DeleteFunc(l.epochs, func(e epochStart) bool { return e.offset >= l.end })
		o.elect(l)
	}
	for l.end < end+5 {
		o.produce(l, 0)
	}
	o.elect(l)
}

// read answers a read_committed fetch, and may end with a part of a batch.
func (l *originLog) read(offset int64, maxBytes int) (f kmsg.FetchResponseTopicPartition) {
	f.LogStartOffset, f.LastStableOffset, f.HighWatermark = l.start, l.stable(), l.end
	for _, b := range l.batches {
		if t := b.txn; t != nil && t.aborted && t.first == b.BaseOffset() && t.marker >= offset {
			f.AbortedTransactions = append(f.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: t.producer, FirstOffset: t.first})
		}
		if b.LastOffset() >= offset && b.BaseOffset() < f.LastStableOffset {
			if len(f.RecordBatches) == 0 {
				maxBytes = max(maxBytes, len(b.Batch))
			}
			f.RecordBatches = append(f.RecordBatches, b.Batch[:min(len(b.Batch), maxBytes-len(f.RecordBatches))]...)
		}
	}
	return f
}

// epochEnd answers OffsetForLeaderEpoch as Kafka does.
func (l *originLog) epochEnd(epoch int32) (int32, int64) {
	switch next := slices.IndexFunc(l.epochs, func(e epochStart) bool { return e.epoch > epoch }); {
	case epoch == l.epoch:
		return epoch, l.end
	case next < 0:
		return -1, -1
	case next == 0:
		return epoch, l.epochs[0].offset
	default:
		return l.epochs[next-1].epoch, l.epochs[next].offset
	}
}
