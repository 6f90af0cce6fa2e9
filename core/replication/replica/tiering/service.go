package tiering

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// localWorkers is how many replicas are restarted at a time.
const localWorkers = 16

// Broker is what a Service knows about the broker that it runs in.
type Broker struct {
	ID        int32
	Directory Directory
	Images    interface{ Current() *metadata.Image }
	Cluster   Cluster
	// Store is nil if the broker has none. It can then still follow tiered partitions, and serve their local records.
	Store             objectstore.Store
	RetentionInterval time.Duration
	Clock             *clustertime.Cluster // nil means the machine's
	Log               *slog.Logger
}

// shared is what all tasks use.
type shared struct {
	Broker
	cfg       Config
	reader    *remotelog.Reader
	commits   *committer
	ownership *ownership
	cuts      *cutFinder
	// Each kind of warning has its own limit, so that none hides another.
	uploads, reads, restarts, trims, leftovers warningLimiter
	lacks                                      atomic.Pointer[string] // the value of settings.DeleteInherited that would release the kept objects
}

// Service runs a broker's tasks.
type Service struct {
	shared *shared
	// Uploads may take all workers of the remote lane, so whatever availability depends on has a lane of its own.
	remote, local, trims *lane

	mu    sync.Mutex
	tasks map[metadata.TierKey]*Task
}

// New returns a service without tasks. cfg must be valid.
func New(cfg Config, b Broker) *Service {
	b.Store = cmp.Or[objectstore.Store](b.Store, noStore{})
	s := &shared{Broker: b, cfg: cfg, reader: remotelog.NewReader(b.Store, cfg.CacheBytes, cfg.Readers), commits: newCommitter(b)}
	s.ownership = &ownership{shared: s}
	s.ownership.job = job{lane: newLane(1), step: s.ownership.step}
	s.cuts = &cutFinder{shared: s, busy: make(chan struct{}, 1)}
	service := &Service{shared: s, remote: newLane(cfg.Uploaders), local: newLane(localWorkers), trims: newLane(cfg.Uploaders), tasks: map[metadata.TierKey]*Task{}}
	s.ownership.horizon = horizon{tasks: service.all, clock: b.Clock, limit: s.longestLag()}
	return service
}

// Run works until ctx ends. Call it once the broker's image is current. No failure of the store ends it.
func (s *Service) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	s.shared.ownership.job.within(0)
	for _, run := range []func(context.Context){s.remote.run, s.local.run, s.trims.run, s.shared.ownership.job.lane.run, s.shared.reader.Run, s.shared.commits.run} {
		wg.Go(func() { run(ctx) })
	}
	if s.shared.Store != (noStore{}) {
		p := &purger{shared: s.shared}
		wg.Go(func() { every(ctx, s.shared.cfg.Interval, func() { p.step(ctx) }) })
		wg.Go(func() { s.announceUploads(ctx) })
	}
	every(ctx, s.shared.RetentionInterval, func() {
		for _, t := range s.all() {
			t.trimmer.job.within(0)
			if r, ok := t.owner.Replica(); ok && r.Leads {
				t.remote.within(0)
			}
		}
	})
}

func every(ctx context.Context, interval time.Duration, f func()) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			f()
		}
	}
}

// Add returns the task of a replica. It does nothing until Task.Changed is called.
func (s *Service) Add(key metadata.TierKey, owner Owner, log *slog.Logger) *Task {
	t := &Task{shared: s.shared, key: key, folder: remotelog.Folder(key.Topic, key.Partition), owner: owner, logger: log}
	t.leader.partition, t.keeper.partition, t.trimmer.partition = &t.partition, &t.partition, &t.partition
	t.leader.trimmer, t.trimmer.job = &t.trimmer, job{lane: s.trims, step: t.trimmer.step}
	t.losses = &losses{wake: func() { t.remote.within(0) }}
	t.remote, t.local = job{lane: s.remote, step: t.leader.step}, job{lane: s.local, step: t.keeper.step}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tasks[key] = t
	return t
}

// Remove forgets the task of a replica that is no longer in use.
func (s *Service) Remove(t *Task) {
	t.Changed() // its last steps stop its timers
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.tasks, t.key)
}

func (s *Service) all() []*Task {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.tasks))
}

// warningLimiter limits a warning to one in ten seconds, because a failing store fails for every partition.
type warningLimiter struct{ last monotonic.Instant }

func (c *warningLimiter) allow() bool { return c.last.Renew(time.Now(), 10*time.Second) }

var errNoStore = errors.New("this broker has no object store; set tiering/url as on the other brokers")

type noStore struct{}

func (noStore) Put(context.Context, string, io.Reader) error          { return errNoStore }
func (noStore) ReadAt(context.Context, string, []byte, int64) error   { return errNoStore }
func (noStore) Delete(context.Context, string) error                  { return errNoStore }
func (noStore) AbortUploads(context.Context, string, time.Time) error { return errNoStore }

func (noStore) List(context.Context, string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) { yield(objectstore.Object{}, errNoStore) }
}
