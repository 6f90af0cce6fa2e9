package tiering

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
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
		l := line{Base: int64(2 * i), End: int64(2*i + 2), Bytes: 100}
		if c == '!' {
			l.lost = objectstore.ErrNotFound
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

// Replicas compare that epoch with their logs, to find out whether they have diverged.
func TestEmptyHistoryKeepsTheLastEpoch(t *testing.T) {
	for name, tt := range map[string]struct {
		epochs string
		want   int32
	}{
		"one leader":              {"0000", 0},
		"a new leader at the end": {"0112", 2},
	} {
		run(t, name, func(r *rig) {
			next := *pointerOf(tt.epochs)
			next.Version = 1
			must.NoError(r.t, r.historyOf("", 0, 0, 4).adopt(r.t.Context(), next, nil))
			if p := r.pointer(); p.Start != 4 || p.End != 4 || EpochAt(p, 3) != tt.want {
				r.t.Errorf("got %+v, want an empty pointer at offset 4, after epoch %d", p, tt.want)
			}
		})
	}
}

// The head's catalog starts too late, so the head must be copied with a longer one.
func TestHistoryIsAdoptedOnlyWithAWholeCatalog(t *testing.T) {
	for name, tt := range map[string]struct {
		lost    []int
		adopted bool
	}{
		"the head is copied":    {nil, true},
		"the head has vanished": {[]int{2}, false},
	} {
		run(t, name, func(r *rig) {
			r.upload(".....")
			ctx, before := r.t.Context(), r.pointer()
			h := history{turn: r.task.begin(ctx)}
			head, err := h.loadTrailer(ctx, remotelog.Ref(before.Chunk))
			must.NoError(r.t, err)
			h.lines = []line{{Entry: head.Chunks[0]}, {Entry: head.Chunks[1]}, {Entry: head.Entry}}
			head.Start, head.Chunks = head.Base, nil
			r.lose(0, tt.lost...)
			err = h.adopt(ctx, pointerTo(head, before.Version+1), head)
			if p := r.pointer(); (err == nil) != tt.adopted || (p.Version > before.Version) != tt.adopted || p.Start != 0 {
				r.t.Errorf("got %v and %+v; want it adopted: %t", err, p, tt.adopted)
			}
		})
	}
}
