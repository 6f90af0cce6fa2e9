package tiering

import (
	"cmp"
	"reflect"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/test/must"
)

// Local and total retention follow the same rules. It is now millisecond 30, and three segments hold the offsets 0 to 6.
func TestWhichSegmentsExpire(t *testing.T) {
	for name, tt := range map[string]struct {
		millis, bytes   int64
		oldest          int64 // the time of the first segment
		committed, want int64
	}{
		"no limit":                       {-1, -1, 0, 6, 0},
		"exactly as old as the limit":    {30, -1, 0, 6, 0},
		"a millisecond older":            {29, -1, 0, 6, 2},
		"a time limit of zero":           {0, -1, 0, 6, 6},
		"no timestamp":                   {0, -1, -1, 6, 0},
		"older segments after a new one": {5, -1, 29, 6, 0},
		"the rest is a byte too small":   {-1, 201, 0, 6, 0},
		"the rest is large enough":       {-1, 200, 0, 6, 2},
		"a size limit of zero":           {-1, 0, 0, 6, 6},
		"an uncommitted record":          {0, 0, 0, 5, 4},
	} {
		run(t, name, func(r *rig) {
			segments := []log.SegmentInfo{{End: 2, Bytes: 100, Newest: tt.oldest}, {End: 4, Bytes: 100, Newest: 10}, {End: 6, Bytes: 100, Newest: 20}}
			local := Policy{metadata.TieringConfig{LocalRetentionMillis: tt.millis, LocalRetentionBytes: tt.bytes}, -1, -1}
			if got := dueUpTo(segments, local, tt.committed, time.UnixMilli(30)); got != tt.want {
				r.t.Errorf("local retention deletes up to %d, want %d", got, tt.want)
			}
			total := Policy{RetentionMillis: tt.millis, RetentionBytes: tt.bytes}
			now := &turn{reached: time.UnixMilli(30), replica: Replica{Log: r.log, Policy: total, Committed: tt.committed, Settled: 6}}
			if got := cmp.Or(now.expireTail(segments), &now.pointer).Start; got != tt.want {
				r.t.Errorf("retention deletes up to %d, want %d", got, tt.want)
			}
		})
	}
}

// Each record has 100 bytes. Fourteen are in chunks, six to a page of the catalog, and one is only on the disk.
func TestRetentionBytesCountsBothTiers(t *testing.T) {
	for name, tt := range map[string]struct{ deleted, limit, want int64 }{
		"a byte too few":           {0, 1301, 0},
		"one chunk":                {0, 1300, 2},
		"a whole page":             {0, 900, 6},
		"the rest of a chunk":      {1, 1300, 2},
		"the rest of a page":       {4, 900, 6},
		"chunks after such a rest": {4, 500, 10},
	} {
		run(t, name, func(r *rig) {
			r.upload("..............")
			r.write(".")
			must.NoError(r.t, r.task.RaiseStart(r.t.Context(), tt.deleted))
			r.policy.RetentionBytes = tt.limit
			r.task.leader.step(r.t.Context())
			if p := r.pointer(); p.Start != tt.want || p.Bytes != 100*(14-tt.want) {
				r.t.Errorf("got start %d with %d bytes, want start %d", p.Start, p.Bytes, tt.want)
			}
		})
	}
}

func TestRaiseStartBeforeTheFirstUpload(t *testing.T) {
	for name, tt := range map[string]struct {
		offset int64
		want   *metadata.Tier
		fails  bool
	}{
		"nothing to delete":         {offset: 0},
		"some records":              {offset: 2, want: &metadata.Tier{Version: 1, Era: firstEra, Start: 2, End: 2, Epochs: []metadata.TierEpoch{{Epoch: 0, Start: 1}}}},
		"beyond the high watermark": {offset: 5, fails: true},
	} {
		run(t, name, func(r *rig) {
			r.writeEpochs("0011")
			if err := r.task.RaiseStart(r.t.Context(), tt.offset); (err != nil) != tt.fails || !reflect.DeepEqual(r.pointer(), tt.want) {
				r.t.Errorf("got %+v, %v, want %+v", r.pointer(), err, tt.want)
			}
		})
	}
}

func TestRetentionBytesAppliesToAKnownOldestChunk(t *testing.T) {
	run(t, "without the store until it expires", func(r *rig) {
		r.policy.RetentionBytes = 500
		r.upload("......")
		r.store.reads.Store(0)
		r.task.leader.step(r.t.Context())
		idleReads := r.store.reads.Load()
		r.write(".")
		r.task.leader.step(r.t.Context())
		if start := r.pointer().Start; idleReads != 0 || start != 2 {
			r.t.Errorf("got %d idle reads and then start %d, want 0 and 2", idleReads, start)
		}
	})
}
