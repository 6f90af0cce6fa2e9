package ring

import (
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
)

// Replay calls visit, in order, for every frame committed since the last checkpoint, and stops at its
// first error. Payloads are valid until visit returns. The first call verifies payloads and finds the
// end; later calls return the same frames.
//
// The blocks of an interrupted Commit may reach the disk in any order. The first invalid frame
// therefore ends the log, even if valid ones follow. However, each frame records how much was durable
// when it was written. If a later frame proves that the invalid frame had been committed, Replay
// returns a *DamageError or, with unsafe, logs it and ends there.
func (r *Ring) Replay(unsafe bool, visit func(Frame) error) error {
	end, limit := r.replay.lsn, uint64(math.MaxUint64)
	if r.replayed {
		limit = r.lsn
	}
	f, err := r.fileAt(r.replay.sequence, end)
	if err != nil {
		return err
	}
	var last *reader
	for f != nil && end < limit {
		last = &reader{file: f, verify: !r.replayed, limit: limit, at: place{sequence: f.sequence, lsn: end}}
		if err := last.visitAll(visit); err != nil {
			return err
		}
		end = last.at.lsn
		if f, err = r.fileAt(last.at.sequence+1, end); err != nil {
			return err
		}
	}
	if r.replayed {
		return nil
	}
	err = r.checkEnd(end, last)
	damaged, ok := errors.AsType[*DamageError](err)
	if ok && unsafe {
		r.log.Error("truncating the damaged commit log as requested; acknowledged records may be lost", "error", damaged)
		err = nil
	}
	r.lsn, r.replayed = end, err == nil
	return err
}

// fileAt returns the file with that number if its first frame is valid and lies at lsn.
func (r *Ring) fileAt(sequence, lsn uint64) (*file, error) {
	for _, f := range r.files {
		d, ok, err := f.headerAt(0)
		if err != nil {
			return nil, err
		}
		if ok && d.sequence == sequence && d.lsn == lsn {
			f.sequence, f.start = sequence, lsn
			return f, nil
		}
	}
	return nil, nil
}

// checkEnd tells the true end of the log from damage: it fails if anything was committed beyond LSN end. last is the
// reader that stopped there, or nil if the first file is missing.
func (r *Ring) checkEnd(end uint64, last *reader) error {
	if err := r.checkRuns(); err != nil {
		return err
	}
	damage := &DamageError{File: filepath.Join(r.dir, checkpointName)}
	if last != nil {
		damage.File, damage.Offset = last.file.name, last.pos
	}
	for _, f := range r.files {
		from := int64(0)
		if last != nil && f == last.file {
			from = last.pos + 1
		}
		at, lsn, found, err := f.findProof(from, r.replay.sequence, uint64(len(r.files)), end)
		if err != nil {
			return err
		}
		if found {
			if begins := at - int64(lsn-end); begins >= 0 {
				damage.File, damage.Offset = f.name, begins // it is in the same file
			}
			damage.Reason = fmt.Sprintf("the frame there cannot be read, but a later frame at byte %d of %s records it as durable", at, f.name)
			return damage
		}
	}
	if err := r.checkVersions(end); err != nil {
		return err
	}
	if r.replay.durable > end {
		damage.Reason = fmt.Sprintf("the frame there cannot be read, but the checkpoint says that the later LSN %d was durable", r.replay.durable)
		return damage
	}
	return nil
}

// checkRuns rejects files of a later run than the checkpoint's. Every run starts by writing a
// checkpoint, so such a file holds committed frames whose end is unknown.
func (r *Ring) checkRuns() error {
	var latest string
	for _, f := range r.files {
		d, ok, err := f.headerAt(0)
		if err != nil {
			return err
		}
		if ok && runOf(d.sequence) > max(r.newestRun, runOf(r.replay.sequence)) {
			r.newestRun, latest = runOf(d.sequence), f.name
		}
	}
	if latest == "" {
		return nil
	}
	return &DamageError{
		File:   filepath.Join(r.dir, checkpointName),
		Reason: fmt.Sprintf("it is from run %d, but %s was written in run %d: it is stale or belongs to another node", runOf(r.replay.sequence), latest, r.newestRun),
	}
}

// findProof looks for evidence that the log was durable beyond LSN end: a frame with a higher durable LSN. It searches f
// from position from, and returns the frame's location. first is the sequence number at which the replay began, and files
// is the number of files in the ring.
//
// A file that starts with a valid old frame holds nothing new, because reuse overwrites the first
// block first. Other files may hold old payloads with frames forged by a client, but a client cannot
// guess the current file numbers.
func (f *file) findProof(from int64, first, files, end uint64) (at int64, lsn uint64, found bool, err error) {
	proves := func(d header) bool {
		return d.sequence >= first && runOf(d.sequence) == runOf(first) && d.durable > end
	}
	if from == 0 {
		d, ok, err := f.headerAt(0)
		if err != nil || ok {
			return 0, d.lsn, ok && proves(d), err
		}
	}
	for at = (from + blockSize - 1) &^ (blockSize - 1); at < f.size; at += blockSize {
		d, ok, err := f.headerIf(at, func(d header) bool { return d.sequence-first <= files && proves(d) })
		if err != nil || ok {
			return at, d.lsn, ok, err
		}
	}
	return 0, 0, false, nil
}

// headerAt reads the header at a position; ok is false if it is not valid. The
// payload's own CRCs are not checked.
func (f *file) headerAt(at int64) (d header, ok bool, err error) {
	return f.headerIf(at, func(header) bool { return true })
}

// headerIf is like headerAt, but treats unwanted headers as invalid.
func (f *file) headerIf(at int64, wanted func(header) bool) (d header, ok bool, err error) {
	var h [HeaderSize]byte
	if at+HeaderSize > f.size {
		return d, false, nil
	}
	if err := f.read(h[:], at); err != nil {
		return d, false, err
	}
	if d, ok = decodeHeader(h[:]); !ok || at+HeaderSize+int64(d.length) > f.size || !wanted(d) {
		return d, false, nil
	}
	payload := make([]byte, d.length)
	if err := f.read(payload, at+HeaderSize); err != nil {
		return d, false, err
	}
	return d, d.valid(h[:], payload), nil
}

func (f *file) read(b []byte, at int64) error {
	if n, err := f.ReadAt(b, at); n < len(b) {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return fmt.Errorf("read %s: %w", f.name, err)
	}
	return nil
}

// readChunk is how much a reader reads at once, in bytes.
const readChunk = 1 << 20

// reader reads the frames of one file, in order.
type reader struct {
	file   *file
	verify bool
	limit  uint64 // LSN where the log ends
	pos    int64  // position of the next frame
	at     place  // expected sequence and LSN of the next frame

	buf   []byte // file contents starting at bufAt
	bufAt int64
	mem   []byte
}

// visitAll visits the frames up to the first invalid frame.
func (r *reader) visitAll(visit func(Frame) error) error {
	for {
		f, ok, err := r.next()
		if err != nil || !ok {
			return err
		}
		if f.Type == pad {
			continue
		}
		if err := visit(f); err != nil {
			return err
		}
	}
}

// next returns the frame at pos and advances past it. ok is false if it is invalid.
func (r *reader) next() (f Frame, ok bool, err error) {
	if r.pos+HeaderSize > r.file.size || r.at.lsn >= r.limit {
		return f, false, nil
	}
	h, err := r.bytes(r.pos, HeaderSize)
	if err != nil {
		return f, false, err
	}
	d, ok := decodeHeader(h)
	n := HeaderSize + d.length
	if !ok || d.sequence != r.at.sequence || d.lsn != r.at.lsn || r.pos+int64(n) > r.file.size {
		return f, false, nil
	}
	b, err := r.bytes(r.pos, n)
	if err != nil {
		return f, false, err
	}
	f, payload := d.frame, b[HeaderSize:]
	if !d.valid(b[:HeaderSize], payload) || r.verify && !batchesIntact(f.Type, payload) {
		return f, false, nil
	}
	f.Payload = payload
	r.pos += int64(n)
	r.at.lsn += uint64(n)
	return f, true, nil
}

// bytes returns n bytes of the file, from the buffer if they are there.
func (r *reader) bytes(at int64, n int) ([]byte, error) {
	if off := at - r.bufAt; off >= 0 && off+int64(n) <= int64(len(r.buf)) {
		return r.buf[off : off+int64(n)], nil
	}
	want := int(min(max(int64(n), readChunk), r.file.size-at))
	if cap(r.mem) < want {
		r.mem = make([]byte, want)
	}
	r.buf, r.bufAt = nil, at
	if err := r.file.read(r.mem[:want], at); err != nil {
		return nil, err
	}
	r.buf = r.mem[:want]
	return r.buf[:n], nil
}
