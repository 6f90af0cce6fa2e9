package wal

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestInPlacePolicyFollowsTheDisk(t *testing.T) {
	const ms = time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		p := newInPlacePolicy(DefaultCommitConfig(), true, false)
		for _, phase := range []struct {
			name            string
			bytes           int64
			synced, written time.Duration
			wantInPlace     bool
		}{
			{"syncs keep up", 8 << 20, 30 * ms, 10 * ms, true},
			{"syncs exceed the interval", 8 << 20, 200 * ms, 10 * ms, false},
			{"low bandwidth", 32 << 20, 300 * ms, 600 * ms, true},
			{"about level", 32 << 20, 120 * ms, 100 * ms, true},
			{"syncs fill the queue", 32 << 20, 60 * ms, 30 * ms, false},
			{"syncs keep up again", 8 << 20, 30 * ms, 10 * ms, true},
		} {
			var wrong time.Duration
			for began := time.Now(); time.Since(began) < 20*paceLifetime; {
				inPlace, took := p.prefersInPlace(), phase.written
				if inPlace {
					took = phase.synced
				}
				if inPlace != phase.wantInPlace {
					wrong += took
				}
				time.Sleep(took)
				p.observe(phase.bytes, took, inPlace)
			}
			if wrong > 2*paceLifetime {
				t.Errorf("%s: the choice was wrong for %v, want at most a tenth of the time", phase.name, wrong)
			}
		}
		p.observe(32<<20, time.Minute, true)
		equal(t, "in place after one stall", p.prefersInPlace(), true)
	})
}

func TestNoSyncsInPlaceWithASeparateDisk(t *testing.T) {
	p := newInPlacePolicy(DefaultCommitConfig(), false, false)
	equal(t, "considered", p.considers(1<<30), false)
}
