package replica

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/metadata"
)

// cleaner compacts the logs of topics with cleanup.policy compact, the dirtiest first.
// Every replica is compacted by its own broker, leader or not.
type cleaner struct {
	throttle throttle
	settings atomic.Pointer[cleanerSettings]
	changed  chan struct{} // capacity 1: the settings have changed
}

// cleanerSettings can be changed while the broker runs. See the fields of Config.
type cleanerSettings struct {
	threads, bufferBytes int
	bytesPerSecond       float64
	backoff              time.Duration
}

func newCleaner() *cleaner { return &cleaner{changed: make(chan struct{}, 1)} }

// cleanerSettings returns the static settings with the dynamic overrides applied.
func (m *Manager) cleanerSettings(img *metadata.Image) cleanerSettings {
	broker := img.BrokerConfig(m.cfg.BrokerID, m.cfg.Static)
	s := cleanerSettings{
		threads:        max(1, int(broker.DynamicInt64("log.cleaner.threads", int64(m.cfg.CleanerThreads)))),
		bufferBytes:    int(broker.DynamicInt64("log.cleaner.dedupe.buffer.size", int64(m.cfg.CleanerBufferBytes))),
		bytesPerSecond: m.cfg.CleanerBytesPerSecond,
		backoff:        millis(max(1, broker.DynamicInt64("log.cleaner.backoff.ms", m.cfg.CleanerBackoff.Milliseconds()))),
	}
	if _, ok := broker.Dynamic("log.cleaner.io.max.bytes.per.second"); ok {
		s.bytesPerSecond = broker.Float64("log.cleaner.io.max.bytes.per.second")
	}
	return s
}

// configure changes the cleaner's settings.
func (c *cleaner) configure(s cleanerSettings) {
	old := c.settings.Swap(&s)
	if old != nil && *old == s {
		return
	}
	c.throttle.limit(s.bytesPerSecond)
	if old == nil {
		return
	}
	select {
	case c.changed <- struct{}{}:
	default: // a signal is already pending
	}
}

// runCleaner runs the cleaner's threads and restarts them when the settings change. An interrupted
// compaction is repeated.
func (m *Manager) runCleaner(ctx context.Context) error {
	for ctx.Err() == nil {
		var threads sync.WaitGroup
		s := m.cleaner.settings.Load()
		until, stop := context.WithCancel(ctx)
		for range s.threads {
			threads.Go(func() { m.runCleanerThread(until, s.backoff) })
		}
		select {
		case <-ctx.Done():
		case <-m.cleaner.changed:
		}
		stop()
		threads.Wait()
	}
	return nil
}

func (m *Manager) runCleanerThread(ctx context.Context, backoff time.Duration) {
	tick := time.NewTicker(backoff)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for m.cleanRound(ctx) && ctx.Err() == nil {
			continue // a log may not have had room for all its keys, and others may be due by now
		}
	}
}

// dirtyLog is a partition that is worth compacting.
type dirtyLog struct {
	p     *compactor
	ratio float64
}

// cleanRound compacts each log that is due, and reports whether any changed.
func (m *Manager) cleanRound(ctx context.Context) (progress bool) {
	due, largest := m.dirtyLogs()
	m.metrics.cleaner.dirtiest.Set(largest)
	for _, d := range due {
		if ctx.Err() != nil || !d.p.cleaning.CompareAndSwap(false, true) {
			continue // another thread has claimed it
		}
		progress = d.p.clean(ctx) || progress
		d.p.cleaning.Store(false)
	}
	return progress
}

// dirtyLogs returns the logs that are due, the dirtiest first, and the largest share of
// dirty bytes of any log.
func (m *Manager) dirtyLogs() (due []dirtyLog, largest float64) {
	for p := range m.partitions.Load().Values() {
		l := p.leadership.Load()
		if l == nil || !l.settings.compacts || p.failure.Load() != nil || p.compactor.uncleanable.Load() {
			continue
		}
		dirt, err := p.log.Dirt(p.compactor.cleanPolicy(l.settings))
		if err != nil {
			p.compactor.cleanFailed(err)
			continue
		}
		largest = max(largest, dirt.Ratio())
		if dirt.Due {
			due = append(due, dirtyLog{&p.compactor, dirt.Ratio()})
		}
	}
	slices.SortFunc(due, func(a, b dirtyLog) int { return cmp.Compare(b.ratio, a.ratio) })
	return due, largest
}

// throttle spreads bytes over time.
type throttle struct {
	mu        sync.Mutex
	perSecond float64   // bytes per second; 0 means no limit
	next      time.Time // when the bytes counted so far are paid off
}

// limit sets the rate in bytes per second; 0 means no limit.
func (p *throttle) limit(perSecond float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.perSecond, p.next = perSecond, time.Time{}
}

// wait counts bytes and waits until the rate allows them or ctx ends.
func (p *throttle) wait(ctx context.Context, bytes int) error {
	now := time.Now()
	p.mu.Lock()
	if p.perSecond <= 0 {
		p.mu.Unlock()
		return nil
	}
	if p.next.Before(now) {
		p.next = now
	}
	p.next = p.next.Add(time.Duration(float64(bytes) / p.perSecond * float64(time.Second)))
	due := p.next
	p.mu.Unlock()
	timer := time.NewTimer(due.Sub(now))
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
