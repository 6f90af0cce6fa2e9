package adminclient

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/protocol/grouplag"
)

// Every small share group is reset to every offset, and compared with a count offset by offset.
func TestResetCountsEachOffset(t *testing.T) {
	log := grouplag.Log{Start: 2, End: 7}
	for start := range log.End + 2 {
		for bits := range 1 << log.End {
			at := grouplag.Position{Offset: start, Share: true}
			for offset := start + 1; offset < log.End; offset++ {
				if bits&(1<<offset) != 0 {
					at.Finished = append(at.Finished, grouplag.Run{First: offset, Last: offset})
				}
			}
			for to := log.Start; to <= log.End; to++ {
				var skipped, repeated int64
				for offset := log.Start; offset < log.End; offset++ {
					finished := offset < start || slices.Contains(at.Finished, grouplag.Run{First: offset, Last: offset})
					if finished && offset >= to {
						repeated++
					} else if !finished && offset < to {
						skipped++
					}
				}
				exact, bound := ResetOffset{Offset: to}, ResetOffset{Offset: to}
				exact.count(groupPosition{Position: at}, log)
				bound.count(groupPosition{grouplag.Position{Offset: start, Share: true}, true, at.In(log).Records}, log)
				if exact.Skipped != skipped || exact.Repeated != repeated || exact.Estimated {
					t.Fatalf("%+v to %d: got %+v, want %d skipped and %d repeated", at, to, exact, skipped, repeated)
				}
				differs := bound.Skipped != skipped || bound.Repeated != repeated
				if bound.Skipped < skipped || bound.Repeated < repeated || differs && !bound.Estimated {
					t.Fatalf("%+v to %d, knowing only the lag: got %+v, want at least %d skipped and %d repeated", at, to, bound, skipped, repeated)
				}
			}
		}
	}
}
