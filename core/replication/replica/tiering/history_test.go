package tiering

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/bucket"
	"github.com/quorate/quorate/core/storage/tier"
	"github.com/quorate/quorate/test/must"
)

// historyOf returns a history with a line of two offsets and 100 bytes for each character: stored (.) or lost (!).
// The restored pointer ends at offset 0, and the log has the offsets [start, end).
func (r *rig) historyOf(chunks string, start, end, deleted int64) *history {
	r.write(strings.Repeat(".", int(end)))
	must.NoError(r.t, r.log.SetStart(start))
	local, err := r.log.SegmentsFrom(start)
	must.NoError(r.t, err)
	h := &history{turn: r.task.begin(r.t.Context()), local: local, deleted: deleted}
	for i, c := range chunks {
		l := line{Entry: tier.Entry{Base: int64(2 * i), End: int64(2*i + 2), Bytes: 100}}
		if c == '!' {
			l.lost = bucket.ErrNotFound
		}
		h.lines = append(h.lines, l)
	}
	return h
}

func TestWhichOffsetsARestoreDrops(t *testing.T) {
	for name, tt := range map[string]struct {
		chunks                                              string
		localStart, localEnd, deleted, retentionBytes, want int64
	}{
		"no chunks":                   {"", 0, 0, 0, -1, 0},
		"lost for no known reason":    {"!!..", 0, 0, 0, -1, 0},
		"deleted, but still stored":   {"....", 0, 0, 4, -1, 0},
		"deleted and gone":            {"!!..", 0, 0, 4, -1, 4},
		"all deleted and gone":        {"!!", 0, 0, 4, -1, 4},
		"gone, but partly in the log": {"!!..", 3, 6, 4, -1, 3},
		"lost and expired":            {"!!..", 0, 0, 0, 300, 2},
		"deleted and expired":         {"....", 0, 4, 4, 200, 4},
		"a byte short of expiring":    {"....", 0, 4, 4, 201, 0},
		"the log has later records":   {"....", 0, 5, 4, 200, 0},
		"nothing would be left":       {"..", 0, 0, 4, 0, 0},
	} {
		run(t, name, func(r *rig) {
			r.policy.RetentionBytes = tt.retentionBytes
			h := r.historyOf(tt.chunks, tt.localStart, tt.localEnd, tt.deleted)
			if h.set(h.lines, 0); h.start != tt.want || len(h.lines) != len(tt.chunks)-int(tt.want/2) {
				r.t.Errorf("got start %d and %d lines, want start %d", h.start, len(h.lines), tt.want)
			}
		})
	}
}

// The log has the offsets 2 and 3. A pointer that moves beyond them discards it.
func TestLostChunksLimitARestore(t *testing.T) {
	for name, tt := range map[string]struct {
		chunks        string
		deleted, want int64
	}{
		"before the log":               {"!...", 0, 8},
		"only the log has the records": {".!..", 0, 4},
		"after the log":                {"..!.", 4, 8},
		"after the log, and deleted":   {"..!.", 5, 4},
	} {
		run(t, name, func(r *rig) {
			if got := min(r.historyOf(tt.chunks, 2, 4, tt.deleted).limit(), 8); got != tt.want {
				r.t.Errorf("the pointer may move to %d, want %d", got, tt.want)
			}
		})
	}
}
