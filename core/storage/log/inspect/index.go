package inspect

import (
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/protocol/record"
)

// entries reads an index file. A missing file is not a problem: an active segment's index may exist
// only in the broker's memory.
func (d *dumper) entries(base int64, suffix string, width int) []logfile.IndexEntry {
	name := logfile.Name(d.dir, base, suffix)
	b, err := disk.ReadFile(d.fsys, name)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			d.problem("%w", err)
		}
		return nil
	}
	if len(b)%width != 0 {
		d.problem("%s: %d bytes is not a multiple of %d", name, len(b), width)
	}
	var entries []logfile.IndexEntry
	for ; len(b) >= width; b = b[width:] {
		entries = append(entries, logfile.DecodeIndexEntry(b, width))
	}
	return entries
}

// printIndexes prints the entries of both indexes of a segment.
func (d *dumper) printIndexes(base int64) {
	d.file(filepath.Base(logfile.Name(d.dir, base, logfile.IndexSuffix)), "")
	for _, e := range d.entries(base, logfile.IndexSuffix, logfile.OffsetEntrySize) {
		d.line("indexEntry", "", "offset", base+int64(e.Relative), "position", e.Position)
	}
	d.file(filepath.Base(logfile.Name(d.dir, base, logfile.TimeIndexSuffix)), "")
	for _, e := range d.entries(base, logfile.TimeIndexSuffix, logfile.TimeEntrySize) {
		d.line("timeIndexEntry", "", "timestamp", e.Timestamp, "offset", base+int64(e.Relative))
	}
}

// offsetIndex checks that every entry points to a batch and has its last offset.
func (d *dumper) offsetIndex(base int64, positions map[int64]int64) {
	name := filepath.Base(logfile.Name(d.dir, base, logfile.IndexSuffix))
	before := logfile.IndexEntry{}
	for i, e := range d.entries(base, logfile.IndexSuffix, logfile.OffsetEntrySize) {
		last, ok := positions[int64(e.Position)]
		if !ok || last != base+int64(e.Relative) {
			d.problem("%s: entry at byte %d: offset %d at position %d does not match a batch", name, i*logfile.OffsetEntrySize, base+int64(e.Relative), e.Position)
		} else if i > 0 && (e.Relative <= before.Relative || e.Position <= before.Position) {
			d.problem("%s: entry at byte %d: offset %d at position %d comes after %d at %d", name, i*logfile.OffsetEntrySize, base+int64(e.Relative), e.Position, base+int64(before.Relative), before.Position)
		}
		before = e
	}
}

// timeIndex checks that entries grow and point into the segment.
func (d *dumper) timeIndex(base, end int64) {
	name := filepath.Base(logfile.Name(d.dir, base, logfile.TimeIndexSuffix))
	last := logfile.IndexEntry{Timestamp: record.NoTimestamp}
	for i, e := range d.entries(base, logfile.TimeIndexSuffix, logfile.TimeEntrySize) {
		if e.Timestamp <= last.Timestamp || e.Relative < last.Relative || base+int64(e.Relative) >= end {
			d.problem("%s: entry at byte %d: timestamp %d or offset %d is out of order: the previous entry has %d and %d, and the segment ends at %d",
				name, i*logfile.TimeEntrySize, e.Timestamp, base+int64(e.Relative), last.Timestamp, base+int64(last.Relative), end)
		}
		last = e
	}
}

// txnIndex prints the aborted transactions whose markers are in a segment. Every entry must have a
// marker, but the marker of an empty transaction has no entry.
func (d *dumper) txnIndex(base int64, markers map[int64]record.Batch) {
	name := logfile.Name(d.dir, base, logfile.TxnIndexSuffix)
	b, err := disk.ReadFile(d.fsys, name)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			d.problem("%w", err)
		}
		return
	}
	d.file(filepath.Base(name), "")
	last := int64(-1)
	for ; len(b) >= producer.AbortedSize; b = b[producer.AbortedSize:] {
		a, err := producer.DecodeAborted(b)
		if err != nil {
			d.problem("%s: %w", name, err)
			return
		}
		d.line("abortedTransaction", "", "version", producer.AbortedVersion, "producerId", a.ProducerID, "firstOffset", a.First, "lastOffset", a.Last, "lastStableOffset", a.LastStable)
		if d.opts.Verify && (!a.Follows(last) || !a.EndedBy(markers[a.Last])) {
			d.problem("%s: an abort of producer %d at offset %d after %d, first offset %d, last stable offset %d, does not agree with the log", name, a.ProducerID, a.Last, last, a.First, a.LastStable)
		}
		last = a.Last
	}
	if len(b) > 0 {
		d.problem("%s: %d bytes remain after the last entry", name, len(b))
	}
}
