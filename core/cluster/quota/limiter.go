package quota

import (
	"hash/maphash"
	"maps"
	"sync"
	"time"
)

const (
	// An idle client may use this many seconds' worth of its rate at once. Topics are created in
	// bursts, so they get the length of Kafka's window.
	burstSeconds         = 1
	mutationBurstSeconds = 11

	// maxBuckets bounds memory when clients invent ids under a default quota.
	maxBuckets    = 100_000
	sweepInterval = 10 * time.Second
)

// Limiter tracks usage against limits. It is safe for concurrent use.
//
// Amounts are in a limit's unit times seconds: bytes, partitions, or hundredths of a second.
type Limiter struct {
	seed maphash.Seed

	mu      sync.Mutex
	buckets map[uint64]*bucket // keyed by hash, because a client id can be 32 KiB long
	swept   time.Time
}

// NewLimiter returns a limiter with no recorded usage.
func NewLimiter() *Limiter {
	return &Limiter{seed: maphash.MakeSeed(), buckets: map[uint64]*bucket{}}
}

// Charge records a connection's usage and returns how long the connection has to pause.
func (l *Limiter) Charge(now time.Time, limit Limit, conn uint64, amount float64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bucket(now, limit).charge(conn, amount)
}

// ChargeInSteps is like Charge, but pauses a connection for at most step and carries the rest of
// its debt over to its next request. Short pauses cannot enforce the rate if a connection that is
// already in debt adds more debt than one step can pay off, so such a connection pauses for up to
// ceiling. The debt that is carried over is also capped at ceiling.
func (l *Limiter) ChargeInSteps(now time.Time, limit Limit, conn uint64, amount float64, step, ceiling time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.bucket(now, limit)
	indebted := b.forgive(conn, ceiling)
	pause := b.charge(conn, amount)
	if indebted && amount > b.share()*step.Seconds() {
		return min(pause, ceiling)
	}
	return min(pause, step)
}

// Balance returns how much can be used without a pause. It is negative if the limit is overdrawn.
func (l *Limiter) Balance(now time.Time, limit Limit) float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bucket(now, limit).balance()
}

func (l *Limiter) bucket(now time.Time, limit Limit) *bucket {
	l.sweep(now)
	burst := limit.Rate * burstSeconds
	if limit.Kind == Mutation {
		burst = limit.Rate * mutationBurstSeconds
	}
	key := maphash.Comparable(l.seed, Limit{Kind: limit.Kind, Shared: limit.Shared})
	if l.buckets[key] == nil && len(l.buckets) >= maxBuckets {
		// Once the map is full, new clients share one bucket per configured rate.
		key = maphash.Comparable(l.seed, Limit{Kind: limit.Kind, Rate: limit.Rate})
	}
	b := l.buckets[key]
	if b == nil {
		b = &bucket{updated: now, credit: burst}
		l.buckets[key] = b
	}
	// The rate may have changed at any time since the last use. Assuming the higher one keeps a
	// lowered quota from reviving a debt that the client has already waited for.
	b.rate, b.burst, b.credit = max(b.rate, limit.Rate), burst, min(b.credit, burst)
	b.advance(now)
	b.rate = limit.Rate
	return b
}

// sweep drops full buckets, which are equivalent to new buckets. It does not advance the
// remaining buckets, because their rates may have been raised since they were last used.
func (l *Limiter) sweep(now time.Time) {
	if now.Sub(l.swept) < sweepInterval {
		return
	}
	l.swept = now
	maps.DeleteFunc(l.buckets, func(_ uint64, b *bucket) bool {
		return b.balance()+b.rate*now.Sub(b.updated).Seconds() >= b.burst
	})
}
