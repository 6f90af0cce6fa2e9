package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// following holds a fetcher for each leader that this broker copies from. OnImage assigns the partitions,
// and run starts and stops the fetchers' goroutines to match.
type following struct {
	*localBroker
	peers      Peers
	partitions *partitionTable
	metrics    *metrics

	mu   sync.Mutex
	by   map[int32]*fetcher
	kick chan struct{} // a fetcher is new or has no partitions left

	running atomic.Pointer[map[*fetcher]bool] // the last result of prune
}

func newFollowing(b *localBroker, peers Peers, partitions *partitionTable, ms *metrics) *following {
	return &following{localBroker: b, peers: peers, partitions: partitions, metrics: ms, by: map[int32]*fetcher{}, kick: make(chan struct{}, 1)}
}

// update moves each partition to the fetcher for its current leader, if it has one.
func (fs *following) update(parts []*Partition) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, p := range parts {
		r := p.inSync
		leader, l := metadata.NoLeader, r.current()
		if l != nil && !l.mine {
			leader = l.leader
		}
		if old := r.follower.fetcher.Load(); old != nil && old.leader != leader {
			old.remove(&r.follower)
			if old.empty() {
				wake(fs.kick)
			}
		}
		if leader == metadata.NoLeader {
			continue
		}
		if fs.by[leader] == nil {
			fs.by[leader] = newFetcher(fs, leader)
			wake(fs.kick)
		}
		fs.by[leader].add(&r.follower, l.epoch)
	}
}

// prune forgets the fetchers without partitions, and returns the others.
func (fs *following) prune() map[*fetcher]bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	busy := map[*fetcher]bool{}
	for leader, f := range fs.by {
		if f.empty() {
			delete(fs.by, leader)
		} else {
			busy[f] = true
		}
	}
	return busy
}

// oldestStep returns how long the busiest fetcher has been working on one request or response.
func (fs *following) oldestStep() (age time.Duration) {
	if fetchers := fs.running.Load(); fetchers != nil {
		for f := range *fetchers {
			age = max(age, f.step.Age())
		}
	}
	return age
}

// run keeps one fetcher per leader, and waits for all of them when ctx ends.
//
// A fetcher that was stopped may still be handling its last response when a new fetcher for the same
// leader starts. The position check keeps them from conflicting.
func (fs *following) run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	running := map[*fetcher]context.CancelFunc{}
	defer fs.vitals.Watch(grayfailure.JobFetcher, fs.oldestStep)()
	for {
		busy := fs.prune()
		fs.running.Store(&busy)
		for f, stop := range running {
			if !busy[f] {
				stop()
				delete(running, f)
				fs.metrics.dropFetchLag(f.leader)
			}
		}
		for f := range busy {
			if running[f] == nil {
				fetchCtx, stop := context.WithCancel(ctx)
				running[f] = stop
				wg.Go(func() { f.run(fetchCtx) })
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-fs.kick:
		}
	}
}
