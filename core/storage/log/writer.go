package log

import (
	"cmp"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// writer owns the end of a log: it validates and appends batches, rolls segments, and keeps the
// producer state in step with the records. Methods that do not lock mu themselves require it.
type writer struct {
	dir     *directory
	health  *health
	journal *journal
	pub     *published
	seed    uint64 // makes segment jitter differ between logs

	mu          sync.Mutex
	cfg         Config
	fence       int32           // appends from older leader epochs are refused
	producers   *producer.State // the pointer never changes
	snapshots   snapshots
	cleanMarker bool // the clean-shutdown file exists and is accurate
}

func (w *writer) configure(cfg Config) {
	w.cfg = cfg
	w.journal.mode.Store(uint32(cfg.Sync))
	w.producers.SetLimits(cfg.producerLimits())
}

// checkEpoch returns an error unless a leader of the given epoch may write.
func (w *writer) checkEpoch(epoch int32) error {
	if err := w.health.err(); err != nil {
		return err
	}
	if epoch < w.fence {
		return fmt.Errorf("%w: got epoch %d, but the log has seen %d", ErrFencedEpoch, epoch, w.fence)
	}
	return nil
}

func (w *writer) appendAsLeader(epoch int32, batches []byte, opts AppendOptions, res *wal.Reservation) (Appended, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.checkEpoch(epoch); err != nil {
		return Appended{}, err
	}
	a, err := w.assign(epoch, batches, opts)
	if opts.Admit != nil && !a.Duplicate {
		err = w.admit(batches, opts.Admit, err)
	}
	if err != nil || a.Duplicate {
		return a, err
	}
	w.fence = epoch
	if err := w.write(batches, res, false); err != nil {
		return Appended{}, err
	}
	return a, nil
}

// admit returns the error for batches that assign has answered with invalid, which may be nil. The batches that follow a refused
// one in a producer's pipeline are out of order, but get the same refusal, which clients simply retry.
func (w *writer) admit(batches []byte, admit Admitter, invalid error) error {
	if invalid != nil && protocol.CodeOf(invalid) != protocol.OutOfOrderSequenceNumber {
		return invalid
	}
	refusal := admit(batches)
	if b := record.Batch(batches); refusal != nil && invalid == nil && b.HasProducerID() {
		w.producers.Refuse(b, w.dir.now())
	}
	return cmp.Or(refusal, invalid)
}

// storable checks that recovery would accept b, and returns its marker.
func (w *writer) storable(b record.Batch) (producer.Marker, error) {
	if b.Magic() != 2 || b.LastOffsetDelta() < 0 {
		return producer.Marker{}, protocol.Errorf(protocol.CorruptMessage, "record batch has magic %d and last offset delta %d", b.Magic(), b.LastOffsetDelta())
	}
	if len(b) > w.dir.maxBatch {
		return producer.Marker{}, protocol.Errorf(protocol.MessageTooLarge, "record batch of %d bytes exceeds the log's limit of %d", len(b), w.dir.maxBatch)
	}
	return producer.MarkerOf(b)
}

// assign validates the batches against the producer state and assigns their offsets.
func (w *writer) assign(epoch int32, batches []byte, opts AppendOptions) (Appended, error) {
	now := w.dir.now()
	a := Appended{First: w.pub.end.Load(), End: w.pub.end.Load(), LogStart: w.pub.start.Load(), MaxTimestamp: record.NoTimestamp, AppendTime: record.NoTimestamp}
	w.producers.Begin()
	for rest := batches; len(rest) > 0; {
		var b record.Batch
		var err error
		if b, rest, err = record.Next(rest); err != nil {
			return Appended{}, fmt.Errorf("append: %w", err)
		}
		m, err := w.storable(b)
		if err != nil {
			return Appended{}, err
		}
		if b.HasProducerID() {
			original, err := w.producers.Check(b, m, opts.Guard, now)
			if err != nil {
				return Appended{}, err
			}
			if original != nil {
				return w.duplicate(original, a.LogStart), nil
			}
		}
		if opts.Copied && b.BaseOffset() != a.End {
			return Appended{}, protocol.Errorf(protocol.InvalidRecord, "a copied batch starts at offset %d, but the log ends at %d", b.BaseOffset(), a.End)
		}
		b.SetBaseOffset(a.End)
		b.SetLeaderEpoch(epoch)
		if w.cfg.LogAppendTime && !opts.Copied {
			a.AppendTime = w.dir.clock.Now().UnixMilli()
			b.SetLogAppendTime(a.AppendTime)
		}
		if b.HasProducerID() {
			w.producers.Stage(b, m, a.End, now)
		}
		a.End = b.LastOffset() + 1
		a.MaxTimestamp = max(a.MaxTimestamp, b.MaxTimestamp())
	}
	w.producers.Begin() // writeRun applies the batches once they are in the file
	a.Last = a.End - 1
	return a, nil
}

// duplicate returns the result for a retry of d.
func (w *writer) duplicate(d *producer.Batch, logStart int64) Appended {
	a := Appended{
		First: d.FirstOffset(), Last: d.LastOffset, End: d.LastOffset + 1,
		LogStart: logStart, MaxTimestamp: d.Timestamp, AppendTime: record.NoTimestamp, Duplicate: true,
	}
	if w.cfg.LogAppendTime {
		a.AppendTime = d.Timestamp
	}
	return a
}

func (w *writer) appendAsFollower(batches []byte, res *wal.Reservation) (Appended, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.health.err(); err != nil {
		return Appended{}, err
	}
	end := w.pub.end.Load()
	a := Appended{First: end, End: end, LogStart: w.pub.start.Load(), MaxTimestamp: record.NoTimestamp, AppendTime: record.NoTimestamp}
	epoch := w.pub.epochs.latest()
	for rest := batches; len(rest) > 0; {
		var b record.Batch
		var err error
		if b, rest, err = record.Next(rest); err != nil {
			return Appended{}, fmt.Errorf("append: %w", err)
		}
		if _, err := w.storable(b); err != nil {
			return Appended{}, err
		}
		// Compaction keeps each segment's last batch, so no gap exceeds a segment's offset range.
		if b.BaseOffset() < a.End || b.BaseOffset() > a.End && (!w.pub.gaps.Load() || b.LastOffset()-a.End > math.MaxInt32) {
			return Appended{}, fmt.Errorf("%w: batch has offsets %d to %d, but must start at %d", ErrNotContiguous, b.BaseOffset(), b.LastOffset(), a.End)
		}
		if b.LeaderEpoch() < epoch {
			return Appended{}, fmt.Errorf("%w: batch at offset %d has epoch %d after epoch %d", ErrFencedEpoch, a.End, b.LeaderEpoch(), epoch)
		}
		epoch = b.LeaderEpoch()
		a.End = b.LastOffset() + 1
		a.MaxTimestamp = max(a.MaxTimestamp, b.MaxTimestamp())
	}
	if len(batches) > 0 {
		a.First = record.Batch(batches).BaseOffset()
	}
	a.Last = a.End - 1
	if err := w.write(batches, res, true); err != nil {
		return Appended{}, err
	}
	return a, nil
}

// write stores and publishes batches that have their offsets, rolling segments as needed.
func (w *writer) write(batches []byte, res *wal.Reservation, asFollower bool) error {
	if err := w.removeCleanMarker(); err != nil {
		return w.health.fail("remove clean-shutdown marker", err)
	}
	for len(batches) > 0 {
		if w.full(w.pub.view.Load().active(), 0, batches) {
			if err := w.roll(); err != nil {
				return w.health.fail("roll segment", err)
			}
		}
		s := w.pub.view.Load().active()
		n, err := w.writeRun(s, batches, res, asFollower)
		if err != nil {
			return w.health.fail("append", err)
		}
		size := s.size.Load()
		w.pub.pages.Appended(size-int64(n), size, asFollower)
		batches = batches[n:]
	}
	return nil
}

// writeRun writes as many batches as fit into s, and at least one. It returns their size.
func (w *writer) writeRun(s *segment, batches []byte, res *wal.Reservation, asFollower bool) (n int, err error) {
	now, at := w.dir.now(), s.size.Load()
	if at == 0 {
		s.noteFirst(batches, now)
	}
	for n == 0 || n < len(batches) && !w.full(s, n, batches[n:]) && n+record.Batch(batches[n:]).Size() <= wal.MaxAppendBytes {
		n += record.Batch(batches[n:]).Size()
	}
	if err := w.store(s, batches[:n], at, asFollower); err != nil {
		return 0, err
	}
	var end int64
	for pos := 0; pos < n; {
		b := record.Batch(batches[pos:])
		if err := s.note(b, at+int64(pos), w.cfg.IndexIntervalBytes); err != nil {
			return 0, err
		}
		if b.MaxTimestamp() < 0 {
			s.noteArrival(w.dir.clock.Now().UnixMilli())
		}
		w.pub.epochs.assign(b.LeaderEpoch(), b.BaseOffset())
		if b.HasProducerID() {
			if err := w.applyProducerBatch(s, b, now); err != nil {
				return 0, err
			}
		}
		end = b.LastOffset() + 1
		pos += b.Size()
	}
	s.size.Store(at + int64(n))
	w.pub.end.Store(end)
	w.journal.append(res, s, at, batches[:n], end)
	return n, nil
}

// store adds batches to the segment's file. They may stay in its buffer only if something else lets them survive the
// death of this process: the commit log or, on a consensus backend, the leader's file. The backend's own log does not
// count, because a cluster must be able to leave a backend that has lost it.
func (w *writer) store(s *segment, batches []byte, at int64, asFollower bool) error {
	inCommitLog := w.journal.active() && w.cfg.Sync == SyncAlways
	onLeader := asFollower && w.cfg.Sync == SyncElsewhere
	if inCommitLog || onLeader {
		return s.file.Append(batches, at)
	}
	_, err := s.file.WriteAt(batches, at)
	return err
}

// applyProducerBatch updates the producer state and the transaction index for a batch written to s.
func (w *writer) applyProducerBatch(s *segment, b record.Batch, now time.Time) error {
	aborted, ok, err := w.producers.Apply(b, now)
	if err != nil || !ok {
		return err
	}
	created, err := s.txns.append(aborted)
	if created {
		w.dir.dirty.Store(true)
	}
	return err
}

// removeCleanMarker is called before the log changes. The removal need not be synced unless the log
// shrinks, because an append changes the size that the marker records.
func (w *writer) removeCleanMarker() error {
	if !w.cleanMarker {
		return nil
	}
	w.cleanMarker = false
	return disk.RemoveIfThere(w.dir.fsys, w.dir.file(logfile.CleanFile))
}

// awaitChange waits until any change in progress has been published.
func (w *writer) awaitChange() {
	w.mu.Lock()
	defer w.mu.Unlock()
}
