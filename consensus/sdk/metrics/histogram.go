package metrics

import (
	"math/bits"
	"time"
)

const (
	buckets       = 128
	perDoubling   = 4 // buckets per power of two
	firstExponent = 2 // the first bucket starts at 2² µs
)

// Histogram counts durations in a fixed amount of memory. From 4 µs to four hours, its
// percentiles are at most 25 % too high and never too low. The zero value is empty.
// A Histogram is not safe for concurrent use.
type Histogram struct {
	counts  [buckets]uint64
	total   uint64
	longest time.Duration
}

// Add counts one duration.
func (h *Histogram) Add(d time.Duration) {
	us := uint64(max(d.Microseconds(), 1<<firstExponent))
	exponent := bits.Len64(us) - 1
	fraction := (us - 1<<exponent) * perDoubling >> exponent
	h.counts[min((exponent-firstExponent)*perDoubling+int(fraction), buckets-1)]++
	h.total++
	h.longest = max(h.longest, d)
}

// Merge adds all of other's durations.
func (h *Histogram) Merge(other *Histogram) {
	for i, n := range &other.counts {
		h.counts[i] += n
	}
	h.total += other.total
	h.longest = max(h.longest, other.longest)
}

// Count returns the number of durations.
func (h *Histogram) Count() uint64 { return h.total }

// Percentile returns a duration that percent of the samples do not exceed, or 0 if there
// are none. Percentile(100) is the exact maximum.
func (h *Histogram) Percentile(percent uint64) time.Duration {
	rank := max((h.total*percent+99)/100, 1)
	for i, n := range h.counts[:buckets-1] { // the last bucket has no upper bound
		if n >= rank {
			return min(upperBound(i), h.longest)
		}
		rank -= n
	}
	return h.longest
}

func upperBound(bucket int) time.Duration {
	base := uint64(1) << (bucket/perDoubling + firstExponent)
	return time.Duration(base+base*uint64(bucket%perDoubling+1)/perDoubling) * time.Microsecond
}
