package verifiableload

import (
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// recent is the window that Figures covers.
	recent = 5 * time.Second
	// shortestOutage is the minimum duration that Outages reports.
	shortestOutage = time.Second
	maxOutages     = 10_000
	maxFailures    = 10
)

// Outage is a period in which a partition acknowledged no record from any producer.
type Outage struct {
	Partition int32
	From      time.Time
	For       time.Duration
}

// acks records when a load's records were acknowledged, and why some were not.
type acks struct {
	mu       sync.Mutex
	total    int
	latest   []ack // within the recent window
	slowest  time.Duration
	outages  []Outage
	failures []error
	ended    bool // no more acknowledgements are expected

	// By partition:
	last   []time.Time     // the last acknowledgement, or the start
	newest []time.Time     // when that record was produced
	gaps   []time.Duration // longest time without an acknowledgement since Mark
}

type ack struct {
	at   time.Time
	took time.Duration
}

func newAcks(partitions int) *acks {
	return &acks{
		last: slices.Repeat([]time.Time{time.Now()}, partitions), newest: make([]time.Time, partitions), gaps: make([]time.Duration, partitions),
	}
}

func (a *acks) add(partition int32, sent time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now, old := time.Now(), 0
	for old < len(a.latest) && now.Sub(a.latest[old].at) > recent {
		old++
	}
	a.total++
	a.latest, a.slowest = append(a.latest[old:], ack{now, now.Sub(sent)}), max(a.slowest, now.Sub(sent))
	gap := now.Sub(a.last[partition])
	if gap >= shortestOutage && len(a.outages) < maxOutages {
		a.outages = append(a.outages, Outage{partition, a.last[partition], gap})
	}
	a.last[partition], a.newest[partition], a.gaps[partition] = now, sent, max(a.gaps[partition], gap)
}

func (a *acks) fail(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.failures) < maxFailures {
		a.failures = append(a.failures, err)
	}
}

func (a *acks) end() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ended = true
}

// Failures returns the errors of the first few records that could not be produced.
func (a *acks) Failures() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return errors.Join(a.failures...)
}

// Acked returns how many records were acknowledged so far.
func (a *acks) Acked() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.total
}

// Stalled returns a partition that has acknowledged no record produced since the given time, or -1.
func (a *acks) Stalled(since time.Time) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.IndexFunc(a.newest, since.After)
}

// Mark restarts the measurement of the longest gap.
func (a *acks) Mark() {
	a.mu.Lock()
	defer a.mu.Unlock()
	clear(a.gaps)
}

// Since reports whether every partition has acknowledged a record since the given time, and returns the longest time
// without an acknowledgement since Mark.
func (a *acks) Since(moment time.Time) (longest time.Duration, all bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	all = true
	for p, last := range a.last {
		all = all && last.After(moment)
		longest = max(longest, a.gaps[p])
	}
	return longest, all
}

// Figures returns the records per second and the 99th percentile of the latency over the last few seconds, and how
// many records were acknowledged since the start.
func (a *acks) Figures(now time.Time) (perSecond float64, p99 time.Duration, total int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var took []time.Duration
	for _, r := range a.latest {
		if now.Sub(r.at) <= recent {
			took = append(took, r.took)
		}
	}
	if len(took) > 0 {
		slices.Sort(took)
		p99 = took[len(took)*99/100]
	}
	return float64(len(took)) / recent.Seconds(), p99, a.total
}

// LongestGap returns the longest time without an acknowledgement in a partition since Mark, even if it is not over.
func (a *acks) LongestGap() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ended {
		return slices.Max(a.gaps)
	}
	return max(slices.Max(a.gaps), time.Since(slices.MinFunc(a.last, time.Time.Compare)))
}

// TakeSlowest returns the longest wait for one acknowledgement since the last call.
func (a *acks) TakeSlowest() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	slowest := a.slowest
	a.slowest = 0
	return slowest
}

// Outages returns the finished outages that lasted a second or more.
func (a *acks) Outages() []Outage {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.outages)
}
