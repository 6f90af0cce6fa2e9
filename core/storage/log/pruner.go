package log

import (
	"github.com/quorate/quorate/core/storage/log/compaction"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// pruner removes records from a log: from its end (truncate.go), from its start (retention.go) and from
// its middle (clean_swap.go). It is part of the maintainer.
//
// Each operation first records on disk that records may be missing, so that a crash leaves a shorter
// log rather than a damaged one.
type pruner struct {
	dir     *directory
	health  *health
	journal *journal
	pub     *published
	reader  *reader
	writer  *writer
	syncer  *syncer

	truncations int                 // lets a compaction detect that its input is stale
	generation  int64               // see Piece.Generation; it starts at the time of Open, so that none repeats
	markers     *compaction.Markers // left by the last compaction; nil if there was none since Open
	impasse     *impasse            // nil unless the last compaction skipped a segment
}

// uncommit syncs the files and commits a barrier, so that recovery never replays old frames over what
// the caller changes next. The caller holds writer.mu.
func (p *pruner) uncommit() error {
	if p.journal.participant == nil {
		return nil
	}
	if err := p.syncer.sync(); err != nil {
		return err
	}
	return p.journal.barrier()
}

// beginShrink durably records that the log may become shorter.
func (p *pruner) beginShrink(c logfile.Checkpoint) error {
	p.writer.cleanMarker, p.syncer.marked = p.writer.cleanMarker || p.syncer.marked, false // they are one file
	if err := p.writer.removeCleanMarker(); err != nil {
		return err
	}
	if err := p.dir.sync(); err != nil {
		return err
	}
	return p.syncer.saveCheckpoint(c)
}

// publishShrunk publishes a shorter view. Call it before cutting files, so that readers of the old
// view notice and retry.
func (p *pruner) publishShrunk(v *view, end int64) {
	p.truncations++
	p.generation++
	p.pub.end.Store(end) // first: with the old end, the new view would seem to have lost records
	p.pub.view.Store(v)
	p.pub.durable.Store(min(p.pub.durable.Load(), end))
	p.syncer.flushed = min(p.syncer.flushed, end)
}
