package tiering

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/test/must"
)

func TestRestore(t *testing.T) {
	later := func(batches string) func(*rig) {
		return func(r *rig) {
			r.write(batches)
			r.settle()
		}
	}
	trim := func(offset int64) func(*rig) {
		return func(r *rig) { must.NoError(r.t, r.task.RaiseStart(r.t.Context(), offset)) }
	}
	lose := func(indexes ...int) func(*rig) { return func(r *rig) { r.lose(0, indexes...) } }
	type steps []func(*rig)
	for name, tt := range map[string]struct {
		saved      string
		localStart int64 // in the backup; -1 for an empty disk
		since      steps
		want       string
	}{
		"later uploads":                        {".....", 4, steps{later("....")}, "........"},
		"a later deletion of some":             {".....", 4, steps{trim(3), later("....")}, "........"},
		"a later deletion of all":              {".....", 0, steps{trim(5), later("....")}, "....."},
		"a deletion of later uploads":          {".....", 4, steps{later("...."), trim(8), later("..")}, ".........."},
		"a deletion that reached the store":    {".....", 0, steps{trim(4), later("...."), lose(0, 1)}, "....."},
		"the same, beyond the disk":            {".....", 2, steps{trim(4), later("...."), lose(0, 1)}, "!!..."},
		"a deletion of records never uploaded": {".....", 4, steps{later("...."), trim(9), later("....")}, "........"},
		"an older bucket":                      {".......", 4, steps{lose(2)}, "......."},
		"a bucket that lacks its oldest":       {".....", 4, steps{lose(0)}, "!!..."},
		"an empty bucket":                      {".....", 4, steps{lose(0, 1)}, "!!!!."},
		"a later object is missing":            {".....", 4, steps{later("......"), lose(3)}, "......!!.."},
		"a later transaction":                  {"...", 2, steps{later("aaA.")}, "..."},
		"records before a transaction":         {"aA.", 2, steps{later("...bbB.")}, ".m...."},
		"a transaction, on an empty disk":      {"...", -1, steps{later("aaA.")}, ".....m"},
		"a part of a transaction":              {"...", -1, steps{later("a.aaaaA")}, "...x.xxxm"},
		"parts of two":                         {"...", -1, steps{later("abAbaAB")}, "....xmxxmm"},
		"an archive inside a transaction":      {".aaaaA", -1, nil, ".xxxm"},
	} {
		run(t, name, func(r *rig) {
			later(tt.saved)(r)
			archive := r.Current()
			for _, step := range tt.since {
				step(r)
			}
			if r.emptyLog(); tt.localStart >= 0 {
				r.write(tt.saved)
				must.NoError(r.t, r.log.SetStart(tt.localStart))
			}
			r.restore(archive)
			r.want(tt.want)
			r.write("....")
			r.policy.LocalRetentionBytes = 0
			r.sweep()
			r.want(tt.want + "....")
			if r.log.OpenTransactions() > 0 || r.aside {
				r.t.Errorf("%d transactions hang; records were set aside: %t", r.log.OpenTransactions(), r.aside)
			}
		})
	}
}

// The archive is older than the disk, and the bucket is copied back only after the start.
func TestRestoreBeforeTheBucket(t *testing.T) {
	for _, saved := range []string{".", "....."} {
		run(t, fmt.Sprint(len(saved)), func(r *rig) {
			r.write(saved)
			r.settle()
			archive := r.Current()
			r.write("........."[len(saved):])
			r.settle()
			must.NoError(r.t, r.log.SetStart(7))
			putBack := r.lose(0, 0, 1, 2, 3)
			r.loseMarks()
			r.restore(archive)
			r.want("!!!!!!!..")
			putBack()
			r.want(".........")
		})
	}
}

func (r *rig) restore(archive *metadata.Image) {
	img, err := archive.AheadOfLogs(time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC))
	must.NoError(r.t, err)
	if r.log.End() == 0 { // no disk had the topic
		for _, key := range tieredIn(img) {
			img.Partition(key.Topic, key.Partition).Birth++
		}
	}
	r.image.Store(img)
	r.waits = true
	r.start()
	r.settle()
}

// The restored pointer has era 7 and version 5, and ends at offset 2. The log ends at 8, with a transaction open from 6 on.
func TestWhichChunksARestoreMayAdopt(t *testing.T) {
	for name, tt := range map[string]struct {
		era, version, end, localStart int64
		withheld, want                bool
	}{
		"at the pointer's end":          {7, 6, 2, 0, true, false},
		"of the pointer's version":      {7, 5, 4, 0, true, false},
		"up to the transaction":         {7, 6, 6, 0, false, true},
		"inside the transaction":        {7, 6, 8, 0, true, false},
		"beyond the log":                {7, 6, 9, 0, true, true},
		"beyond a log in use":           {7, 6, 9, 0, false, false},
		"another era, not needed":       {9, 6, 4, 2, true, false},
		"another era, short of the log": {9, 6, 3, 4, true, false},
		"another era, up to the log":    {9, 1, 4, 4, true, true},
		"another era, up to its end":    {9, 6, 8, 4, false, true},
		"another era, beyond the log":   {9, 6, 9, 4, true, false},
	} {
		run(t, name, func(r *rig) {
			r.write("......aa")
			must.NoError(r.t, r.log.SetStart(tt.localStart))
			r.waits = tt.withheld
			v := &inventory{turn: r.task.begin(r.t.Context())}
			v.pointer = metadata.Tier{Era: 7, Version: 5, End: 2}
			if got := v.mayAdopt(listed{Era: tt.era, Version: tt.version, End: tt.end}); got != tt.want {
				r.t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}

func TestLaterChunksMustFitThePointer(t *testing.T) {
	for name, tt := range map[string]struct {
		pointer, later string
		want           bool
	}{
		"the same history":  {"01", "0122", true},
		"no history":        {"", "0122", true},
		"a later leader":    {"00", "0111", false},
		"an earlier leader": {"01", "0000", false},
	} {
		run(t, name, func(r *rig) {
			now := &turn{pointer: *pointerOf(tt.pointer), replica: Replica{Log: r.log}}
			if got := now.fits(pointerOf(tt.later)); got != tt.want {
				r.t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}

// The restored pointer has era 7, and ends at offset 2.
func TestAbsentChunksMayBeMissingOrDeleted(t *testing.T) {
	for name, tt := range map[string]struct {
		chunk   remotelog.Name
		markEra int64
		missing bool
	}{
		"a later chunk":       {remotelog.Name{Era: 7, End: 3}, 7, true},
		"no later chunk":      {remotelog.Name{Era: 7, End: 2}, 7, false},
		"one of another era":  {remotelog.Name{Era: 9, End: 3}, 7, false},
		"no trace of the era": {remotelog.Name{Era: 9, End: 3}, 9, true},
	} {
		v := &inventory{turn: &turn{pointer: metadata.Tier{Era: 7, End: 2}}, chunks: []listed{{Name: tt.chunk}}}
		v.marks = []listedMark{{era: tt.markEra}}
		if got := v.mayLackChunks(); got != tt.missing {
			t.Errorf("%s: got %t, want %t", name, got, tt.missing)
		}
	}
}

// The leader has lost the offsets 4 and 5 before it could upload them.
func TestGapBeforeTheLogKeepsEarlierChunks(t *testing.T) {
	for name, tt := range map[string]struct {
		deleted, retentionBytes int64
		want                    string
	}{
		"retained chunks": {0, -1, "....__.."},
		"expired chunks":  {0, 200, "------.."},
		"no chunks":       {4, -1, "------.."},
	} {
		run(t, name, func(r *rig) {
			r.upload("....")
			r.write("....")
			must.NoError(r.t, r.task.RaiseStart(r.t.Context(), tt.deleted), r.log.SetStart(6))
			r.policy.RetentionBytes = tt.retentionBytes
			version := r.pointer().Version
			r.task.leader.step(r.t.Context())
			if p := r.pointer(); p.End != 6 || p.Version != version+1 {
				r.t.Errorf("got %+v, want end 6 and version %d", p, version+1)
			}
			r.want(tt.want)
		})
	}
}

// A restore has removed the pointer, and the store has the offsets 0 to 4.
func TestActivationAdoptsOnlyThePartitionsOwnChunks(t *testing.T) {
	for name, tt := range map[string]struct {
		localStart, bornLaterBy int64
		start, end              int64
		lists                   bool
	}{
		"the same birth":             {4, 0, 0, 5, true},
		"chunks of a later birth":    {4, -1, 0, 5, true},
		"chunks of an earlier birth": {4, 1, 4, 4, true},
		"a whole log needs no store": {0, 0, 0, 0, false},
	} {
		run(t, name, func(r *rig) {
			r.upload(".....")
			must.NoError(r.t, r.log.SetStart(tt.localStart))
			now := r.task.begin(r.t.Context())
			now.pointer, now.birth = metadata.Tier{Off: true}, now.birth+tt.bornLaterBy
			r.store.lists.Store(0)
			must.NoError(r.t, now.activate(r.t.Context()))
			if p, lists := r.pointer(), r.store.lists.Load(); p.Start != tt.start || p.End != tt.end || (lists > 0) != tt.lists {
				r.t.Errorf("got the offsets [%d, %d) after %d listings, want %+v", p.Start, p.End, lists, tt)
			}
		})
	}
}

// The restored pointer has era 7, and the log starts at offset 4. A rehearsal has era 9 and a higher leader epoch.
func TestWhichChunkARestoreTriesFirst(t *testing.T) {
	rehearsed := remotelog.Name{Era: 9, LeaderEpoch: 3, End: 6}
	for name, tt := range map[string]struct{ first, second remotelog.Name }{
		"its own era, inside the log":   {remotelog.Name{Era: 7, End: 5}, rehearsed},
		"its own era, up to the log":    {remotelog.Name{Era: 7, End: 4}, rehearsed},
		"its own era, short of the log": {rehearsed, remotelog.Name{Era: 7, End: 3}},
		"a later leader":                {remotelog.Name{Era: 7, LeaderEpoch: 1, End: 5}, remotelog.Name{Era: 7, End: 6}},
	} {
		run(t, name, func(r *rig) {
			r.write("......")
			must.NoError(r.t, r.log.SetStart(4))
			v := &inventory{turn: r.task.begin(r.t.Context())}
			v.pointer = metadata.Tier{Era: 7}
			a, b := listed{Name: tt.first}, listed{Name: tt.second}
			for _, v.chunks = range [][]listed{{a, b}, {b, a}} {
				if got := v.latestFirst()[0].Name; got != tt.first {
					r.t.Errorf("got %v, want %v", got, tt.first)
				}
			}
		})
	}
}

// The restored pointer is empty at offset 2, and the store has no trace of its era.
func TestOnlyOffsetsBeforeTheLogAreRecordedAsMissing(t *testing.T) {
	for name, tt := range map[string]struct {
		localStart int64
		missing    bool
	}{
		"the log starts at the pointer": {2, false},
		"the log starts after it":       {3, true},
	} {
		run(t, name, func(r *rig) {
			r.write("....")
			must.NoError(r.t, r.log.SetStart(tt.localStart))
			now := r.task.begin(r.t.Context())
			now.pointer = metadata.Tier{Era: 7, Version: 5, Start: 2, End: 2}
			must.NoError(r.t, now.verify(r.t.Context()))
			if p := r.pointer(); p.Start != 2 || p.End != tt.localStart || p.Version != 6 || strings.HasSuffix(p.Chunk.Name, missingSuffix) != tt.missing {
				r.t.Errorf("got %+v, want start 2, version 6 and %+v", p, tt)
			}
		})
	}
}
