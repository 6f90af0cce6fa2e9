package verifiableload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Faults counts violated guarantees.
type Faults struct {
	Lost    int // acknowledged but missing
	Doubled int // duplicated or out of order
}

// ledger compares what was acknowledged with what can be read. It holds only the records that are
// acknowledged or read but not both, so it stays small however long the load runs.
type ledger struct {
	mu         sync.Mutex
	partitions []account
}

// account is one partition's part of the ledger. Records are identified by their number, which
// grows within a partition for each producer.
type account struct {
	acked    map[int64]int64 // offset to number: acknowledged, not read yet
	read     map[int64]int64 // offset to number: read, not acknowledged yet
	position int64           // the next offset that will be read
	last     []int64         // by producer: the largest number that was read
	faults   Faults
	first    error // describes the first fault
}

func newLedger(partitions, producers int) *ledger {
	l := &ledger{partitions: make([]account, partitions)}
	for p := range l.partitions {
		l.partitions[p] = account{acked: map[int64]int64{}, read: map[int64]int64{}, last: slices.Repeat([]int64{-1}, producers)}
	}
	return l
}

// acknowledge notes that the cluster has promised to keep a record at an offset.
func (l *ledger) acknowledge(partition int32, offset, number int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := &l.partitions[partition]
	if found, ok := a.read[offset]; ok && found == number {
		delete(a.read, offset)
		return
	}
	if offset < a.position { // the offset held a different record, or none
		a.lose(offset, number)
		return
	}
	a.miss(offset) // an offset that is promised again has lost its first record
	a.acked[offset] = number
}

// consume notes that a record was read.
func (l *ledger) consume(partition int32, offset, number int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a := &l.partitions[partition]; offset >= a.position { // or else it is read again after a change of leader
		a.consume(offset, number)
	}
}

// consume notes a record at or after the position.
func (a *account) consume(offset, number int64) {
	for ; a.position < offset; a.position++ {
		a.miss(a.position)
	}
	last := &a.last[number%int64(len(a.last))]
	if number <= *last {
		a.faults.Doubled++
		a.first = cmp.Or(a.first, fmt.Errorf("record %d at offset %d is duplicated or out of order: it follows record %d", number, offset, *last))
	}
	*last = max(*last, number)
	switch promised, ok := a.acked[offset]; {
	case !ok:
		a.read[offset] = number
	case promised != number:
		a.miss(offset)
	default:
		delete(a.acked, offset)
	}
	a.position = offset + 1
}

// miss notes that the record acknowledged at an offset, if any, is not there.
func (a *account) miss(offset int64) {
	if number, ok := a.acked[offset]; ok {
		delete(a.acked, offset)
		a.lose(offset, number)
	}
}

func (a *account) lose(offset, number int64) {
	a.faults.Lost++
	a.first = cmp.Or(a.first, fmt.Errorf("record %d was acknowledged at offset %d but is missing there", number, offset))
}

// audit reads a whole partition into a copy of its account, which must not have consumed anything.
func (l *ledger) audit(partition int32, records []*kgo.Record) error {
	l.mu.Lock()
	a := l.partitions[partition]
	a.acked, a.read, a.last = maps.Clone(a.acked), map[int64]int64{}, slices.Clone(a.last)
	l.mu.Unlock()
	for _, r := range records {
		number, ok := numberOf(r.Value)
		if !ok {
			return fmt.Errorf("offset %d holds %q, which the load did not produce", r.Offset, r.Value)
		}
		if r.Offset < a.position {
			return fmt.Errorf("offset %d follows offset %d", r.Offset, a.position-1)
		}
		a.consume(r.Offset, number)
	}
	for _, offset := range slices.Sorted(maps.Keys(a.acked)) {
		a.miss(offset)
	}
	if a.first != nil {
		return fmt.Errorf("%w (%d read, %d lost, %d duplicated or out of order)", a.first, len(records), a.faults.Lost, a.faults.Doubled)
	}
	return nil
}

// open returns the number of acknowledged records that have not been read.
func (l *ledger) open() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.partitions {
		n += len(a.acked)
	}
	return n
}

func (l *ledger) broken() (f Faults) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.partitions {
		f.Lost, f.Doubled = f.Lost+a.faults.Lost, f.Doubled+a.faults.Doubled
	}
	return f
}

// ends returns the current end of each partition's acknowledged records.
func (l *ledger) ends() []int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	ends := make([]int64, len(l.partitions))
	for p, a := range l.partitions {
		ends[p] = a.position
		for offset := range a.acked {
			ends[p] = max(ends[p], offset+1)
		}
	}
	return ends
}

// reached reports whether everything up to the end offsets has been read.
func (l *ledger) reached(ends []int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p, a := range l.partitions {
		if a.position < ends[p] {
			return false
		}
	}
	return true
}

// settle waits until everything acknowledged so far has been read, and returns the faults found so far.
func (l *ledger) settle(ctx context.Context) (Faults, error) {
	ends := l.ends()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !l.reached(ends) {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return l.broken(), ctx.Err()
		}
	}
	return l.broken(), nil
}

// follow reads the topic into the ledger until ctx ends.
func (l *ledger) follow(ctx context.Context, cfg Config) error {
	offsets := map[int32]kgo.Offset{}
	for p := range l.partitions {
		offsets[int32(p)] = kgo.NewOffset().AtStart()
	}
	client, err := cfg.connect(
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{cfg.Topic: offsets}),
		kgo.FetchMaxWait(100*time.Millisecond),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		for _, e := range fetches.Errors() {
			if lost, ok := errors.AsType[*kgo.ErrDataLoss](e.Err); ok {
				l.truncated(lost)
			} else if ctx.Err() == nil && !kerr.IsRetriable(e.Err) && !kgo.IsRetryableBrokerErr(e.Err) {
				return e.Err
			}
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if n, ok := numberOf(r.Value); ok {
				l.consume(r.Partition, r.Offset, n)
			}
		})
	}
	return nil
}

// truncated records that a partition now ends below its read position. The records in between were visible to consumers
// and are lost.
func (l *ledger) truncated(lost *kgo.ErrDataLoss) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.partitions[lost.Partition].faults.Lost += int(lost.ConsumedTo - lost.ResetTo)
	l.partitions[lost.Partition].position = lost.ResetTo
}
