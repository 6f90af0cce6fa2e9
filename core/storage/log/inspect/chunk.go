package inspect

import (
	"bufio"
	"hash/crc32"
	"io"
	"path/filepath"

	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
)

// Chunk prints an object of tiered storage: its trailer, and its batches like those of a segment.
func Chunk(w io.Writer, name string, object io.ReaderAt, size int64, opts Options) error {
	t, err := remotelog.Inspect(object, size)
	if err != nil {
		return err
	}
	d := &dumper{dir: filepath.Dir(name), w: bufio.NewWriter(w), opts: opts}
	d.file(filepath.Base(name), "")
	d.trailer(t)
	for _, b := range t.Blocks {
		data := make([]byte, b.Size)
		if _, err := object.ReadAt(data, b.At); err != nil {
			d.problem("%w", err)
			break
		}
		d.block(b, data)
	}
	return d.finish()
}

func (d *dumper) trailer(t *remotelog.Trailer) {
	d.line("chunk", "", "object", t.Folder+t.Name, "startOffset", t.Base, "endOffset", t.End, "size", t.DataBytes, "maxTimestamp", t.MaxTime, "logStartOffset", t.Start)
	for _, e := range t.Epochs {
		d.say("leaderEpoch", "Leader epoch: %d startOffset: %d", "epoch", e.Epoch, "startOffset", e.Start)
	}
	for _, a := range t.Aborted {
		d.line("abortedTransaction", "Aborted ", "producerId", a.ProducerID, "firstOffset", a.First, "lastOffset", a.Last, "lastStableOffset", a.LastStable)
	}
	if !d.opts.Indexes {
		return
	}
	for _, e := range t.Pages {
		d.line("catalogPage", "Earlier page ", "lastChunk", e.Name, "startOffset", e.Base, "endOffset", e.End, "size", e.Bytes)
	}
	for _, e := range t.Chunks {
		d.line("catalogChunk", "Earlier ", "chunk", e.Name, "startOffset", e.Base, "endOffset", e.End, "size", e.Bytes)
	}
	for _, b := range t.Blocks {
		d.line("block", "Block ", "position", b.At, "size", b.Size, "endOffset", b.End, "maxTimestamp", b.MaxTime)
	}
}

// block prints what it can even of a damaged block, whose other batches may be intact.
func (d *dumper) block(b remotelog.Block, data []byte) {
	if crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)) != b.CRC {
		d.problem("bytes %d to %d are damaged; the next block begins at offset %d", b.At, b.At+b.Size-1, b.End)
	}
	for at := b.At; len(data) > 0; {
		batch, rest, err := record.Next(data)
		if err != nil {
			d.problem("batch at position %d: %w", at, err)
			return
		}
		d.batch(batch, at)
		data, at = rest, at+int64(len(batch))
	}
}
