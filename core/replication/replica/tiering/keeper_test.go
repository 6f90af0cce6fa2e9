package tiering

import (
	"bytes"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// The store has three chunks, and the replica only the records of the first two. It must restart at offset 6.
func TestRestartSetsAsideWhatTheStoreLacks(t *testing.T) {
	healthy := func(*rig) {}
	lose := func(flip int64, chunk int) func(*rig) { return func(r *rig) { r.lose(flip, chunk) } }
	hang := func(chunk int) func(*rig) { return func(r *rig) { r.store.hangsOn = r.objects()[chunk].Name } }
	for name, tt := range map[string]struct {
		follows bool
		store   func(*rig)
		aside   bool
	}{
		"a leader":                                {false, healthy, false},
		"a leader, with a damaged batch":          {false, lose(70, 1), true},
		"a leader, without the newest chunk":      {false, lose(0, 2), true},
		"a leader that gets to check one chunk":   {false, hang(1), true},
		"a follower":                              {true, healthy, false},
		"a follower, with a missing chunk":        {true, lose(0, 1), true},
		"a follower that gets to check nothing":   {true, hang(0), true},
		"a follower that gets to check one chunk": {true, hang(1), false},
	} {
		run(t, name, func(r *rig) {
			r.upload("......")
			r.emptyLog()
			r.write("....")
			r.follows, r.waits = tt.follows, !tt.follows
			tt.store(r)
			r.task.SkipTiered()
			r.task.keeper.step(r.t.Context())
			if r.log.Start() != 6 || r.aside != tt.aside || r.waits {
				r.t.Errorf("the log starts at %d; set aside: %t, want %t; withheld: %t", r.log.Start(), r.aside, tt.aside, r.waits)
			}
		})
	}
}

func TestFollowerKeepsALogThatReachesTheTieredEnd(t *testing.T) {
	run(t, "a late order to skip", func(r *rig) {
		r.upload("....")
		r.follows = true
		r.task.SkipTiered()
		r.task.keeper.step(r.t.Context())
		if r.log.Start() != 0 || r.seeded != nil {
			r.t.Errorf("the log was restarted, and starts at %d", r.log.Start())
		}
	})
}

func TestRestartKeepsTheProducers(t *testing.T) {
	for name, tt := range map[string]struct{ follows, leaderAnswers, restored bool }{
		"a leader":                      {},
		"a follower without the store":  {follows: true, leaderAnswers: true},
		"a follower without its leader": {follows: true},
		"but not after a restore":       {restored: true},
	} {
		run(t, name, func(r *rig) {
			r.upload("aA..")
			_, want, err := r.service.Producers(r.t.Context(), ProducersRequest{TierKey: testKey, Offset: 4})
			must.NoError(r.t, err)
			if tt.leaderAnswers {
				r.answer = func(any) ([]byte, error) { return want, nil }
				r.lose(0, 1)
			}
			r.emptyLog()
			r.follows, r.waits = tt.follows, !tt.follows
			if tt.restored {
				want = nil
				r.restore(r.Current())
			}
			r.task.SkipTiered()
			r.task.keeper.step(r.t.Context())
			if r.log.Start() != 4 || !bytes.Equal(r.seeded, want) {
				r.t.Errorf("the log starts at %d with the producers %x, want %x", r.log.Start(), r.seeded, want)
			}
		})
	}
}
