package ring

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"
	"syscall"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/test/must"
)

func reopen(t *testing.T, fsys *disktest.FS) *Ring {
	t.Helper()
	r, err := Open(fsys, testDir, smallConfig(), false, slog.New(slog.DiscardHandler))
	must.NoError(t, err)
	return r
}

func discard(Frame) error { return nil }

func TestReplayStopsAtTheEndOfATruncatedFile(t *testing.T) {
	barriers := []Frame{{Type: Barrier, Base: 1}, {Type: Barrier, Base: 2}}
	for size := range int64(2*HeaderSize + 1) {
		fsys := disktest.New()
		r, _ := begin(t, fsys, smallConfig())
		mustCommit(t, r, barriers...)
		must.NoError(t, r.current.Truncate(size))
		wantFrames(t, replayed(t, reopen(t, fsys)), barriers[:size/HeaderSize])
	}
}

// The blocks of a round reach the disk in any order, so a later one proves nothing about the first.
func TestTornLastRoundIsNotDamage(t *testing.T) {
	for _, blocks := range []int{1, 2} {
		fsys := disktest.New()
		r, _ := begin(t, fsys, Config{blockSize, 2 * blockSize})
		mustCommit(t, r, slices.Repeat([]Frame{frameOfSize(blockSize)}, blocks)...)
		flip(t, fsys, r.current.name, versionAt, 1)
		wantFrames(t, replayed(t, reopen(t, fsys)), nil)
	}
}

func TestEveryReplayLocatesTheDamage(t *testing.T) {
	for _, at := range []int64{0, blockSize} {
		fsys := disktest.New()
		r, _ := begin(t, fsys, smallConfig())
		commitBlocks(t, r, 6)
		flip(t, fsys, r.current.name, at, 0)
		again := reopen(t, fsys)
		for range 2 {
			err := again.Replay(false, discard)
			if damage, ok := errors.AsType[*DamageError](err); !ok || damage.File != r.current.name || damage.Offset != at {
				t.Errorf("got %v, want damage at byte %d of %s", err, at, r.current.name)
			}
		}
	}
}

// watchedFile counts reads, and fails them if err is set.
type watchedFile struct {
	disk.File
	largeReads int
	err        error
}

func (f *watchedFile) ReadAt(b []byte, at int64) (int, error) {
	if f.err != nil {
		return 0, f.err
	}
	if len(b) > blockSize {
		f.largeReads++
	}
	return f.File.ReadAt(b, at)
}

func TestLargeFileIsReadInChunks(t *testing.T) {
	fsys := disktest.New()
	r, _ := begin(t, fsys, smallConfig())
	var want []Frame
	for n := range readChunk / 2000 {
		want = append(want, frameOf(n, 3000))
	}
	mustCommit(t, r, want...)
	r = reopen(t, fsys)
	watched := &watchedFile{File: r.files[0].File}
	r.files[0].File = watched
	wantFrames(t, replayed(t, r), want)
	if watched.largeReads > 4 {
		t.Errorf("two replays of two chunks took %d reads", watched.largeReads)
	}
	watched.err = syscall.EIO
	if err := r.Replay(false, discard); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v, want EIO", err)
	}
}

func TestNewerRoundIsRefusedEvenIfTruncated(t *testing.T) {
	for _, left := range []int64{HeaderSize, blockSize - 1, blockSize} {
		fsys := disktest.New()
		r, _ := begin(t, fsys, smallConfig())
		mustCommit(t, r, frameOfSize(blockSize+1000))
		mustCommit(t, r, frameOfSize(blockSize))
		setVersion(t, r.current, 2*blockSize, inPlaceVersion+1)
		must.NoError(t, r.current.Truncate(2*blockSize+left))
		wantVersionError(t, fsys, false)
	}
}

func TestNewerFileOfALaterRunIsRefused(t *testing.T) {
	fsys := disktest.New()
	r, _ := begin(t, fsys, smallConfig())
	r.next = newRunSequence(runOf(r.next))
	commitBlocks(t, r, 1)
	setVersion(t, r.current, 0, inPlaceVersion+1)
	wantVersionError(t, fsys, false)
}

func TestPayloadLimits(t *testing.T) {
	if _, ok := payloadCRC(Batches, nil); ok {
		t.Error("an empty Batches frame was accepted")
	}
	h := make([]byte, HeaderSize)
	fillPadding(h, place{})
	for length, want := range map[uint32]bool{MaxPayload: true, MaxPayload + 1: false} {
		binary.BigEndian.PutUint32(h[lengthAt:], length)
		if _, ok := decodeHeader(h); ok != want {
			t.Errorf("%d bytes: valid is %v", length, ok)
		}
	}
}
