package tiering

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
)

// aborts ends the transactions that are open at the end of the chunks, when no log has the later records. They must be
// aborted here: their coordinator may not know them, and the chunks count them as committed although some of their records
// may be lost.
type aborts struct {
	end     int64 // of the chunks, and the offset of the first marker
	entries []producer.AbortedTransaction
	markers []byte
	// reversed lists the transactions whose commit markers become abort markers, sorted by the marker's offset.
	reversed []producer.AbortedTransaction
}

func producersOf(t *remotelog.Trailer, now time.Time) (*producer.State, error) {
	state := producer.NewState(producer.Limits{Expiry: never, Max: math.MaxInt})
	if err := state.Load(t.Producers, now); err != nil {
		return nil, fmt.Errorf("read the producers of %s: %w", t.Name, err)
	}
	return state, nil
}

func abortsAt(head *remotelog.Trailer, leaderEpoch int32, now time.Time) (*aborts, error) {
	a := &aborts{end: head.End}
	if len(producer.OpenIn(head.Producers)) == 0 {
		return a, nil
	}
	state, err := producersOf(head, now)
	if err != nil {
		return nil, err
	}
	open := slices.DeleteFunc(state.Describe(), func(p producer.Info) bool { return p.CurrentTxnFirst < 0 })
	slices.SortFunc(open, func(a, b producer.Info) int { return cmp.Compare(a.CurrentTxnFirst, b.CurrentTxnFirst) })
	for i, p := range open {
		offset := head.End + int64(i)
		stable := offset + 1
		if i+1 < len(open) {
			stable = open[i+1].CurrentTxnFirst
		}
		marker := record.NewMarker(record.Marker{Type: record.Abort, CoordinatorEpoch: max(0, p.CoordinatorEpoch)}, p.ID, p.Epoch, head.Newest)
		marker.SetBaseOffset(offset)
		marker.SetLeaderEpoch(leaderEpoch)
		a.markers = append(a.markers, marker...)
		a.entries = append(a.entries, producer.AbortedTransaction{ProducerID: p.ID, First: p.CurrentTxnFirst, Last: offset, LastStable: stable})
	}
	return a, nil
}

// in returns the transactions that overlap the offsets [from, end).
func (a *aborts) in(from, end int64) []producer.AbortedTransaction {
	if a == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Concat(a.reversed, a.entries), func(x producer.AbortedTransaction) bool { return x.Last < from || x.First >= end })
}

func byMarker(a, b producer.AbortedTransaction) int { return cmp.Compare(a.Last, b.Last) }

// count returns the number of markers to append.
func (a *aborts) count() int64 {
	if a == nil {
		return 0
	}
	return int64(len(a.entries))
}

// applyTo adds these aborts to a trailer, and removes those whose markers were in the lost part of the log.
func (a *aborts) applyTo(t *remotelog.Trailer) {
	t.Aborted = slices.DeleteFunc(slices.Clone(t.Aborted), func(x producer.AbortedTransaction) bool { return x.Last >= a.end })
	t.Aborted = append(t.Aborted, a.in(t.Base, t.End)...)
	slices.SortFunc(t.Aborted, byMarker)
}

// reverse returns a source with the markers of the reversed transactions replaced. A consumer skips a producer's
// records until it meets an abort marker.
func (a *aborts) reverse(source remotelog.Source) remotelog.Source {
	return func(from int64) (block []byte, _ error) {
		batches, err := source(from)
		if err != nil || len(a.reversed) == 0 {
			return batches, err
		}
		for b, err := range record.Split(batches) {
			if err != nil {
				return nil, err
			}
			if _, ok := slices.BinarySearchFunc(a.reversed, producer.AbortedTransaction{Last: b.BaseOffset()}, byMarker); ok {
				marker := record.NewMarker(record.Marker{Type: record.Abort}, b.ProducerID(), b.ProducerEpoch(), b.FirstTimestamp())
				marker.SetBaseOffset(b.BaseOffset())
				marker.SetLeaderEpoch(b.LeaderEpoch())
				b = marker
			}
			block = append(block, b...)
		}
		return block, nil
	}
}

// after returns a source that ends with the markers.
func (a *aborts) after(source remotelog.Source) remotelog.Source {
	return func(from int64) ([]byte, error) {
		batches, err := source(from)
		if err == nil && len(batches) == 0 && from <= a.end {
			return a.markers, nil
		}
		return batches, err
	}
}

// abortIn replaces the chunks that have records of the transactions by copies that list them as aborted.
func (t *turn) abortIn(ctx context.Context, lines []line, a *aborts, version int64) error {
	for i, l := range lines {
		if l.isLost() || len(a.in(l.Base, l.End)) == 0 {
			continue
		}
		next, source, err := t.prepareCopy(ctx, l.Entry, l.End, version)
		if err != nil {
			return err
		}
		a.applyTo(next)
		if err := t.put(ctx, next, a.reverse(source)); err != nil {
			return err
		}
		lines[i].Entry = next.Entry
	}
	return nil
}
