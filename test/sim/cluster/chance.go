package cluster

import (
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// seed is the source of all randomness in a run.
type seed uint64

// stream returns a generator for a single goroutine. Different names give independent streams.
func (s seed) stream(name string) *rand.Rand {
	key := uint64(0)
	for _, c := range name {
		key = key*131 + uint64(c)
	}
	return rand.New(rand.NewPCG(uint64(s), key))
}

// latency returns a duration from most/10 to most. It depends on the keys and the approximate
// time but not on earlier calls, so the order of goroutines does not affect it.
func (s seed) latency(most time.Duration, keys ...int) time.Duration {
	return most/10 + time.Duration(s.draw(100*time.Millisecond, keys...)%uint64(most-most/10))
}

// draw returns a random number that is the same for the same keys throughout each interval.
func (s seed) draw(interval time.Duration, keys ...int) uint64 {
	h := uint64(time.Now().UnixNano() / int64(interval))
	for _, key := range keys {
		h = rand.NewPCG(uint64(s), h+uint64(key)).Uint64()
	}
	return h
}

func between(r *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(r.Int64N(int64(most-least)))
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// period is a condition that ends on its own. The zero value is over.
type period struct{ end atomic.Int64 }

// extend makes the period last for at least d from now.
func (p *period) extend(d time.Duration) {
	p.end.Store(max(p.end.Load(), time.Now().Add(d).UnixNano()))
}

func (p *period) left() time.Duration {
	return time.Duration(max(0, p.end.Load()-time.Now().UnixNano()))
}

// over returns when the period ends or ended, or a time long ago if it never began.
func (p *period) over() time.Time { return time.Unix(0, p.end.Load()) }
