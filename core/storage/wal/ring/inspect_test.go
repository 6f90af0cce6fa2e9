package ring

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/test/must"
)

func TestInspectListsFramesInOrderAndMarksTheNeededOnes(t *testing.T) {
	fsys := disktest.New()
	r, _ := begin(t, fsys, smallConfig())
	for n := range 8 { // frames 6 and 7 reuse the first file
		mustCommit(t, r, frameOf(n, 10))
		if n == 3 || n == 6 {
			must.NoError(t, r.Checkpoint(r.Current()-1, nil))
		}
	}
	flip(t, fsys, r.current.name, blockSize+HeaderSize+batchPrefixSize, 0) // tears frame 7

	var all, needed, torn []int64
	in, err := Inspect(fsys, testDir, func(Inspection) {}, func(f Inspected) error {
		if f.Padding {
			return nil
		}
		all = append(all, f.Base)
		if f.Needed {
			needed = append(needed, f.Base)
		}
		if !f.Whole {
			torn = append(torn, f.Base)
		}
		return nil
	})
	if err != nil || in.Damage != nil || in.Checkpoint.LSN != 6*blockSize || in.End != 7*blockSize {
		t.Errorf("got %+v, %v", in, err)
	}
	if got, want := fmt.Sprint(all, needed, torn), "[3 4 5 6 7] [6] [7]"; got != want {
		t.Errorf("all, needed and torn frames are %s, want %s", got, want)
	}
}
