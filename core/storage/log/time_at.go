package log

import "github.com/quorate/quorate/protocol/record"

const (
	// maxPassed bounds the batches that one call of TimeAt passes.
	maxPassed = 20_000
	// lookupCost is how many batches a search of the transaction index counts for.
	lookupCost = 10
)

// Ahead is what a consumer at some offset gets next.
type Ahead struct {
	// Next is the consumer's offset, or a later one if it has aborted records to skip. It gets no record in between.
	Next int64
	// Found is set if there is a batch with records for it, and Timestamp is that batch's largest, in milliseconds.
	Found     bool
	Timestamp int64
	// Unfinished is set if the search has reached its limit. It may be continued from Next.
	Unfinished bool
}

// TimeAt finds the first batch before upTo that has records for a consumer at offset from. It passes transaction markers,
// empty batches and, with committed, aborted transactions. It reads nothing but batch headers and the transaction index,
// and verifies no checksum, so the result is good enough only for monitoring.
func (l *Log) TimeAt(from, upTo int64, committed bool) (ahead Ahead, err error) {
	err = l.reader.stable(func(v *view) (err error) {
		from, upTo := max(from, l.pub.start.Load()), min(upTo, l.pub.end.Load())
		w := &lookahead{log: l, committed: committed, left: maxPassed, Next: from}
		for i := v.covering(from); from < upTo && i < len(v.segments) && v.segments[i].base < upTo && !w.done() && err == nil; i++ {
			err = w.walk(v.segments[i], from, upTo)
		}
		ahead = w.Ahead
		return err
	})
	return ahead, err
}

// lookahead is one search of TimeAt.
type lookahead struct {
	Ahead
	log       *Log
	committed bool
	left      int
	aborted   map[int64]int64 // by producer id, the marker of the latest aborted transaction that was met
}

func (w *lookahead) done() bool { return w.Found || w.Unfinished }

func (w *lookahead) walk(s *segment, from, upTo int64) error {
	sc := s.headers(0, s.size.Load())
	defer sc.Release()
	b, _, err := s.find(from, sc)
	for ; err == nil && b != nil && b.BaseOffset() < upTo; b, _, err = sc.Next() {
		if w.Found, err = w.isReadable(b); err != nil {
			return err
		}
		if w.Found {
			w.Timestamp = b.MaxTimestamp()
			return nil
		}
		if w.aborted != nil {
			w.Next = b.LastOffset() + 1
		}
		w.left--
		if w.left <= 0 {
			w.Unfinished = true
			return nil
		}
	}
	return err
}

// isReadable reports whether the consumer gets records from a batch.
func (w *lookahead) isReadable(b record.Batch) (bool, error) {
	switch marker, met := w.aborted[b.ProducerID()]; {
	case b.Count() == 0 || b.IsControl():
		return false, nil
	case !w.committed || !b.IsTransactional():
		return true, nil
	case met && b.BaseOffset() < marker:
		return false, nil
	}
	w.left -= lookupCost
	around, err := w.log.AbortedTransactions(b.BaseOffset(), b.BaseOffset()+1)
	if err != nil {
		return false, err
	}
	for _, a := range around {
		if a.ProducerID != b.ProducerID() {
			continue
		}
		if w.aborted == nil {
			w.aborted = map[int64]int64{}
		}
		w.aborted[a.ProducerID] = a.Last
		return false, nil
	}
	return true, nil
}
