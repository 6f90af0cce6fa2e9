package records

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol/record"
)

// Kind is a record's part in a transaction.
type Kind string

// The kinds of record.
const (
	Plain     Kind = "" // outside of any transaction
	Committed Kind = "committed"
	Aborted   Kind = "aborted"
	// Pending is a record of a transaction that is open, or that follows an open one in the partition.
	Pending      Kind = "pending"
	CommitMarker Kind = "commit marker"
	AbortMarker  Kind = "abort marker"
	OtherControl Kind = "control record"
)

// IsControl reports whether a broker wrote the record. Consumers never receive such records.
func (k Kind) IsControl() bool { return k == CommitMarker || k == AbortMarker || k == OtherControl }

// abortedTransactions holds, by producer, the first offsets of the aborted transactions whose markers are yet to come.
type abortedTransactions map[int64][]int64

func abortedIn(fetched *kmsg.FetchResponseTopicPartition) abortedTransactions {
	a := abortedTransactions{}
	for _, t := range fetched.AbortedTransactions {
		a[t.ProducerID] = append(a[t.ProducerID], t.FirstOffset)
	}
	return a
}

// kindOf must be called for each batch of the response, in order.
func (a abortedTransactions) kindOf(b record.Batch, stable int64) Kind {
	begun := func(first int64) bool { return first <= b.BaseOffset() }
	switch {
	case b.IsControl():
		marker, ok, _ := b.Marker() // a damaged batch is reported when its records are read
		if !ok {
			return OtherControl
		} else if marker.Type == record.Commit {
			return CommitMarker
		}
		a[b.ProducerID()] = slices.DeleteFunc(a[b.ProducerID()], begun)
		return AbortMarker
	case !b.IsTransactional():
		return Plain
	case b.BaseOffset() >= stable:
		return Pending
	case slices.ContainsFunc(a[b.ProducerID()], begun):
		return Aborted
	}
	return Committed
}
