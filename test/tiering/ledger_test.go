//go:build integration

package tiering

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/test/must"
)

const (
	valueBytes = 1024
	// roundBytes is what one round of a ledger adds to each partition.
	roundBytes = 96 * valueBytes
	aborted    = "aborted"
)

// ledger writes transactions, and remembers the acknowledged records. Their values begin with the partition's number.
type ledger struct {
	site
	topic   string
	writers [2]*kgo.Client
	rounds  int
	clock   time.Time
	records [partitions][]*kgo.Record
}

func (s site) ledger(topic string) *ledger {
	l := &ledger{site: s, topic: topic, clock: time.Now().Add(45 * time.Minute)} // ahead of the markers, which lookups would find
	l.connect()
	return l
}

func (l *ledger) connect() {
	for i := range l.writers {
		l.writers[i] = l.client(kgo.TransactionalID(fmt.Sprint(l.topic, i)), kgo.TransactionTimeout(5*time.Minute), kgo.DefaultProduceTopic(l.topic),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	}
}

// write adds rounds of two interleaved transactions, each of which spans segments. Every third transaction is aborted.
func (l *ledger) write(rounds int) {
	l.t.Helper()
	const turns = 6
	for range rounds {
		l.rounds++
		commits := func(writer int) bool { return (l.rounds+writer)%3 != 0 }
		for _, w := range l.writers {
			must.NoError(l.t, w.BeginTransaction())
		}
		for turn := range turns {
			l.produce(l.writers[turn%2], roundBytes/valueBytes/turns, commits(turn%2))
		}
		for i, w := range l.writers {
			must.NoError(l.t, w.EndTransaction(step(l.t), kgo.TransactionEndTry(commits(i))))
		}
	}
}

func (l *ledger) produce(w *kgo.Client, each int, commit bool) {
	l.t.Helper()
	var batch []*kgo.Record
	for range each {
		l.clock = l.clock.Add(time.Millisecond)
		for p := range int32(partitions) {
			value := fmt.Sprint(p, " ", len(l.records[p]), " ", strings.Repeat(rand.Text(), 40))[:valueBytes]
			r := &kgo.Record{Partition: p, Timestamp: l.clock, Value: []byte(value)}
			if !commit {
				r.Key = []byte(aborted)
			}
			batch, l.records[p] = append(batch, r), append(l.records[p], r)
		}
	}
	must.NoError(l.t, w.ProduceSync(step(l.t), batch...).FirstErr())
}

// expected returns the values that a consumer must see.
func (l *ledger) expected(committedOnly bool) (values [partitions][]string) {
	for p, records := range l.records {
		for _, r := range records {
			if !committedOnly || string(r.Key) != aborted {
				values[p] = append(values[p], string(r.Value))
			}
		}
	}
	return values
}

// verify reads the topic at both isolation levels, and looks up offsets by time.
func (l *ledger) verify() {
	l.t.Helper()
	for _, committedOnly := range []bool{true, false} {
		must.NoError(l.t, l.franz(committedOnly).readTo(step(l.t), 100))
	}
	admin, records := kadm.NewClient(l.client()), l.records[0]
	for _, r := range []*kgo.Record{records[0], records[len(records)/3], records[len(records)-1]} {
		listed, err := admin.ListOffsetsAfterMilli(step(l.t), r.Timestamp.UnixMilli(), l.topic)
		must.NoError(l.t, errors.Join(err, listed.Error()))
		if got := listed[l.topic][0].Offset; got != r.Offset {
			l.t.Errorf("the time of offset %d leads to offset %d", r.Offset, got)
		}
	}
}

// forget drops the records before an offset.
func (l *ledger) forget(partition int32, before int64) {
	at, _ := slices.BinarySearchFunc(l.records[partition], before, func(r *kgo.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
	l.records[partition] = l.records[partition][at:]
}

func (l *ledger) deleteBefore(partition int32, offset int64) {
	l.t.Helper()
	deleted, err := kadm.NewClient(l.client()).DeleteRecords(step(l.t), kadm.Offsets{l.topic: {partition: {Topic: l.topic, Partition: partition, At: offset}}})
	must.NoError(l.t, errors.Join(err, deleted.Error()))
	l.forget(partition, offset)
}
