package ring

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
)

// Inspected is a frame with its location and status.
type Inspected struct {
	Frame
	File     string
	At       int64  // position in File, in bytes
	Sequence uint64 // sequence number of the file
	LSN      uint64
	Durable  uint64 // everything before this LSN was durable when the frame was written
	Padding  bool   // it only fills up a round
	Whole    bool   // its batches have valid CRCs
	Needed   bool   // Replay would return it
}

// Checkpoint records where a replay starts.
type Checkpoint struct {
	Sequence uint64 // sequence number of the first file to replay
	LSN      uint64 // LSN at which that file begins
	Durable  uint64 // everything before this LSN was durable
	State    []byte // opaque state supplied by the caller
}

// Inspection is what Inspect found besides frames.
type Inspection struct {
	Checkpoint Checkpoint
	End        uint64 // LSN after the last frame that Replay would return
	Damage     error  // nil, or the *DamageError that an Open or a Replay would give
}

// Inspect reads the ring in dir without changing it. It calls begin with a summary, then visit for the
// frames of each file, up to the first frame that is out of sequence. Files being written may look
// damaged. Errors come from the disk or from visit.
func Inspect(fsys disk.FS, dir string, begin func(Inspection), visit func(Inspected) error) (Inspection, error) {
	var in Inspection
	r := &Ring{fsys: fsys, dir: dir, cfg: DefaultConfig(), log: slog.New(slog.DiscardHandler)}
	defer func() { _ = r.closeFiles() }() // they were only read
	if err := r.openFilesAs(os.O_RDONLY); err != nil {
		return in, err
	}
	damage := r.openCheckpoint(false)
	if damage == nil {
		c := r.replay
		in.Checkpoint = Checkpoint{Sequence: c.sequence, LSN: c.lsn, Durable: c.durable, State: c.state}
		damage = r.Replay(false, func(Frame) error { return nil })
	}
	in.End = r.lsn
	if err := recordDamage(damage, &in); err != nil {
		return in, err
	}
	begin(in)
	for _, f := range r.inOrder() {
		if err := r.inspect(f, in, visit); err != nil {
			return in, err
		}
	}
	return in, nil
}

// recordDamage stores err in the inspection if it is a *DamageError, and returns it otherwise.
func recordDamage(err error, in *Inspection) error {
	if _, ok := errors.AsType[*DamageError](err); ok {
		in.Damage = err
		return nil
	}
	return err
}

// inOrder returns the files in the order they were written, free ones first.
func (r *Ring) inOrder() []*file {
	sequences := map[*file]uint64{}
	for _, f := range r.files {
		if d, ok, err := f.headerAt(0); err == nil && ok {
			sequences[f] = d.sequence
		}
	}
	files := slices.Clone(r.files)
	slices.SortFunc(files, func(a, b *file) int {
		return cmp.Or(cmp.Compare(sequences[a], sequences[b]), cmp.Compare(a.name, b.name))
	})
	return files
}

func (r *Ring) inspect(f *file, in Inspection, visit func(Inspected) error) error {
	d, ok, err := f.headerAt(0)
	if err != nil || !ok {
		return err
	}
	rd := &reader{file: f, limit: ^uint64(0), at: place{sequence: d.sequence, lsn: d.lsn}}
	for {
		at, lsn := rd.pos, rd.at.lsn
		fr, ok, err := rd.next()
		if err != nil || !ok {
			return err
		}
		h, err := rd.bytes(at, HeaderSize)
		if err != nil {
			return err
		}
		hd, ok := decodeHeader(h)
		if !ok {
			return fmt.Errorf("read %s: byte %d has changed", filepath.Base(f.name), at)
		}
		if err := visit(Inspected{
			Frame: fr, File: f.name, At: at, Sequence: d.sequence, LSN: lsn, Durable: hd.durable, Padding: fr.Type == pad,
			Whole: batchesIntact(fr.Type, fr.Payload), Needed: in.Damage == nil && lsn >= in.Checkpoint.LSN && lsn < in.End && d.sequence >= in.Checkpoint.Sequence,
		}); err != nil {
			return err
		}
	}
}
