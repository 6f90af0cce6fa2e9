package log

import (
	"math"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
)

type (
	// Producer describes one idempotent producer.
	Producer = producer.Info
	// TransactionGuard rejects batches and markers that were delayed past the end of their transaction.
	TransactionGuard = producer.TransactionGuard
	// AbortedTransaction is a range of one producer's records that read_committed consumers skip.
	AbortedTransaction = producer.AbortedTransaction
)

// Producers returns all known producers, sorted by ID.
func (l *Log) Producers() []Producer { return l.writer.describeProducers() }

// InTransaction reports whether a producer has an open transaction with records in this log.
func (l *Log) InTransaction(producerID int64, epoch int16) bool {
	return l.writer.inTransaction(producerID, epoch)
}

// KnowsProducer reports whether the log remembers a producer. Any other may start at any sequence.
func (l *Log) KnowsProducer(producerID int64) bool { return l.writer.knowsProducer(producerID) }

// ExpireProducers forgets producers that have been idle for ProducerExpiry and have no open transaction.
// Their next batch is treated as coming from a new producer. Appends wait while it runs.
func (l *Log) ExpireProducers() { l.writer.expireProducers() }

// LastStable returns the last stable offset for a high watermark. Every transaction before it is
// decided, so read_committed consumers may read up to it. It is never before Start, even if the first
// records of an open transaction were deleted.
//
// The caller must load the high watermark before the call. The high watermark must never decrease,
// except to an offset at which the log is about to be truncated.
func (l *Log) LastStable(highWatermark int64) int64 {
	return max(l.writer.producers.LastStable(highWatermark), min(l.Start(), highWatermark))
}

// DecideTransactions frees the state of transactions whose markers are below the high watermark. Call it
// whenever the high watermark advances.
func (l *Log) DecideTransactions(highWatermark int64) { l.writer.producers.Decide(highWatermark) }

// OpenTransactions returns the number of transactions that have records but no marker.
func (l *Log) OpenTransactions() int { return l.writer.producers.OpenTransactions() }

func (w *writer) describeProducers() []Producer {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.producers.Describe()
}

func (w *writer) inTransaction(producerID int64, epoch int16) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.producers.InTransaction(producerID, epoch)
}

func (w *writer) knowsProducer(producerID int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.producers.Knows(producerID, w.dir.now())
}

func (w *writer) expireProducers() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.producers.Expire(w.dir.now())
}

// none stands for "no such offset" where the lowest of several offsets is wanted.
const none = math.MaxInt64

// restoreProducers rebuilds the producer state for the current end of the log, from the newest readable
// snapshot at or before offset latest and the batches after it. It writes a snapshot at the base of each
// segment that it enters, and calls aborted for each abort marker that it replays.
func (w *writer) restoreProducers(latest int64, aborted func(*segment, AbortedTransaction)) error {
	if err := w.snapshots.removeBeyond(w.pub.end.Load()); err != nil {
		return err
	}
	_, err := w.replayProducers(latest, aborted)
	return err
}

// replayProducers does the work of restoreProducers. flaw describes the damage that it had to pass.
func (w *writer) replayProducers(latest int64, aborted func(*segment, AbortedTransaction)) (flaw pendingReplay, err error) {
	segments, end := w.pub.view.Load().segments, w.pub.end.Load()
	state := producer.NewState(w.cfg.producerLimits())
	from, err := w.snapshots.load(state, latest)
	if err != nil {
		return flaw, err
	}
	from, flaw = max(from, segments[0].base), pendingReplay{none, none}
	for i, s := range segments {
		bound := segmentEnd(segments, i, end)
		if bound <= from {
			continue
		}
		if s.base > from {
			if err := w.snapshots.take(state, s.base, true); err != nil {
				return flaw, err
			}
		}
		err := w.pub.replaySegment(s, bound, segmentReplay{
			from: from, upTo: none, state: state,
			aborted: func(a AbortedTransaction) { aborted(s, a) },
			blank:   func() {},
			damaged: func(d Damage) error {
				s.report(d)
				flaw.from = min(flaw.from, s.base)
				if state.OpenTransactions() > 0 {
					flaw.undecided = min(flaw.undecided, state.LastStable(d.From))
				}
				return w.requireReplay(flaw.from, flaw.undecided)
			},
		})
		if err != nil {
			return flaw, err
		}
	}
	w.producers.Replace(state)
	return flaw, nil
}

// A segmentReplay applies the offsets [from, upTo) of a segment to a producer state.
type segmentReplay struct {
	from, upTo int64
	state      *producer.State
	aborted    func(AbortedTransaction) // called for each aborted transaction
	blank      func()                   // for each batch that stands for skipped offsets
	damaged    func(Damage) error       // for what cannot be read
}

// replaySegment carries out a replay of s, which ends at offset bound.
func (p *published) replaySegment(s *segment, bound int64, r segmentReplay) error {
	batches, now := p.walk(s, bound), s.dir.now()
	defer batches.release()
	return s.corrupt(batches.each(r.from, func(st stride) (_ bool, err error) {
		more := batches.offset < r.upTo
		if st.damage != nil {
			return more, r.damaged(*st.damage)
		}
		b := st.batch
		if isBlank(b) {
			r.blank()
		}
		if b.BaseOffset() < r.from || b.BaseOffset() >= r.upTo || !b.HasProducerID() {
			return more, nil
		}
		if b.IsControl() { // the walk has the header only
			if b, err = batches.sc.Bytes(st.at, b.Size()); err != nil {
				return false, err
			}
		}
		a, ok, err := r.state.Apply(b, now)
		if err != nil { // an append would have refused this batch
			return false, &logfile.Damage{Pos: st.at, Reason: err.Error()}
		}
		if ok {
			r.aborted(a)
		}
		r.state.Decide(none)
		return more, nil
	}))
}
