package tiering

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/bucket"
	"github.com/quorate/quorate/core/storage/tier"
	"github.com/quorate/quorate/test/must"
)

// The sweep was noted at log start 10. Now the start is 20, the version 8 and the leader epoch 3.
func TestVerdicts(t *testing.T) {
	now := &turn{pointer: metadata.Tier{Start: 20, Version: 8}, replica: Replica{LeaderEpoch: 3}}
	chunk := func(end int64, epoch int32, version, era int64) tier.Name {
		return tier.Name{End: end, LeaderEpoch: epoch, Version: version, Era: era}
	}
	recorded, failed := chunk(30, 2, 5, 1), chunk(35, 3, 7, 1)
	s := sweeper{pending: &metadata.Tier{Start: 10}, failed: []tier.Name{failed}}
	for name, tt := range map[string]struct {
		chunk               tier.Name
		allowed, incomplete bool
		want                verdict
	}{
		"recorded":                      {chunk: recorded, want: needed},
		"deleted long ago":              {chunk: chunk(10, 1, 2, 1), want: released},
		"deleted lately":                {chunk: chunk(11, 1, 3, 1), want: needed},
		"being recorded":                {chunk: chunk(50, 3, 9, 1), want: undecided},
		"a failed upload":               {chunk: failed, want: released},
		"the same, beside a lost chunk": {chunk: failed, incomplete: true, want: needed},
		"unrecorded or replaced":        {chunk: chunk(40, 2, 6, 1), want: needed},
		"of an earlier chain":           {chunk: chunk(40, 1, 4, 1), want: released},
		"inherited":                     {chunk: chunk(10, 1, 2, 2), want: inherited},
		"inherited, with permission":    {chunk: chunk(10, 1, 2, 2), allowed: true, want: released},
		"of a later restore":            {chunk: chunk(10, 99, 2, 2), allowed: true, want: needed},
	} {
		all := catalog{map[string]bool{recorded.String(): true}, 5, !tt.incomplete}
		if got := s.judge(now, listed{tt.chunk, bucket.Object{Name: tt.chunk.String()}}, all, rights{era: 1, inherited: tt.allowed}); got != tt.want {
			t.Errorf("%s: got verdict %d, want %d", name, got, tt.want)
		}
	}
}

func TestRetentionAndTurningOff(t *testing.T) {
	off := func(r *rig) { r.policy.Enabled, r.policy.DeleteOnDisable = false, true }
	for name, tt := range map[string]struct {
		change     func(*rig)
		want       string
		localStart int64
		objects    int
	}{
		"no limit":        {func(*rig) {}, "........", 2, 4},
		"local retention": {func(r *rig) { r.policy.LocalRetentionBytes = 300 }, "........", 4, 4},
		"retention.bytes": {func(r *rig) { r.policy.RetentionBytes = 400 }, "----....", 4, 2},
		"retention.ms":    {func(r *rig) { r.policy.RetentionMillis = 1 }, "--------", 8, 0},
		"turned off":      {off, "--......", 2, 0},
		"a lifecycle rule": {func(r *rig) {
			r.policy.LocalRetentionBytes, r.store.hazard = 0, bucket.Hazard{After: time.Hour}
		}, "........", 2, 4},
		"turned off while a replica is silent": {func(r *rig) {
			r.commit(metadata.PartitionChangeRecord{TopicID: testKey.Topic, Replicas: []int32{1, 2}})
			off(r)
		}, "........", 2, 4},
	} {
		run(t, name, func(r *rig) {
			r.write("........")
			r.sweep()
			must.NoError(r.t, r.log.SetStart(2))
			tt.change(r)
			r.sweep()
			r.want(tt.want)
			if r.log.Start() != tt.localStart || len(r.objects()) != tt.objects {
				r.t.Errorf("the log starts at %d, with %d objects; want %d and %d", r.log.Start(), len(r.objects()), tt.localStart, tt.objects)
			}
		})
	}
}

// docs/operations/tiered-storage.md has these numbers. The monitor adds a read to each write.
func TestRequestsOfAQuietPartition(t *testing.T) {
	for _, hours := range []int{4, 80} {
		run(t, fmt.Sprint(hours, " hours"), func(r *rig) {
			r.service.shared.cfg.PageChunks = 8
			r.policy.RetentionMillis, r.policy.LocalRetentionBytes = int64(hours)*time.Hour.Milliseconds(), 0
			r.settle()
			r.trickle(hours + 3)
			s := r.store
			for _, n := range []*atomic.Int64{&s.writes, &s.reads, &s.lists, &s.deletes} {
				n.Store(0)
			}
			r.trickle(10)
			if s.writes.Load() != 40 || s.reads.Load() > 360 || s.lists.Load() > 10 || s.deletes.Load() != 40 {
				r.t.Errorf("ten hours took %d writes, %d reads, %d listings and %d deletions", s.writes.Load(), s.reads.Load(), s.lists.Load(), s.deletes.Load())
			}
		})
	}
}

func TestExpiredInheritedChunksAreRarelyListed(t *testing.T) {
	run(t, "five pages", func(r *rig) {
		r.policy.RetentionMillis = 24 * time.Hour.Milliseconds()
		r.settle()
		for i := range int64(5 * sortedAfter) {
			name := tier.Name{End: 1, Version: i + 1, Era: 7, Random: 1}
			must.NoError(r.t, r.store.Put(r.t.Context(), r.task.folder+name.String(), strings.NewReader("x")))
		}
		r.trickle(28)
		r.store.lists.Store(0)
		r.store.deletes.Store(0)
		r.trickle(48)
		if lists, deletes := r.store.lists.Load(), r.store.deletes.Load(); lists > 48 || deletes != 4*48 {
			r.t.Errorf("two days took %d listings and %d deletions", lists, deletes)
		}
	})
}

// trickle uploads a chunk every 15 minutes.
func (r *rig) trickle(hours int) {
	for range 4 * hours {
		r.write("..")
		time.Sleep(15 * time.Minute)
		for range 4 {
			r.task.leader.step(r.t.Context())
			r.task.trimmer.step(r.t.Context())
		}
	}
}
