package log

import (
	"bytes"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/core/storage/wal"
)

// recovery builds a Log from a directory. It creates the parts, fills them from the files and is then
// discarded. No other goroutine can reach the parts before finish, so it needs no locks.
type recovery struct {
	*logParts

	salvage        bool      // truncate at the first damage instead of failing
	keepStart      bool      // see WithStartKept
	maxEpoch       int32     // when salvaging, a higher leader epoch counts as damage
	point          wal.Point // where scanning starts
	replayed       wal.Place // the end of the last frame replayed from the commit log
	epochsComplete bool      // the segment being scanned cannot start an unknown epoch
	txns           txnRebuild
	beforeCut      func(files []string) error // see WithBeforeCut

	// These are zero without WithTolerance.
	tolerance    *Tolerance
	markedEnd    int64 // the end in the clean-shutdown marker, whether or not that matches the log
	newEpochs    int64 // leader-epoch-checkpoint has every epoch that begins before this offset
	reachesPoint bool  // see hasPoint
}

// logParts holds a log's fixed parts in one allocation. As separate small objects they would be scattered
// among startup garbage and pin its pages, which adds up with thousands of partitions.
type logParts struct {
	log         Log
	dir         directory
	health      health
	journal     journal
	pub         published
	reader      reader
	writer      writer
	syncer      syncer
	pruner      pruner
	hooks       hooks
	producers   producer.State
	participant wal.Participant
}

func newRecovery(path string, cfg Config, log *slog.Logger, o options) *recovery {
	p := &logParts{}
	dir, h, j, pub, w, y := &p.dir, &p.health, &p.journal, &p.pub, &p.writer, &p.syncer
	seed := fnv.New64a()
	_, _ = seed.Write([]byte(path)) // writing to a hash never fails
	p.dir = directory{path: path, fsys: o.fsys, files: o.files, log: log, now: o.now, clock: o.clock, watcher: o.watcher, space: o.space, maxBatch: cfg.MaxBatchBytes}
	p.health = health{dir: dir}
	p.reader = reader{dir: dir, health: h, pub: pub, writer: w}
	p.writer = writer{
		dir: dir, health: h, journal: j, pub: pub, seed: seed.Sum64(),
		producers: p.producers.Init(cfg.producerLimits()), snapshots: snapshots{dir: dir},
	}
	w.configure(cfg)
	p.syncer = syncer{dir: dir, health: h, pub: pub, txnSums: txnSumsFile{allowed: o.txnSumsAllowed}}
	p.pruner = pruner{dir: dir, health: h, journal: j, pub: pub, reader: &p.reader, writer: w, syncer: y, generation: o.now().UnixNano()} //nolint:forbidigo // an identifier
	pub.erased.since = p.pruner.generation
	return &recovery{
		logParts: p, salvage: o.salvage, keepStart: o.keepStart, maxEpoch: o.maxEpoch, beforeCut: o.beforeCut, tolerance: o.tolerance,
		point: wal.NoPoint, txns: txnRebuild{from: none, marker: none},
	}
}

// run recovers the log in the directory, or creates it.
func (r *recovery) run(topicID *[16]byte) (err error) {
	defer func() {
		if v := r.pub.view.Load(); err != nil && v != nil {
			err = errors.Join(err, closeAll(v.segments))
		}
	}()
	if err := r.dir.fsys.MkdirAll(r.dir.path); err != nil {
		return err
	}
	if err := r.checkTopicID(topicID); err != nil {
		return err
	}
	names, err := r.recoverSwaps()
	if err != nil {
		return err
	}
	bases, err := r.sweep(names)
	if err != nil {
		return err
	}
	if r.syncer.checkpoint, err = r.readCheckpoint(bases); err != nil {
		return err
	}
	r.pub.gaps.Store(r.syncer.checkpoint.Gaps)
	if p := r.journal.participant; p != nil {
		r.point, r.replayed = p.Recovered()
	}
	start, known := r.syncer.checkpoint.Start, max(r.syncer.checkpoint.RecoveryPoint, r.point.Durable)
	proven := r.provenEnd()
	if r.salvage {
		r.point = wal.NoPoint // trust only what the scan verifies
	}
	epochs, err := r.readEpochs()
	if err != nil {
		return err
	}
	r.pub.epochs.publish(epochs)
	r.pub.epochs.dirty.Store(r.salvage)
	if !r.salvage {
		r.syncer.savedEpochs = &epochs
	}

	if err := r.openOrCreate(names, bases, proven); err != nil {
		return err
	}
	// Recovery drops an empty last epoch, and the file must reflect that now. The next leader may have
	// records of an earlier epoch at those offsets, which could be acknowledged before the file is
	// next written.
	if err := r.syncer.saveEpochs(); err != nil {
		return err
	}
	return r.reportLoss(start, known)
}

func (r *recovery) openOrCreate(names []string, bases []int64, proven wal.Place) (err error) {
	if r.tolerance != nil {
		if bases, err = r.prepareTolerance(names, bases); err != nil {
			return err
		}
	}
	if len(bases) == 0 {
		return r.create()
	}
	return r.openSegments(bases, proven)
}

// finish assembles the recovered parts into a Log and attaches it to the committer.
func (r *recovery) finish(onDurable func()) (*Log, error) {
	l := &r.log
	*l = Log{dir: &r.dir, health: &r.health, journal: &r.journal, pub: &r.pub, reader: &r.reader, writer: &r.writer, maintainer: make(chan maintainer, 1)}
	l.maintainer <- maintainer{&r.syncer, &r.pruner}
	if r.writer.cleanMarker {
		for _, s := range r.pub.view.Load().segments {
			s.closeUntilUsed()
		}
	}
	active := r.pub.view.Load().active()
	active.writtenBack = active.wholeUnits()
	if l.journal.participant == nil {
		return l, nil
	}
	r.hooks = hooks{l, onDurable}
	if err := l.journal.participant.Attach(&r.hooks, l.pub.point()); err != nil {
		return nil, errors.Join(err, closeAll(l.pub.view.Load().segments))
	}
	return l, nil
}

// checkTopicID compares the topic id with the directory's id, or writes it if there is none.
func (r *recovery) checkTopicID(want *[16]byte) error {
	if want == nil {
		return nil
	}
	have, ok, err := logfile.ReadTopicID(r.dir.fsys, r.dir.path)
	switch {
	case err != nil:
		return err
	case ok && !bytes.Equal(have[:], want[:]):
		return fmt.Errorf("%w: %x, not %x; to continue without that topic's records, move the directory out of the data directory", ErrTopicID, have, *want)
	case ok:
		return nil
	}
	// Frames are replayed only into a directory with partition.metadata. Writing the barrier first keeps
	// the records of a deleted predecessor out of the new log.
	if err := r.journal.barrier(); err != nil {
		return err
	}
	return disk.ReplaceFile(r.dir.fsys, r.dir.file(logfile.MetadataFile), logfile.EncodeTopicID(*want))
}

// sweep removes leftover files, notes the producer snapshots and transaction indexes, and returns the
// segments' base offsets in ascending order.
func (r *recovery) sweep(names []string) (bases []int64, err error) {
	for _, name := range names {
		if base, ok := logfile.ParseName(name, logfile.LogSuffix); ok {
			bases = append(bases, base)
		}
		if offset, ok := logfile.ParseName(name, logfile.SnapshotSuffix); ok {
			r.writer.snapshots.offsets = append(r.writer.snapshots.offsets, offset)
		}
		if from, ok := logfile.ParseName(name, logfile.ReplaySuffix); ok {
			r.pub.replay.Store(&pendingReplay{from, none})
			r.dir.alert()
		}
		if base, ok := logfile.ParseName(name, logfile.TxnIndexSuffix); ok {
			r.txns.files = append(r.txns.files, base)
		}
	}
	r.txns.hasSums = slices.Contains(names, logfile.TxnSumsFile)
	slices.Sort(bases)
	slices.Sort(r.writer.snapshots.offsets)
	for _, name := range names {
		if !leftOver(name, bases) {
			continue
		}
		if err := disk.RemoveIfThere(r.dir.fsys, r.dir.file(name)); err != nil {
			return nil, err
		}
	}
	return bases, nil
}

// leftOver reports whether a file is temporary, marked for deletion, part of an unfinished compaction,
// or an index without a segment. By now, every swap that could be completed has been.
func leftOver(name string, bases []int64) bool {
	if !logfile.IsOwn(name) {
		return false
	}
	for _, suffix := range []string{disk.TmpSuffix, logfile.DeletedSuffix, logfile.CleanedSuffix, logfile.SwapSuffix} {
		if strings.HasSuffix(name, suffix) {
			return true
		}
	}
	for _, suffix := range []string{logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix} {
		if base, ok := logfile.ParseName(name, suffix); ok {
			_, there := slices.BinarySearch(bases, base)
			return !there
		}
	}
	return false
}

// create creates the first segment of an empty log at its start offset.
func (r *recovery) create() error {
	start := r.syncer.checkpoint.Start
	if known := r.knownEnd(); known > start {
		return &CorruptError{
			File:   r.dir.offsetFile(start, logfile.LogSuffix),
			Reason: fmt.Sprintf("records up to offset %d were on stable storage, but no segment exists", known),
		}
	}
	if err := r.writer.keepSeed(start); err != nil {
		return err
	}
	if err := disk.RemoveIfThere(r.dir.fsys, r.dir.file(logfile.CleanFile)); err != nil {
		return err
	}
	s, err := r.dir.createSegment(start)
	if err != nil {
		return err
	}
	r.pub.view.Store(&view{[]*segment{s}})
	r.pub.epochs.truncateEnd(start)
	r.publishBounds(start, start)
	if r.salvage {
		c := r.syncer.checkpoint
		c.RecoveryPoint, c.Clean = start, min(c.Clean, start)
		// The epochs come first: with the new checkpoint, the next Open would trust those of the lost records.
		if err := r.syncer.saveEpochs(); err != nil {
			return err
		}
		if err := r.syncer.saveCheckpoint(c); err != nil {
			return err
		}
	}
	// Make the directory's name durable, then the segment's.
	if err := r.dir.fsys.SyncDir(filepath.Dir(r.dir.path)); err != nil {
		return err
	}
	return r.dir.sync()
}

// publishBounds sets the start and end of the recovered log, all of which counts as durable.
func (r *recovery) publishBounds(start, end int64) {
	r.pub.start.Store(start)
	r.pub.end.Store(end)
	r.pub.durable.Store(end)
	r.syncer.flushed = end
	r.writer.fence = max(r.writer.fence, r.pub.epochs.latest())
}
