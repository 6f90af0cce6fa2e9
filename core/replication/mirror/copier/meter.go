package copier

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

// rateWindow is the time between samples. Rates cover one to two of them.
const rateWindow = 5 * time.Second

// meter keeps what operators see of a partition, for as long as this broker leads it.
type meter struct {
	total prometheus.Counter

	mu        sync.Mutex
	theirs    bounds
	contact   time.Time
	agreed    *Agreement
	trouble   string
	since     time.Time // of the trouble
	followed  time.Time
	throttled time.Time // by the source
	bytes     int64
	samples   [2]sample
}

type sample struct {
	at         time.Time
	lag, bytes int64
}

// Agreement names the two leader epochs in which a copy was found to match its source.
type Agreement struct{ Ours, Theirs int32 }

func newMeter(total prometheus.Counter) *meter {
	return &meter{total: total, trouble: "connecting to the source", since: time.Now()}
}

func (m *meter) copied(bytes int) {
	m.total.Add(float64(bytes))
	m.mu.Lock()
	defer m.mu.Unlock()
	m.bytes += int64(bytes)
}

// heard notes a successful fetch.
func (m *meter) heard(p *partition, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := (sample{now, p.theirs.end - p.end, m.bytes}); m.trouble != "" {
		m.samples = [2]sample{s, s}
	} else if now.Sub(m.samples[1].at) >= rateWindow {
		m.samples = [2]sample{m.samples[1], s}
	}
	m.theirs, m.contact, m.followed, m.trouble = p.theirs, now, p.clock.Date(now), ""
	if agreed := (Agreement{p.epoch, p.from.LeaderEpoch}); p.anchor == nil && (m.agreed == nil || *m.agreed != agreed) {
		m.agreed = new(agreed)
	}
}

// throttle notes that a quota at the source has struck. end is the source's high watermark.
func (m *meter) throttle(end int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.theirs, m.contact, m.throttled = bounds{stable: end, end: end, known: true}, time.Now(), time.Now()
}

// wait notes why nothing is copied.
func (m *meter) wait(reason string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.trouble == "" {
		m.since = time.Now()
	}
	m.trouble, m.agreed = reason, nil
}

// rest notes a pause or a stop, which does not count as waiting. end is the source's high watermark, or Unknown.
func (m *meter) rest(end int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.trouble, m.since, m.agreed = "connecting to the source", time.Now(), nil
	m.followed = time.Time{}
	if end != mirrors.Unknown {
		m.theirs, m.contact = bounds{stable: end, end: end, known: true}, time.Now()
	}
}

// describe completes a report that has the partition's End.
func (m *meter) describe(r *Report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r.Agreed, r.Followed = m.agreed, m.followed
	if m.theirs.known {
		r.SourceEnd, r.SourceStable, r.Contact, r.Lag = m.theirs.end, m.theirs.stable, m.contact, max(0, m.theirs.end-r.End)
	}
	r.Throttled = r.Lag > 0 && time.Since(m.throttled) < quotaMemory
	switch first := m.samples[0]; {
	case r.State != mirrors.Waiting:
	case m.trouble != "":
		r.Reason, r.WaitingSeconds = m.trouble, time.Since(m.since).Seconds()
	default:
		seconds := max(time.Since(first.at).Seconds(), 0.1)
		r.State, r.Reason, r.BytesPerSecond = mirrors.Following, "", float64(m.bytes-first.bytes)/seconds
		if r.Lag == 0 {
			r.SecondsLeft = 0
		} else if r.Lag < first.lag {
			r.SecondsLeft = float64(r.Lag) / float64(first.lag-r.Lag) * seconds
		}
	}
}
