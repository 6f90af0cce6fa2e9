package telemetry

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/protocol"
)

const (
	// storeBytes bounds the memory of all reports: about 60 000 series.
	storeBytes = 64 << 20
	// senderBytes is one sender's share of the store.
	senderBytes = storeBytes / 4
	// minLifetime lets Prometheus scrape even a short-lived client once.
	minLifetime = time.Minute
)

// report is a client's latest push. It is never changed once stored.
type report struct {
	sender       string
	at           time.Time
	interval     time.Duration
	terminating  bool
	series       map[string]series
	subscription int32
	bytes        int
}

func (r report) expired(now time.Time) bool {
	age := now.Sub(r.at)
	return age > minLifetime && (r.terminating || age > 3*r.interval)
}

// keepSums carries over the sums that a push leaves out: franz-go sends only the sums that changed.
func (r *report) keepSums(last report) {
	if r.subscription != last.subscription {
		return
	}
	for key, s := range last.series {
		if _, pushed := r.series[key]; s.sum && !pushed && r.bytes+s.bytes <= maxReportBytes {
			r.series[key] = s
			r.bytes += s.bytes
		}
	}
}

// store holds reports by client instance. It is a prometheus.Collector.
type store struct {
	mu      sync.Mutex
	reports map[[16]byte]report
	free    int            // bytes
	used    map[string]int // bytes by sender
	swept   time.Time
}

func newStore(bytes int) *store {
	return &store{reports: map[[16]byte]report{}, free: bytes, used: map[string]int{}}
}

// admit refuses a push that comes too early, before it is decoded. Clients shorten an interval by
// up to half, at random.
func (s *store) admit(instance [16]byte, next report) error {
	s.mu.Lock()
	last := s.reports[instance]
	s.mu.Unlock()
	switch {
	case last.terminating:
		return protocol.Errorf(protocol.InvalidRequest, "the client has already sent its last push")
	case !next.terminating && next.at.Sub(last.at) < next.interval/2:
		return protocol.Errorf(protocol.ThrottlingQuotaExceeded, "the push came before its interval of %v", next.interval)
	}
	return nil
}

// put replaces a client's report. When the store is full, existing clients keep their place.
func (s *store) put(instance [16]byte, next report) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sweep(next.at)
	last := s.reports[instance]
	next.keepSums(last)
	used := s.used[next.sender] + next.bytes
	if last.sender == next.sender { // a client keeps its instance id when its address changes
		used -= last.bytes
	}
	switch {
	case used > senderBytes:
		return protocol.Errorf(protocol.TelemetryTooLarge, "%s has used its share of the memory for client metrics: subscribe to fewer metrics", next.sender)
	case next.bytes-last.bytes > s.free:
		return protocol.Errorf(protocol.TelemetryTooLarge, "the memory for client metrics is full: subscribe to fewer metrics or clients")
	}
	s.reports[instance] = next
	s.account(last.sender, -last.bytes)
	s.account(next.sender, next.bytes)
	return nil
}

// account adds to the memory that a sender uses. s.mu is held.
func (s *store) account(sender string, bytes int) {
	s.free -= bytes
	if s.used[sender] += bytes; s.used[sender] == 0 {
		delete(s.used, sender)
	}
}

// sweep removes expired reports, at most once a second. s.mu is held.
func (s *store) sweep(now time.Time) {
	if now.Sub(s.swept) < time.Second {
		return
	}
	s.swept = now
	for instance, r := range s.reports {
		if r.expired(now) {
			delete(s.reports, instance)
			s.account(r.sender, -r.bytes)
		}
	}
}

// Describe sends nothing, because clients choose the names of their metrics.
func (*store) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (s *store) Collect(out chan<- prometheus.Metric) {
	s.mu.Lock()
	s.sweep(time.Now())
	reports := slices.Collect(maps.Values(s.reports))
	s.mu.Unlock()
	for _, r := range reports {
		for _, series := range r.series {
			out <- series.Metric
		}
	}
}
