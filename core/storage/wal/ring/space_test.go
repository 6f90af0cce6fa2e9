package ring

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/test/must"
)

// frameOfSize returns a frame that takes exactly size bytes, including its header.
func frameOfSize(size int) Frame {
	overhead := HeaderSize + len(batchWith(make([]byte, size))) - size
	return Frame{Type: Batches, Payload: batchWith(make([]byte, size-overhead))}
}

// commitBlocks commits n rounds of one block each.
func commitBlocks(t *testing.T, r *Ring, n int) {
	t.Helper()
	for i := range n {
		mustCommit(t, r, frameOf(i, 10))
	}
}

func TestRingNeedsTwoFilesOfABlock(t *testing.T) {
	for cfg, valid := range map[Config]bool{{blockSize, 2 * blockSize}: true, {blockSize - 1, 2 * blockSize}: false, {blockSize, 2*blockSize - 1}: false} {
		if err := cfg.Validate(); (err == nil) != valid {
			t.Errorf("%+v: got %v, want valid = %v", cfg, err, valid)
		}
	}
}

func TestRoundTakesTheFewestBlocks(t *testing.T) {
	for gap, want := range map[int]int64{0: blockSize, HeaderSize - 1: 2 * blockSize, HeaderSize: blockSize} {
		fsys, cfg, frame := disktest.New(), Config{blockSize, 2 * blockSize}, frameOfSize(blockSize-gap)
		r, _ := begin(t, fsys, cfg)
		mustCommit(t, r, frame)
		if size, err := r.current.Size(); err != nil || size != want {
			t.Errorf("%d bytes short of a block: the file has %d bytes, %v; want %d", gap, size, err, want)
		}
		_, got := begin(t, fsys, cfg)
		wantFrames(t, got, []Frame{frame})
	}
}

func TestCheckpointFreesFilesAndKeepsState(t *testing.T) {
	fsys, state := disktest.New(), bytes.Repeat([]byte("state"), 100)
	r, _ := begin(t, fsys, smallConfig())
	commitBlocks(t, r, 4)
	before := r.Used()
	must.NoError(t, r.Checkpoint(r.Current()-1, state))
	if after := r.Used(); before != 4*blockSize || after != blockSize {
		t.Errorf("%d bytes were used before and %d after, want four blocks and one", before, after)
	}
	if again := reopen(t, fsys); !bytes.Equal(again.State(), state) {
		t.Errorf("the state is %q", again.State())
	}
}

func TestNextFileIsPreparedAfterAnEighthIfItFits(t *testing.T) {
	const blocks = 12
	r, _ := begin(t, disktest.New(), Config{blocks * blockSize, 3 * blocks * blockSize})
	for n, fits := range []bool{true, true, false} {
		commitBlocks(t, r, 1)
		early := r.NeedsFile()
		commitBlocks(t, r, 1)
		if early || r.NeedsFile() != fits {
			t.Errorf("file %d: NeedsFile is %v after one block and %v after two", n, early, r.NeedsFile())
		}
		commitBlocks(t, r, blocks-2)
	}
}

func TestNewFileIsSyncedInStepsAndPreferredIfLarger(t *testing.T) {
	fsys, syncs := disktest.New(), 0
	r, _ := begin(t, fsys, smallConfig())
	fsys.Fail = func(op, name string) error {
		if op == "sync" && strings.HasSuffix(name, fileSuffix) {
			syncs++
		}
		return nil
	}
	f, err := r.createFile(fillStep + blockSize)
	must.NoError(t, err)
	if f.size != fillStep+blockSize || syncs != 2 {
		t.Errorf("%d bytes in %d syncs, want %d in 2", f.size, syncs, fillStep+blockSize)
	}
	if got := r.largestFree(); got != f {
		t.Errorf("the next file is %s, want %s", got.name, f.name)
	}
}

func TestRunsLeaveRoomForLaterNumbers(t *testing.T) {
	for range 100 {
		if first := newRunSequence(10); runOf(first) <= 10 || runOf(first) > 10+64 || uint32(first) > math.MaxInt32 {
			t.Fatalf("run 10 is followed by run %d, file %d", runOf(first), uint32(first))
		}
	}
}

func TestPartFillsItsChunksAndReleasesExcessMemory(t *testing.T) {
	var part Part
	for _, chunks := range []int{1, 2, 5} {
		frames := chunks * chunkSize / HeaderSize
		for range frames {
			part.Reserve(Frame{Type: Barrier}).Fill()
		}
		if len(part.chunks) != chunks {
			t.Errorf("%d frames take %d chunks, want %d", frames, len(part.chunks), chunks)
		}
		part.Release()
		if kept := cap(part.headers); kept > maxKeptHeaders {
			t.Errorf("room for %d headers is kept", kept)
		}
	}
}
