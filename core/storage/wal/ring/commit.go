package ring

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
)

// Commit writes the parts as one round and makes them durable. An error is permanent. Calls must not
// overlap.
func (r *Ring) Commit(parts ...*Part) error {
	var size, referenced int64
	for _, p := range parts {
		p.filling.Wait()
		size += p.size + int64(p.padding())
		referenced += p.referenced
	}
	if size == 0 {
		return nil
	}
	f, err := r.fileFor(size)
	if err != nil {
		return err
	}
	// Once a run has used inPlaceVersion, it keeps it. If an older version followed, an earlier release would report the
	// rounds that it cannot read as damage, instead of as a newer format.
	r.inPlace = r.inPlace || referenced > 0
	at := place{sequence: f.sequence, lsn: r.lsn, durable: r.lsn, inPlace: r.inPlace}
	r.pieces = r.pieces[:0]
	for _, p := range parts {
		at = p.seal(at)
		r.pieces = p.blocks(r.pieces)
	}
	began := time.Now()
	_, err = f.WritevAt(r.pieces, r.pos)
	r.writing = time.Since(began)
	clear(r.pieces)
	if err != nil {
		return fmt.Errorf("write %s: %w", f.name, err)
	}
	if err := f.Sync(); err != nil {
		return fmt.Errorf("sync %s: %w", f.name, err)
	}
	r.syncing = time.Since(began) - r.writing
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pos += size
	f.covered += size + referenced
	r.lsn += uint64(size)
	f.size = max(f.size, r.pos)
	return nil
}

// Took returns the write time and the sync time of the last round. It must not overlap with Commit.
func (r *Ring) Took() (writing, syncing time.Duration) { return r.writing, r.syncing }

// fillPadding turns b into a padding frame.
func fillPadding(b []byte, p place) {
	clear(b)
	encodeFrame(b, &Frame{Type: pad, Payload: b[HeaderSize:]}, 0)
	seal(b[:HeaderSize], p)
}

// fileFor returns a file with room for size bytes: the current file, or a file that no replay needs.
func (r *Ring) fileFor(size int64) (*file, error) {
	if r.current != nil && r.pos+size <= r.current.size && !r.fullByReference() {
		return r.current, nil
	}
	if r.current != nil && r.pos == 0 {
		return r.current, nil // the round is larger than any file, so this one grows
	}
	r.fit()
	limits, _ := r.Limits()
	r.mu.Lock()
	f := r.largestFree()
	r.choosing = true
	r.mu.Unlock()
	if f == nil {
		var err error
		if f, err = r.createFile(0); err != nil {
			return nil, err
		}
		r.log.Debug("commit log is growing without a preallocated file", "file", f.name)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	f.sequence, f.start, f.covered = r.next, r.lsn, 0
	f.size = max(f.size, min(limits.SegmentBytes, max(firstFileBytes, r.largest)))
	r.largest = max(r.largest, f.size)
	r.next++
	r.current, r.pos, r.choosing = f, 0, false
	return f, nil
}

// fullByReference reports whether the current file should end early, so that a checkpoint becomes due and recovery stays
// short. That is so once its rounds and the batches that its InPlace frames refer to add up to a full file.
func (r *Ring) fullByReference() bool {
	limits, _ := r.Limits()
	return r.current.covered > r.pos && r.current.covered >= limits.SegmentBytes
}

// largestFree returns the largest free file, or nil if there is none. The caller holds mu.
func (r *Ring) largestFree() (best *file) {
	for _, f := range r.files {
		if f.sequence == 0 && (best == nil || f.size > best.size) {
			best = f
		}
	}
	return best
}

// Prepare creates a zero-filled file ahead of time if the current one is filling up, none is free, and
// SizeBytes allows it. After an error it pauses for prepareBackoff. It may run concurrently with Commit,
// but not with itself.
func (r *Ring) Prepare() error {
	r.fit()
	size := r.sizeToPrepare()
	if size == 0 {
		return nil
	}
	_, err := r.createFile(size)
	if err != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.prepareAfter = time.Now().Add(prepareBackoff)
	}
	return err
}

// prepareBackoff is the pause after Prepare fails. On a full disk each attempt briefly takes the last
// free bytes, which could make an append fail permanently.
const prepareBackoff = time.Minute

// sizeToPrepare returns the size of the file that Prepare should create, or 0 if it should create none.
func (r *Ring) sizeToPrepare() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Now().Before(r.prepareAfter) {
		return 0
	}
	limits, _ := r.Limits()
	size := min(limits.SegmentBytes, max(firstFileBytes, 2*r.largest))
	total := size
	for _, f := range r.files {
		if f.sequence == 0 {
			return 0
		}
		total += f.size
	}
	// Wait a little: a checkpoint may be about to free the previous file.
	due := r.current == nil || r.pos > r.current.size/8 || r.current.covered-r.pos > limits.SegmentBytes/2
	if !due || total > limits.SizeBytes {
		return 0
	}
	return size
}

// createFile durably creates a zero-filled file and adds it to the free files.
func (r *Ring) createFile(size int64) (*file, error) {
	r.mu.Lock()
	name := fileName(r.dir, r.nextNumber)
	r.nextNumber++
	r.mu.Unlock()
	opened, err := r.fsys.OpenFile(name, os.O_RDWR|os.O_CREATE|disk.Direct)
	if err != nil {
		return nil, fmt.Errorf("create commit log file: %w", err)
	}
	f := &file{File: opened, name: name}
	err = f.fill(size)
	if err == nil {
		err = r.fsys.SyncDir(r.dir)
	}
	if err != nil {
		err = errors.Join(err, f.Close(), r.fsys.Remove(name))
		return nil, fmt.Errorf("create commit log file: %w", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files = append(r.files, f)
	r.largest = max(r.largest, f.size)
	return f, nil
}

// fillStep is how many bytes of a new file are synced at a time. It bounds the delay for concurrent
// commits.
const fillStep = 4 << 20

// fill fills a new file with zeros and syncs it.
func (f *file) fill(size int64) error {
	if size == 0 {
		return nil
	}
	zeros := make([]byte, min(size, 1<<20))
	for f.size < size {
		n := min(int64(len(zeros)), size-f.size)
		if _, err := f.WritevAt([][]byte{zeros[:n]}, f.size); err != nil {
			return err
		}
		if f.size += n; f.size%fillStep == 0 {
			if err := f.Sync(); err != nil {
				return err
			}
		}
	}
	return f.Sync()
}
