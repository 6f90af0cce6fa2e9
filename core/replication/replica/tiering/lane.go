package tiering

import (
	"context"
	"math"
	"sync"
	"time"
)

// never is the wait of a job that has nothing to do until something changes.
const never time.Duration = math.MaxInt64

// A job is work that recurs. Its steps never overlap.
type job struct {
	lane *lane
	step func(context.Context) (wait time.Duration)

	// Guarded by lane.mu.
	wanted, running bool
	timer           *time.Timer
	due             time.Time // of the timer, or zero
}

// A lane runs the steps of jobs in the order in which they became due. Its queue has each job at most once.
type lane struct {
	workers int
	kick    chan struct{}

	mu      sync.Mutex
	queue   []*job
	running int
}

func newLane(workers int) *lane { return &lane{workers: workers, kick: make(chan struct{}, 1)} }

// within makes the job take a step after at most that long.
func (j *job) within(wait time.Duration) {
	j.lane.mu.Lock()
	defer j.lane.mu.Unlock()
	switch {
	case j.wanted || wait == never:
	case wait <= 0:
		j.disarm()
		if j.wanted = true; !j.running {
			j.lane.push(j)
		}
	case j.due.IsZero() || wait < time.Until(j.due):
		j.disarm()
		j.due, j.timer = time.Now().Add(wait), time.AfterFunc(wait, func() { j.within(0) })
	}
}

func (j *job) disarm() {
	if j.timer != nil {
		j.timer.Stop()
		j.timer, j.due = nil, time.Time{}
	}
}

func (l *lane) push(j *job) {
	l.queue = append(l.queue, j)
	l.wake()
}

func (l *lane) wake() {
	select {
	case l.kick <- struct{}{}:
	default:
	}
}

func (l *lane) run(ctx context.Context) {
	var steps sync.WaitGroup
	defer steps.Wait()
	for ctx.Err() == nil {
		if j := l.next(); j != nil {
			steps.Go(func() {
				j.within(j.step(ctx))
				l.finish(j)
			})
			continue
		}
		select {
		case <-ctx.Done():
		case <-l.kick:
		}
	}
}

func (l *lane) next() (j *job) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) == 0 || l.running == l.workers {
		return nil
	}
	j, l.queue[0] = l.queue[0], nil
	l.queue, l.running = l.queue[1:], l.running+1
	j.wanted, j.running = false, true
	return j
}

func (l *lane) finish(j *job) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if j.running, l.running = false, l.running-1; j.wanted {
		l.push(j)
	}
	l.wake()
}

// backoff counts consecutive failures.
type backoff int

// next counts a failure, and returns the pause after it.
func (b *backoff) next() time.Duration {
	*b++
	return 100 * time.Millisecond << min(*b-1, 6)
}
