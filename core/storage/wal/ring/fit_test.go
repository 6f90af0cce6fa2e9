package ring

import (
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/test/must"
)

func TestRingShrinksWithTheFreeSpace(t *testing.T) {
	fsys := disktest.New()
	r, _ := begin(t, fsys, DefaultConfig())
	_, err := r.createFile(firstFileBytes / 2)
	must.NoError(t, err)
	var part Part
	part.Reserve(frameOf(1, 10)).Fill()
	must.NoError(t, r.Commit(&part), r.Checkpoint(0, nil))
	if _, fitted := r.Limits(); fitted || len(r.files) != 2 {
		t.Fatalf("a large disk leaves %d files", len(r.files))
	}
	fsys.Resize(diskShare * firstFileBytes)
	must.NoError(t, r.Checkpoint(0, nil))
	if r.total() != firstFileBytes || r.NeedsFile() {
		t.Errorf("the ring has %d bytes, and wants more: %t", r.total(), r.NeedsFile())
	}
	if _, frames := begin(t, fsys, DefaultConfig()); len(frames) != 1 {
		t.Errorf("replayed %d frames, want 1", len(frames))
	}
}
