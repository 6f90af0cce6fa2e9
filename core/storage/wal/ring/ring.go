package ring

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
)

// Ring is a commit log in a directory. See the package comment.
type Ring struct {
	fsys disk.FS
	dir  string
	cfg  Config
	log  *slog.Logger

	fitted atomic.Pointer[Config] // overrides cfg while disk space is short

	// Used by Open, Replay and Begin, before the first Commit.
	replay    checkpoint
	newestRun uint64 // the latest run found in any file
	replayed  bool   // Replay has set lsn to the end of the log
	began     bool

	// Owned by Commit.
	pieces           [][]byte
	writing, syncing time.Duration // of the last round
	inPlace          bool          // see place.inPlace

	mu         sync.Mutex
	files      []*file
	current    *file  // nil until the first Commit
	pos        int64  // write position in current; only Commit changes it
	next       uint64 // sequence number of the next file
	lsn        uint64 // LSN of the next frame
	nextNumber int    // the number in the next file's name
	largest    int64  // size of the largest file, in bytes

	choosing     bool      // Commit is about to use a free file, so none may be removed
	prepareAfter time.Time // Prepare pauses until then after a failure
}

// file is one of the ring's files. Ring.mu guards its mutable fields.
type file struct {
	disk.File
	name     string
	size     int64  // bytes ever written
	sequence uint64 // 0 if the file is free
	start    uint64 // LSN of its first frame
	covered  int64  // size of its rounds, plus the batches that their InPlace frames refer to
}

const fileSuffix = ".ring"

// fileName returns the name of the file with that number; it never changes.
func fileName(dir string, number int) string {
	return filepath.Join(dir, fmt.Sprintf("%04d%s", number, fileSuffix))
}

// Open opens the ring in dir, creating the directory if needed. It replays nothing. An unreadable
// checkpoint is a *DamageError, unless unsafe is set, in which case the ring starts empty.
func Open(fsys disk.FS, dir string, cfg Config, unsafe bool, log *slog.Logger) (*Ring, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	r := &Ring{fsys: fsys, dir: dir, cfg: cfg, log: log}
	if err := fsys.MkdirAll(dir); err != nil {
		return nil, fmt.Errorf("create commit log directory: %w", err)
	}
	if err := fsys.SyncDir(filepath.Dir(dir)); err != nil {
		return nil, fmt.Errorf("create commit log directory: %w", err)
	}
	if err := r.openFiles(); err != nil {
		return nil, errors.Join(err, r.closeFiles())
	}
	if err := r.openCheckpoint(unsafe); err != nil {
		return nil, errors.Join(err, r.closeFiles())
	}
	return r, nil
}

// fileNumber parses a file name. ok is false if it is not a ring file.
func fileNumber(base string) (number int, ok bool) {
	digits, ok := strings.CutSuffix(base, fileSuffix)
	number, err := strconv.Atoi(digits)
	return number, ok && err == nil && number >= 0 && digits == fmt.Sprintf("%04d", number)
}

func (r *Ring) openFiles() error { return r.openFilesAs(os.O_RDWR | disk.Direct) }

func (r *Ring) openFilesAs(flag int) error {
	names, err := r.fsys.ReadDir(r.dir)
	if err != nil {
		return fmt.Errorf("open commit log: %w", err)
	}
	for _, base := range names {
		number, ok := fileNumber(base)
		if !ok {
			continue
		}
		name := filepath.Join(r.dir, base)
		f, err := r.fsys.OpenFile(name, flag)
		if err != nil {
			return fmt.Errorf("open commit log: %w", err)
		}
		opened := &file{File: f, name: name}
		r.files = append(r.files, opened)
		r.nextNumber = max(r.nextNumber, number+1)
		if opened.size, err = f.Size(); err != nil {
			return fmt.Errorf("open commit log: %w", err)
		}
		r.largest = max(r.largest, opened.size)
	}
	return nil
}

// openCheckpoint reads the checkpoint. It is written before the first file, so a ring without a
// checkpoint is either new or damaged.
func (r *Ring) openCheckpoint(unsafe bool) error {
	c, ok, err := readCheckpoint(r.fsys, r.dir)
	if !ok && err == nil && len(r.files) > 0 {
		err = &DamageError{File: filepath.Join(r.dir, checkpointName), Reason: "it is missing, and the commit log cannot be read without it"}
	}
	if err != nil {
		if _, damaged := errors.AsType[*DamageError](err); !damaged || !unsafe {
			return err
		}
		r.log.Error("discarding the commit log as requested; acknowledged records may be lost", "error", err)
		c, err = r.checkpointPastAllFiles()
	}
	r.replay, r.lsn = c, c.lsn
	return err
}

// checkpointPastAllFiles returns a checkpoint from which nothing is replayed: it is later than the first frame of every file.
func (r *Ring) checkpointPastAllFiles() (c checkpoint, err error) {
	for _, f := range r.files {
		d, ok, err := f.headerAt(0)
		if err != nil {
			return c, err
		}
		if ok {
			c.sequence = max(c.sequence, (runOf(d.sequence)+1)<<32)
			c.lsn = max(c.lsn, d.lsn+uint64(f.size))
		}
	}
	c.durable = c.lsn
	return c, nil
}

// State returns the caller's state from the checkpoint that Open found. It returns nil after Begin.
func (r *Ring) State() []byte { return r.replay.state }

// Begin discards the replayed frames, stores state for the next Open, and readies the ring for Commit.
// It may return a *DamageError.
func (r *Ring) Begin(state []byte) error {
	if r.began {
		return errors.New("commit log has already begun")
	}
	// Start a new run, so that frames torn by a crash are never mistaken for new ones.
	last := max(runOf(r.replay.sequence), r.newestRun)
	r.next = newRunSequence(last) // it wraps around if last is near the end of its range
	if run := max(last, runOf(r.next)); run > math.MaxUint32/2 || r.lsn > math.MaxInt64/2 {
		return &DamageError{
			File:   filepath.Join(r.dir, checkpointName),
			Reason: fmt.Sprintf("run %d and LSN %d are out of range", run, r.lsn),
		}
	}
	if err := r.save(r.next, r.lsn, state); err != nil {
		return err
	}
	if err := r.dropLinked(); err != nil {
		return err
	}
	for _, f := range r.files {
		f.sequence = 0
		// Replay may have read pages that an earlier process failed to sync; commits must not be
		// written into such pages: see durablefs.Rewrite.
		if err := f.Forget(0, 0); err != nil {
			return fmt.Errorf("begin %s: %w", f.name, err)
		}
	}
	r.began, r.replay.state = true, nil
	if err := r.shrink(); err != nil {
		return err
	}
	if len(r.files) > 0 {
		return nil
	}
	return r.Prepare()
}

// dropLinked removes the files that have another name, under which they are set aside. No replay needs them any more, so the
// removals need no sync.
func (r *Ring) dropLinked() error {
	for i, f := range slices.Backward(r.files) {
		linked, err := r.fsys.Linked(f.name)
		if linked {
			r.files = slices.Delete(r.files, i, i+1)
			err = errors.Join(f.Close(), r.fsys.Remove(f.name))
		}
		if err != nil {
			return fmt.Errorf("begin %s: %w", f.name, err)
		}
	}
	return nil
}

// newRunSequence returns the first sequence number of a new run, later than the given one. The number is
// unpredictable because reused files contain old payloads, in which a client may have forged frames.
// The run advances only a little, to avoid overflow, and the count leaves room for all files that a
// run can write.
func newRunSequence(run uint64) uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails (crypto/rand)
	jump, count := uint64(b[0]%64), binary.BigEndian.Uint32(b[4:])/2
	return (run+1+jump)<<32 | uint64(count)
}

// save writes the checkpoint.
func (r *Ring) save(sequence, lsn uint64, state []byte) error {
	r.mu.Lock()
	c := checkpoint{sequence: sequence, lsn: lsn, durable: r.lsn, state: state}
	r.mu.Unlock()
	if err := disk.ReplaceFile(r.fsys, filepath.Join(r.dir, checkpointName), c.encode()); err != nil {
		return fmt.Errorf("write commit log checkpoint: %w", err)
	}
	return nil
}

// Used returns the bytes that no checkpoint has freed yet, including the batches that InPlace frames refer to.
func (r *Ring) Used() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	var used int64
	for _, f := range r.files {
		switch {
		case f == r.current:
			used += f.covered
		case f.sequence != 0:
			used += max(f.size, f.covered)
		}
	}
	return used
}

// NeedsFile reports whether Prepare would create a file.
func (r *Ring) NeedsFile() bool { return r.sizeToPrepare() > 0 }

// Full returns what a checkpoint could free: the sequence number of the last completed file, and the total size of the
// completed files, counted as in Used. Both are 0 if there is none.
func (r *Ring) Full() (sequence uint64, size int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range r.files {
		if f.sequence != 0 && f != r.current {
			sequence = max(sequence, f.sequence)
			size += max(f.size, f.covered)
		}
	}
	return sequence, size
}

// Current returns the sequence number of the file being written, or 0 if there is none.
func (r *Ring) Current() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current == nil {
		return 0
	}
	return r.current.sequence
}

// LSN returns the LSN of the next frame. Between two Commits everything before it is
// durable.
func (r *Ring) LSN() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lsn
}

// Checkpoint durably frees the files up to sequence for reuse. Calls must not overlap. It may run
// concurrently with Commit unless it frees the current file, in which case the next Commit starts
// another.
func (r *Ring) Checkpoint(sequence uint64, state []byte) error {
	from, lsn := r.fileAfter(sequence)
	if err := r.save(from, lsn, state); err != nil {
		return err
	}
	r.release(sequence)
	return r.shrink()
}

// release marks the files up to sequence as free.
func (r *Ring) release(sequence uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current != nil && r.current.sequence <= sequence {
		r.current = nil
	}
	for _, f := range r.files {
		if f.sequence <= sequence {
			f.sequence = 0
		}
	}
}

// fileAfter returns the sequence number and starting LSN of the first file after sequence.
func (r *Ring) fileAfter(sequence uint64) (from, lsn uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	from, lsn = r.next, r.lsn
	for _, f := range r.files {
		if f.sequence > sequence && f.sequence < from {
			from, lsn = f.sequence, f.start
		}
	}
	return from, lsn
}

// Close closes the files without syncing.
func (r *Ring) Close() error { return r.closeFiles() }

func (r *Ring) closeFiles() (err error) {
	for _, f := range r.files {
		err = errors.Join(err, f.Close())
	}
	return err
}
