package inspect

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/protocol/record"
)

// Partition prints the log in dir, one line per batch, in the format of Kafka's DumpLogSegments.
func Partition(fsys disk.FS, w io.Writer, dir string, opts Options) error {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	d := &dumper{fsys: fsys, dir: dir, w: bufio.NewWriter(w), opts: opts}
	d.partition(names)
	return d.finish()
}

// partition prints a log, given the names of its files.
func (d *dumper) partition(names []string) {
	d.state()
	var bases, snapshots []int64
	for _, name := range names {
		if base, ok := logfile.ParseName(name, logfile.LogSuffix); ok {
			bases = append(bases, base)
		}
		if offset, ok := logfile.ParseName(name, logfile.SnapshotSuffix); ok {
			snapshots = append(snapshots, offset)
		}
	}
	slices.Sort(bases)
	slices.Sort(snapshots)
	if len(bases) == 0 {
		d.problem("%s: no segments", d.dir)
	}
	end := int64(-1)
	for _, base := range bases {
		if end >= 0 && base != end {
			d.problem("%s: begins at offset %d, but the previous segment ends at %d", logfile.Name(d.dir, base, logfile.LogSuffix), base, end)
		}
		end = d.segment(base)
	}
	for _, offset := range snapshots {
		d.snapshot(offset)
	}
}

// state prints the small state files.
func (d *dumper) state() {
	if id, ok, err := logfile.ReadTopicID(d.fsys, d.dir); err != nil {
		d.problem("%w", err)
	} else if ok {
		d.file(logfile.MetadataFile, "")
		d.say("topicId", "Topic id: %s", "topicId", base64.RawURLEncoding.EncodeToString(id[:]))
	}
	if c, err := logfile.ReadCheckpoint(d.fsys, d.dir); err != nil {
		d.problem("%w", err)
	} else {
		d.file(logfile.CheckpointFile, "")
		d.say("logCheckpoint", "Log start offset: %d recovery point: %d", "logStartOffset", c.Start, "recoveryPoint", c.RecoveryPoint)
		d.gaps = c.Gaps
		if c.Gaps {
			d.say("compacted", "Compacted up to offset: %d", "compactedOffset", c.Clean)
		}
	}
	if m, ok := logfile.ReadCleanMarker(d.fsys, d.dir); ok && m.ActiveBase <= m.End { // otherwise it only records a sync
		d.file(logfile.CleanFile, "")
		d.say("cleanShutdown", "Closed cleanly at offset %d", "endOffset", m.End)
	}
	epochs, err := logfile.ReadEpochs(d.fsys, d.dir)
	if err != nil {
		d.problem("%w", err)
	}
	d.file(logfile.EpochsFile, "")
	for _, e := range epochs {
		d.say("leaderEpoch", "Leader epoch: %d startOffset: %d", "epoch", e.Epoch, "startOffset", e.Start)
	}
}

// segment prints one segment and returns the offset after its last batch.
func (d *dumper) segment(base int64) (end int64) {
	end = base
	name := logfile.Name(d.dir, base, logfile.LogSuffix)
	file, err := d.fsys.OpenFile(name, os.O_RDONLY)
	if err != nil {
		d.problem("%w", err)
		return end
	}
	defer func() {
		if err := file.Close(); err != nil {
			d.problem("%w", err)
		}
	}()
	size, err := file.Size()
	if err != nil {
		d.problem("%w", err)
		return end
	}
	d.file(filepath.Base(name), fmt.Sprintf("Log starting offset: %d\n", base))
	positions := map[int64]int64{} // position of a batch to its last offset
	markers := map[int64]record.Batch{}
	sc := &logfile.Scanner{File: file, Limit: size, MaxBatch: logfile.DefaultMaxBatch, Verify: true}
	for {
		b, at, err := sc.Next()
		if err != nil {
			d.problem("%s: %w", name, err)
			break
		}
		if b == nil {
			break
		}
		if b.BaseOffset() < end || b.BaseOffset() > end && !d.gaps {
			d.problem("%s: batch at position %d begins at offset %d instead of %d", name, at, b.BaseOffset(), end)
		}
		d.batch(b, at)
		positions[at] = b.LastOffset()
		if _, ok, err := b.Marker(); err != nil {
			d.problem("batch at position %d: %w", at, err)
		} else if ok {
			markers[b.LastOffset()] = slices.Clone(b)
		}
		end = b.LastOffset() + 1
	}
	if d.opts.Indexes {
		d.printIndexes(base)
	}
	if d.opts.Verify {
		d.offsetIndex(base, positions)
		d.timeIndex(base, end)
	}
	d.txnIndex(base, markers)
	return end
}

// batch prints one batch with the field names of Kafka's tool.
func (d *dumper) batch(b record.Batch, at int64) {
	kind := "CreateTime"
	if b.IsLogAppendTime() {
		kind = "LogAppendTime"
	}
	d.line("batch", "", "baseOffset", b.BaseOffset(), "lastOffset", b.LastOffset(), "count", b.Count(),
		"baseSequence", b.BaseSequence(), "lastSequence", b.LastSequence(), "producerId", b.ProducerID(), "producerEpoch", b.ProducerEpoch(),
		"partitionLeaderEpoch", b.LeaderEpoch(), "isTransactional", b.IsTransactional(), "isControl", b.IsControl(), "position", at,
		kind, b.MaxTimestamp(), "size", len(b), "magic", b.Magic(), "compresscodec", b.Codec(), "crc", b.CRC(), "isvalid", b.CheckCRC())
	if !d.opts.Records {
		return
	}
	for r, err := range b.Records(record.DefaultDecompressLimits()) {
		if err != nil {
			d.problem("batch at position %d: %w", at, err)
			return
		}
		d.line("record", "| ", "offset", r.Offset, kind, r.Timestamp, "keySize", sizeOf(r.Key), "valueSize", sizeOf(r.Value),
			"headers", len(r.Headers), "key", quoted(r.Key), "payload", quoted(r.Value))
	}
}

// sizeOf returns the length of a key or value, or -1 for null.
func sizeOf(b []byte) int {
	if b == nil {
		return -1
	}
	return len(b)
}

// snapshot prints a producer snapshot.
func (d *dumper) snapshot(offset int64) {
	name := logfile.Name(d.dir, offset, logfile.SnapshotSuffix)
	b, err := disk.ReadFile(d.fsys, name)
	if err != nil {
		d.problem("%w", err)
		return
	}
	ps := producer.NewState(producer.Limits{Max: math.MaxInt})
	if err := ps.Load(b, time.Time{}); err != nil {
		d.problem("%s: %w", name, err)
		return
	}
	d.file(filepath.Base(name), "")
	for _, p := range ps.Describe() {
		d.line("producer", "", "producerId", p.ID, "producerEpoch", p.Epoch, "coordinatorEpoch", p.CoordinatorEpoch,
			"currentTxnFirstOffset", p.CurrentTxnFirst, "lastTimestamp", p.LastTimestamp, "lastSequence", p.LastSequence,
			"lastOffset", p.LastOffset, "batches", len(ps.Batches(p.ID)))
	}
}
