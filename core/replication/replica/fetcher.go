package replica

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

// fetcher copies all partitions that this broker follows from one leader: one fetch at a time, unless the leader
// is distant (fetcher_early.go).
//
// It fetches from the log's end, which may not be on disk yet, and sends the durable end separately
// for acks=all. Progress made while a fetch waits is sent as a report (report.go).
type fetcher struct {
	set    *following
	leader int32
	log    *slog.Logger
	kick   chan struct{} // signaled by add
	recall chan struct{} // tells runReports to recall the fetch

	asking  atomic.Bool                  // a fetch has been built and not answered, so new progress needs a report
	reports *partitionSet[*followerRole] // partitions whose durable end has moved
	changed *partitionSet[*followerRole] // partitions whose position may differ from the session's

	step grayfailure.Step // the part of run that waits neither for work nor for the leader

	mu   sync.Mutex
	want map[*followerRole]int32 // partitions to fetch and their leader epochs

	// The rest belongs to run.
	pauses  map[*followerRole]pause
	session session
	buffer  fetchBuffer
	turns   int
	link    link
	lastErr string
	gapAt   time.Time // when an early response last began after a gap
}

// link adapts the response size to a slow connection. A response that times out is lost entirely, and
// a retry of the same size would time out too.
type link struct {
	halved int // how often the size limit has been halved
	fine   int // successful fetches since the last adjustment
}

// minFetchLimit is the smallest size limit in bytes. The limit doubles after growAfterFetches successes.
const (
	minFetchLimit    = 64 << 10
	growAfterFetches = 32
)

// limit returns the response size to request, given the configured maximum.
func (l *link) limit(most int) int { return max(most>>l.halved, min(most, minFetchLimit)) }

// answered adjusts the limit after a fetch.
func (l *link) answered(err error, most int) {
	switch {
	case errors.Is(err, context.DeadlineExceeded) && l.limit(most) > minFetchLimit:
		*l = link{halved: l.halved + 1}
	case err != nil || l.halved == 0:
	case l.fine < growAfterFetches:
		l.fine++
	default:
		*l = link{halved: l.halved - 1}
	}
}

// pause is the backoff of a partition after an error.
type pause struct {
	until time.Time
	tries int
	epoch int32 // the leader epoch in which it failed
}

func newFetcher(set *following, leader int32) *fetcher {
	return &fetcher{
		set:     set,
		leader:  leader,
		log:     set.log.With("leader", leader),
		kick:    make(chan struct{}, 1),
		reports: newPartitionSet[*followerRole](),
		changed: newPartitionSet[*followerRole](),
		recall:  make(chan struct{}, 1),
		want:    map[*followerRole]int32{},
		pauses:  map[*followerRole]pause{},
		session: newSession(),
	}
}

// add starts to fetch a partition in a leader epoch. A fetch that lacks it is recalled, so that the
// partition need not wait for the long poll.
func (f *fetcher) add(p *followerRole, epoch int32) {
	f.mu.Lock()
	had, ok := f.want[p]
	f.want[p] = epoch
	f.mu.Unlock()
	p.fetcher.Store(f)
	f.changed.keep(p) // before asking is read, so that a fetch either has the partition or is recalled
	if ok && had == epoch {
		return
	}
	if f.asking.Load() {
		wake(f.recall)
	}
	wake(f.kick)
}

// remove stops fetching a partition.
func (f *fetcher) remove(p *followerRole) {
	f.mu.Lock()
	delete(f.want, p)
	f.mu.Unlock()
	p.fetcher.Store(nil)
	f.changed.keep(p)
}

// wanted returns the leader epoch in which a partition is fetched.
func (f *fetcher) wanted(p *followerRole) (epoch int32, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	epoch, ok = f.want[p]
	return epoch, ok
}

func (f *fetcher) empty() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.want) == 0
}

// run fetches until ctx ends.
func (f *fetcher) run(ctx context.Context) {
	var reporting sync.WaitGroup
	reporting.Go(func() { f.runReports(ctx) })
	defer reporting.Wait()
	defer f.step.End()
	failures := 0
	for ctx.Err() == nil {
		f.step.Begin()
		f.asking.Store(true)
		now := time.Now()
		f.prepare(now)
		if len(f.session.positions) == 0 {
			f.step.End()
			sleep.OrSignal(ctx, f.nextTry(now, f.set.cfg.BackoffMax), f.kick)
			continue
		}
		resp, err := f.fetch(ctx, f.request(now))
		f.asking.Store(false)
		if err == nil {
			failures, f.lastErr = 0, ""
			err = f.proceed(ctx, resp, time.Since(now))
		}
		f.link.answered(err, f.set.cfg.FetchMaxBytes)
		switch {
		case f.session.sessionOver(err):
			f.session.lost()
		case err != nil && ctx.Err() == nil:
			failures++
			f.session.lost()
			f.failed(err)
			f.step.End()
			sleep.OrSignal(ctx, f.set.cfg.backoff(failures), f.kick)
		}
	}
}

// proceed applies a response that has taken so long, and returns when the next ordinary fetch is due.
func (f *fetcher) proceed(ctx context.Context, resp *kmsg.FetchResponse, took time.Duration) error {
	f.session.answered(resp)
	c := f.apply(f.session.positions, resp)
	if f.earlyFetchesPay(c.bytes, took) {
		return f.fetchEarly(ctx)
	}
	c.awaitDurable(ctx)
	return nil
}

// failed logs a failed fetch, unless the error repeats the previous one.
func (f *fetcher) failed(err error) {
	f.set.metrics.fetchErrors.Inc()
	if text := err.Error(); text != f.lastErr {
		f.lastErr = text
		f.log.Warn("cannot fetch from leader", "error", err)
	}
}

// nextTry returns the time until the first paused partition may be fetched again. The
// result never exceeds most.
func (f *fetcher) nextTry(now time.Time, most time.Duration) time.Duration {
	next := most
	for _, p := range f.pauses {
		if p.until.After(now) {
			next = min(next, max(p.until.Sub(now), time.Millisecond))
		}
	}
	return next
}

// backoff returns the pause after consecutive failures. It doubles each time, with jitter so that
// followers do not retry together.
func (c Config) backoff(failures int) time.Duration {
	d := c.BackoffMax
	if failures < 16 {
		d = min(d, c.BackoffMin<<(failures-1))
	}
	return d/2 + rand.N(d/2+1)
}

// prepare brings the session up to date with the partitions that have changed.
func (f *fetcher) prepare(now time.Time) { f.prepareWith(now, (*followerRole).position) }

func (f *fetcher) prepareWith(now time.Time, positionOf func(*followerRole, int32) (position, bool)) {
	for p := range f.changed.take() {
		epoch, wanted := f.wanted(p)
		if !wanted || f.pauses[p].epoch != epoch {
			delete(f.pauses, p)
		}
		if wanted && (f.pauses[p].until.After(now) || p.awaitsQuota(now)) {
			f.session.drop(p)
			f.changed.keep(p) // no event marks the end of the wait
			continue
		}
		pos, ok := positionOf(p, f.leader)
		if !wanted || !ok {
			f.session.drop(p)
			continue
		}
		// The next fetch may learn of a sync before its callback runs, and no event marks the end of a quota or of a full disk.
		f.session.set(p, pos)
		if pos.safe < pos.offset || p.boundByQuota() || pos.declining {
			f.changed.keep(p)
		}
		if p.boundByQuota() { // early fetches would overdraw it by a whole window
			f.session.unconfirmed[p] = true
		}
	}
}

// fetch sends a request and waits for the response.
func (f *fetcher) fetch(ctx context.Context, req *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, f.set.cfg.FetchMaxWait+f.set.cfg.FetchTimeout)
	defer cancel()
	f.step.End()
	resp, memory, err := f.send(ctx, laneFetches, req, f.buffer.take())
	f.step.Begin()
	f.buffer.put(memory)
	return resp, err
}

// send performs one round trip.
func (f *fetcher) send(ctx context.Context, lane string, req *kmsg.FetchRequest, buffer []byte) (*kmsg.FetchResponse, []byte, error) {
	resp, memory, err := f.set.peers.Fetch(ctx, f.leader, lane, req, buffer)
	return resp, memory, f.refusal(resp, err)
}

// refusal returns err, or else the error of a whole response.
func (f *fetcher) refusal(resp *kmsg.FetchResponse, err error) error {
	if err == nil && resp.ErrorCode != 0 {
		return protocol.Errorf(protocol.ErrorCode(resp.ErrorCode), "broker %d refused a fetch", f.leader)
	}
	return err
}

// fetchBuffer reuses the memory of the last response, whose records have been copied into the logs. It
// is dropped after a run of small responses.
type fetchBuffer struct {
	memory []byte
	small  int // consecutive responses that used less than a quarter of memory
}

// maxSmallResponses is the number of consecutive small responses after which the buffer is dropped.
const maxSmallResponses = 64

func (b *fetchBuffer) take() []byte {
	memory := b.memory
	b.memory = nil
	return memory
}

func (b *fetchBuffer) put(memory []byte) {
	b.small++
	if len(memory) >= cap(memory)/4 {
		b.small = 0
	} else if b.small >= maxSmallResponses {
		b.small, memory = 0, nil
	}
	b.memory = memory
}
