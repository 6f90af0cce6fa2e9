package server

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

// Limits on the state kept about addresses.
const (
	maxAddresses = 10_000           // addresses tracked; beyond this, an arbitrary one is evicted
	forgiveness  = 10 * time.Second // half-life of a violation
)

// Delays for connections from an address that violated the protocol.
const (
	penaltyFirst = 50 * time.Millisecond
	penaltyNew   = 2 * time.Second  // maximum for a new connection, which may come from another client
	penaltyMax   = 30 * time.Second // maximum for the connection that sent the malformed request
)

// addresses tracks recent connections and protocol violations for each client address.
type addresses struct {
	mu    sync.Mutex
	rate  float64 // connections per second allowed from one address; 0: no limit
	known map[netip.Addr]*address
}

// address is the state of one client address.
type address struct {
	made       bucket
	violations float64 // as of counted
	counted    time.Time
}

func newAddresses(rate int) *addresses {
	return &addresses{rate: float64(rate), known: make(map[netip.Addr]*address)}
}

// setRate sets the number of connections per second allowed from one address.
func (a *addresses) setRate(rate int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rate = float64(rate)
}

// connect counts a connection; ok is false if the address exceeds its rate.
func (a *addresses) connect(ip netip.Addr, now time.Time) (ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.rate == 0 {
		return true
	}
	return a.of(ip, now).made.take(a.rate, now) == 0
}

// penalty returns the delay for a connection from an address. It doubles with each violation, up to
// most, and decays over time. The result is jittered between half and all of that value, so that
// delayed clients do not return together.
func (a *addresses) penalty(ip netip.Addr, now time.Time, most time.Duration) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	k := a.known[ip]
	if k == nil {
		return 0
	}
	v := k.fade(now)
	if v < 1 {
		return 0
	}
	wait := penaltyFirst
	for n := v; n >= 2 && wait < most; n-- {
		wait *= 2
	}
	half := min(wait, most) / 2
	return half + rand.N(half)
}

// violated records a protocol violation by an address.
func (a *addresses) violated(ip netip.Addr, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	k := a.of(ip, now)
	k.violations = min(k.fade(now)+1, 16)
}

// fade decays the violation count and returns the result.
func (k *address) fade(now time.Time) float64 {
	for now.Sub(k.counted) >= forgiveness && k.violations > 0 {
		k.violations /= 2
		k.counted = k.counted.Add(forgiveness)
		if k.violations < 0.5 {
			k.violations = 0
		}
	}
	if k.violations == 0 {
		k.counted = now
	}
	return k.violations
}

// of returns an address's state, creating it if necessary.
func (a *addresses) of(ip netip.Addr, now time.Time) *address {
	if k := a.known[ip]; k != nil {
		return k
	}
	if len(a.known) >= maxAddresses {
		for other := range a.known {
			delete(a.known, other)
			break
		}
	}
	k := &address{counted: now}
	a.known[ip] = k
	return k
}

// bucket is a token bucket whose burst is one second's worth of events.
type bucket struct {
	left float64
	at   time.Time // when left was last updated; zero: never
}

// until returns the time until a token is available.
func (b *bucket) until(rate float64, now time.Time) time.Duration {
	if b.at.IsZero() {
		b.left = rate
	} else {
		b.left = min(rate, b.left+rate*max(0, now.Sub(b.at).Seconds()))
	}
	b.at = now
	if b.left >= 1 {
		return 0
	}
	return time.Duration((1-b.left)/rate*float64(time.Second)) + time.Nanosecond
}

// take takes a token, or returns the time until one is available.
func (b *bucket) take(rate float64, now time.Time) time.Duration {
	wait := b.until(rate, now)
	if wait == 0 {
		b.left--
	}
	return wait
}
