package load

import (
	"context"
	"errors"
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
	faults     Faults
}

// account is one partition's part of the ledger. Records are identified by their number, which
// grows within a partition.
type account struct {
	acked    map[int64]int64 // offset to number: acknowledged, not read yet
	read     map[int64]int64 // offset to number: read, not acknowledged yet
	position int64           // the next offset that will be read
	last     int64           // the largest number that was read
}

func newLedger(partitions int) *ledger {
	l := &ledger{partitions: make([]account, partitions)}
	for p := range l.partitions {
		l.partitions[p] = account{acked: map[int64]int64{}, read: map[int64]int64{}, last: -1}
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
		l.faults.Lost++
		return
	}
	a.acked[offset] = number
}

// consume notes that a record was read. Offsets come in ascending order.
func (l *ledger) consume(partition int32, offset, number int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := &l.partitions[partition]
	if offset < a.position {
		return // read again after a change of leader
	}
	for ; a.position < offset; a.position++ {
		l.miss(a)
	}
	if number <= a.last {
		l.faults.Doubled++
	}
	a.last = max(a.last, number)
	switch promised, ok := a.acked[offset]; {
	case !ok:
		a.read[offset] = number
	case promised != number:
		l.miss(a)
	default:
		delete(a.acked, offset)
	}
	a.position = offset + 1
}

// miss records that the acknowledged record at the position is missing.
func (l *ledger) miss(a *account) {
	if _, ok := a.acked[a.position]; ok {
		delete(a.acked, a.position)
		l.faults.Lost++
	}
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

func (l *ledger) broken() Faults {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.faults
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
func (l *ledger) follow(ctx context.Context, bootstrap []string, topic string) error {
	offsets := map[int32]kgo.Offset{}
	for p := range l.partitions {
		offsets[int32(p)] = kgo.NewOffset().AtStart()
	}
	client, err := kgo.NewClient(append(clientOptions(bootstrap),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: offsets}),
		kgo.FetchMaxWait(100*time.Millisecond),
	)...)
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
	l.faults.Lost += int(lost.ConsumedTo - lost.ResetTo)
	l.partitions[lost.Partition].position = lost.ResetTo
}
