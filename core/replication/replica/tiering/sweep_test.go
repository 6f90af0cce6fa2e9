package tiering

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/test/must"
)

// The sweep was noted at log start 10. Now the start is 20, the version 8 and the leader epoch 3.
func TestVerdicts(t *testing.T) {
	now := &turn{pointer: metadata.Tier{Start: 20, Version: 8}, replica: Replica{LeaderEpoch: 3}}
	chunk := func(end int64, epoch int32, version, era int64) remotelog.Name {
		return remotelog.Name{End: end, LeaderEpoch: epoch, Version: version, Era: era}
	}
	recorded, failed := chunk(30, 2, 5, 1), chunk(35, 3, 7, 1)
	s := sweeper{pending: &metadata.Tier{Start: 10}, failed: []remotelog.Name{failed}}
	for name, tt := range map[string]struct {
		chunk               remotelog.Name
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
		"ends at the new start":         {chunk: chunk(20, 1, 3, 1), want: needed},
		"of the pointer's version":      {chunk: chunk(50, 3, 8, 1), want: needed},
		"as old as the chain":           {chunk: chunk(40, 2, 5, 1), want: needed},
		"inherited":                     {chunk: chunk(10, 1, 2, 2), want: inherited},
		"inherited, with permission":    {chunk: chunk(10, 1, 2, 2), allowed: true, want: released},
		"of a later restore":            {chunk: chunk(10, 99, 2, 2), allowed: true, want: needed},
	} {
		all := catalog{map[string]bool{recorded.String(): true}, 5, !tt.incomplete}
		if got := s.judge(now, listed{tt.chunk, objectstore.Object{Name: tt.chunk.String()}}, all, rights{era: 1, inherited: tt.allowed}); got != tt.want {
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
			r.policy.LocalRetentionBytes, r.store.hazard = 0, objectstore.Hazard{After: time.Hour}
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

// The pending sweep looks only up to the log start, but the chunks of the first chain lie beyond it.
func TestTurningOffAndOnBeforeAPendingSweep(t *testing.T) {
	run(t, "", func(r *rig) {
		r.write("........")
		r.sweep()
		r.policy.RetentionBytes = 600
		r.settle()
		r.policy.Enabled, r.policy.DeleteOnDisable = false, true
		r.settle()
		r.policy.Enabled = true
		r.sweep()
		r.sweep()
		r.want("--......")
		if objects := r.objects(); len(objects) != 3 {
			r.t.Errorf("the store has %v, want three chunks", objects)
		}
	})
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
			name := remotelog.Name{End: 1, Version: i + 1, Era: 7, Random: 1}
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

// The partition has three chunks, and one more from a failed upload.
func TestSweepOfAFailedUpload(t *testing.T) {
	for name, tt := range map[string]struct {
		lost          []int
		laterFailures int
		deletes       int64
	}{
		"the catalog is complete":       {nil, 0, 1},
		"it may replace a lost chunk":   {[]int{1}, 0, 0},
		"the catalog is lost":           {[]int{2}, 0, 0},
		"the oldest that is remembered": {nil, maxFailed - 1, 1},
		"a forgotten one":               {nil, maxFailed, 0},
	} {
		run(t, name, func(r *rig) {
			r.upload("......")
			r.lose(0, tt.lost...)
			ctx, s, failed := r.t.Context(), &r.task.leader.sweeper, remotelog.Name{End: 4, Version: 3, Era: firstEra, Random: 1}
			r.plant(failed)
			s.noteFailed(failed)
			for range tt.laterFailures {
				s.noteFailed(remotelog.Name{})
			}
			r.store.deletes.Store(0)
			wait, err := s.step(ctx, r.task.begin(ctx))
			if err != nil || wait != DefaultConfig().DeleteDelay() {
				r.t.Fatalf("got %v and a wait of %v, want the delay of deletions", err, wait)
			}
			time.Sleep(wait)
			_, err = s.step(ctx, r.task.begin(ctx))
			if got := r.store.deletes.Load(); err != nil || got != tt.deletes {
				r.t.Errorf("got %v and %d deletions, want %d", err, got, tt.deletes)
			}
			if age := time.Since(r.store.abortedBefore); age != wait/2 {
				r.t.Errorf("unfinished uploads are aborted at an age of %v, want %v", age, wait/2)
			}
		})
	}
}

func TestSweepWithoutChunks(t *testing.T) {
	for name, tt := range map[string]struct {
		pointer *metadata.Tier
		left    int
	}{
		"a partition that was never tiered": {nil, 1},
		"a chunk of an earlier chain":       {&metadata.Tier{Version: 1, Era: firstEra}, 0},
	} {
		run(t, name, func(r *rig) {
			if tt.pointer != nil {
				r.commit(metadata.TierRecord{TierKey: testKey, Tier: *tt.pointer})
			}
			r.plant(remotelog.Name{End: 2, Version: 1, Era: firstEra, Random: 1})
			r.sweep()
			if left, swept := len(r.objects()), !r.store.abortedBefore.IsZero(); left != tt.left || swept != (tt.left == 0) {
				r.t.Errorf("%d objects are left, want %d; swept: %t", left, tt.left, swept)
			}
		})
	}
}

// A sorted listing ends early, but only after every chunk that was asked for.
func TestListingEndsAfterTheOffset(t *testing.T) {
	run(t, "two chunks for each offset", func(r *rig) {
		for i := range int64(2 * sortedAfter) {
			r.plant(remotelog.Name{End: i/2 + 1, Version: i + 1, Era: firstEra, Random: 1})
		}
		for upTo, want := range map[int64]int{1: sortedAfter, 70: 141} {
			if got, err := r.task.list(r.t.Context(), upTo); err != nil || len(got) != want {
				r.t.Errorf("up to %d: got %d chunks and %v, want %d", upTo, len(got), err, want)
			}
		}
	})
}

func TestReadBackDiscardsOnlyADamagedChunk(t *testing.T) {
	for name, tt := range map[string]struct {
		store func(*rig)
		left  int
	}{
		"a damaged trailer": {func(r *rig) { r.lose(-20, 0) }, 0},
		"no answer":         {func(r *rig) { r.store.hangsOn = r.objects()[0].Name }, 1},
	} {
		run(t, name, func(r *rig) {
			r.upload("..")
			tt.store(r)
			if err := r.task.readBack(r.t.Context(), r.pointer().Chunk); err == nil || len(r.objects()) != tt.left {
				r.t.Errorf("got %v and %d objects, want an error and %d", err, len(r.objects()), tt.left)
			}
		})
	}
}

func TestTurnEndsWhenThePointerMoves(t *testing.T) {
	run(t, "an upload", func(r *rig) {
		now := r.task.begin(r.t.Context())
		must.NoError(r.t, now.check())
		r.upload("..")
		if err := now.check(); !errors.Is(err, errOutdated) {
			r.t.Errorf("got %v, want %v", err, errOutdated)
		}
	})
}
