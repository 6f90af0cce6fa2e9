package ring

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

const testDir = "/data/wal"

func smallConfig() Config { return Config{SegmentBytes: 3 * blockSize, SizeBytes: 12 * blockSize} }

// begin opens and replays the ring, calls Begin and returns the replayed frames.
func begin(t *testing.T, fsys *disktest.FS, cfg Config) (*Ring, []Frame) {
	t.Helper()
	r, err := Open(fsys, testDir, cfg, false, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	frames := replayed(t, r)
	if err := r.Begin([]byte("begun")); err != nil {
		t.Fatal(err)
	}
	return r, frames
}

// replayed replays twice, the second time as the redo pass does.
func replayed(t *testing.T, r *Ring) (frames []Frame) {
	t.Helper()
	if err := r.Replay(false, func(f Frame) error {
		f.Payload = append([]byte(nil), f.Payload...)
		frames = append(frames, f)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	again := 0
	if err := r.Replay(false, func(f Frame) error {
		if string(f.Payload) != string(frames[again].Payload) {
			t.Errorf("frame %d differs the second time", again)
		}
		again++
		return nil
	}); err != nil || again != len(frames) {
		t.Errorf("second replay: %d frames instead of %d, %v", again, len(frames), err)
	}
	return frames
}

// frameOf returns a frame with a batch whose value identifies it.
func frameOf(n, bytes int) Frame {
	b := record.NewBuilder()
	b.Add(int64(n), nil, fmt.Appendf(nil, "%d/%0*d", n, bytes, n))
	batch := record.Batch(b.Bytes())
	batch.SetBaseOffset(int64(n))
	return Frame{Type: Batches, Owner: Owner{ID: [16]byte{byte(n)}, Part: int32(n % 7)}, Base: int64(n), Position: uint32(n), Payload: batch}
}

// commit commits frames in one round.
func commit(r *Ring, frames ...Frame) error { return commitInParts(r, max(1, len(frames)), frames) }

// commitInParts commits frames in one round, with up to perPart of them in each part.
func commitInParts(r *Ring, perPart int, frames []Frame) error {
	var parts []*Part
	for chunk := range slices.Chunk(frames, perPart) {
		part := &Part{}
		defer part.Release()
		for _, f := range chunk {
			part.Reserve(f).Fill()
		}
		parts = append(parts, part)
	}
	return r.Commit(parts...)
}

func mustCommit(t *testing.T, r *Ring, frames ...Frame) {
	t.Helper()
	must.NoError(t, commit(r, frames...))
}

// same reports whether two frames are equal.
func same(a, b Frame) bool {
	return a.Type == b.Type && a.Owner == b.Owner && a.Base == b.Base && a.Position == b.Position && string(a.Payload) == string(b.Payload)
}
