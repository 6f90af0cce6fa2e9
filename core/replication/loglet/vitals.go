package loglet

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// Vitals judges this broker and its links. *vitals.Monitor implements it. No method blocks.
type Vitals interface {
	// Check returns why this broker should not lead, or nil.
	Check(ctx context.Context) error
	// Reaches reports whether the link to another broker works.
	Reaches(broker int32) bool
	// Outdoes reports whether another broker works while this one is stalled. It holds however old the image is.
	Outdoes(broker int32) bool
	// Watch has a job judged by the age of its oldest unfinished step, until stop is called.
	Watch(name string, age func() time.Duration) (stop func())
}

// UseVitals makes this broker's leaders step down when it is ill. Call it before the first image.
func (s *Set) UseVitals(v Vitals) { s.vitals = v }

// unwatched is the Vitals of a broker that is always well.
type unwatched struct{}

func (unwatched) Check(context.Context) error               { return nil }
func (unwatched) Reaches(int32) bool                        { return true }
func (unwatched) Outdoes(int32) bool                        { return false }
func (unwatched) Watch(string, func() time.Duration) func() { return func() {} }

// well reports whether a broker is up, and the controller has not sidelined it.
func well(img *metadata.Image, id int32) bool {
	b, _ := img.Broker(id)
	return up(img, id) && b.Sidelined == ""
}

// syncMemory is how long a backend's slowest sync is remembered.
const syncMemory = time.Minute

// syncs follows how long a backend waits for its disk. The getters are safe for concurrent use.
type syncs struct{ current, longest atomic.Int64 }

// age returns how long the current sync has taken, or 0.
func (s *syncs) age() time.Duration { return time.Duration(s.current.Load()) }

// slowest returns the longest recent sync. It misses those that are shorter than the backend's health checks.
func (s *syncs) slowest() time.Duration { return time.Duration(s.longest.Load()) }

// sample runs until ctx ends.
func (s *syncs) sample(ctx context.Context, backend Backend, interval time.Duration) {
	defer s.current.Store(0)
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for peaked := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		age := backend.Health().SyncAge
		s.current.Store(int64(age))
		if age >= s.slowest() || time.Since(peaked) > syncMemory {
			s.longest.Store(int64(age))
			peaked = time.Now()
		}
	}
}
