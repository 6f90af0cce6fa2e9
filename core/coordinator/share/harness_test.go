package share

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

const lockDuration = 30 * time.Second

var jobs = metadata.UUID{1}

func key(partition int32) statestore.Key { return statestore.Key{Topic: jobs, Partition: partition} }

// broker is a Manager on two real partitions, whose disk is in memory.
type broker struct {
	t        *testing.T
	shares   *Manager
	stop     func() // returns when shares.Run has
	store    *memoryStore
	disk     *disktest.FS
	replicas *replica.Manager
	registry *prometheus.Registry
	post     *post

	image       atomic.Pointer[metadata.Image]
	settings    atomic.Pointer[Settings]
	deposed     atomic.Bool
	afterRead   atomic.Pointer[func(*replica.ReadResult) error] // for the next read only
	reads       atomic.Int64
	connections uint64
}

// withBroker runs a test in simulated time.
func withBroker(t *testing.T, test func(*broker)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		// The replicas' timers keep synctest from noticing a deadlock.
		watchdog := time.AfterFunc(5*time.Minute, func() { panic("the test is stuck") })
		t.Cleanup(func() { watchdog.Stop() })
		b := &broker{t: t, store: newMemoryStore(), disk: disktest.New(), registry: prometheus.NewRegistry()}
		b.settings.Store(&Settings{LockDuration: lockDuration, DeliveryLimit: 5, MaxLocks: 2000, Renew: true, Earliest: true})
		b.openReplicas()
		cfg := Config{Settings: func(string) Settings { return *b.settings.Load() }, MaxSessions: 3, DeadLetters: b.newPost()}
		b.shares = New(cfg, b.find, b.store, slog.New(slog.DiscardHandler), b.registry)
		b.stop = b.run(b.shares.Run)
		test(b)
	})
}

func (b *broker) openReplicas() {
	cfg := replica.DefaultConfig()
	cfg.BrokerID, cfg.DataDir, cfg.FS = 1, "/simulated", b.disk
	cfg.Commit.SegmentBytes, cfg.Commit.SizeBytes = 64<<10, 256<<10
	b.image.Store(metadata.Empty())
	b.replicas = replica.NewManager(cfg, b, nil, nil, nil, slog.New(slog.DiscardHandler), nil)
	b.run(b.replicas.Run)
	b.apply(metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel}, metadata.TopicRecord{Name: "jobs", ID: jobs},
		metadata.PartitionRecord{TopicID: jobs, Partition: 0, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
		metadata.PartitionRecord{TopicID: jobs, Partition: 1, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
	<-b.replicas.Ready()
}

func (b *broker) run(run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(b.t.Context()))
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		b.want("Run", <-done, nil)
	})
	b.t.Cleanup(stop)
	return stop
}

func (b *broker) Current() *metadata.Image { return b.image.Load() }

func (b *broker) apply(records ...metadata.Record) {
	old := b.Current()
	d := metadata.NewDelta(old)
	b.must(d.ReplayAll(records))
	b.image.Store(d.Image(old.Index+1, 1, consensus.Gate{}))
	b.replicas.OnImage(old, b.Current())
	synctest.Wait()
}

// elect makes the broker lead partition 0 in a later epoch.
func (b *broker) elect(epoch int32) {
	b.apply(metadata.PartitionChangeRecord{TopicID: jobs, MinLeaderEpoch: epoch})
}

func (b *broker) configure(change func(*Settings)) {
	s := *b.settings.Load()
	change(&s)
	b.settings.Store(&s)
}

func (b *broker) partition(index int32) *replica.Partition {
	p, err := b.replicas.Partition(jobs, index)
	b.must(err)
	return p
}

func (b *broker) find(topic metadata.UUID, index int32) (Partition, error) {
	p, err := b.replicas.Partition(topic, index)
	if err != nil {
		return nil, err
	}
	return hooked{p, b}, nil
}

// hooked is a partition with the faults that its broker asks for.
type hooked struct {
	*replica.Partition
	b *broker
}

func (h hooked) State() replica.PartitionState {
	s := h.Partition.State()
	s.Leader = !h.b.deposed.Load()
	return s
}

func (h hooked) Read(r replica.ReadRequest) (replica.ReadResult, error) {
	h.b.reads.Add(1)
	read, err := h.Partition.Read(r)
	if hook := h.b.afterRead.Swap(nil); hook != nil {
		err = (*hook)(&read)
	}
	return read, err
}

func (b *broker) onNextRead(hook func(*replica.ReadResult) error) { b.afterRead.Store(&hook) }

func valueAt(offset int64) string { return fmt.Sprintf("job %05d", offset) }

// produce appends a batch for each count of records, and returns the size of the last.
func (b *broker) produce(partition int32, counts ...int64) (size int) {
	for _, count := range counts {
		size = b.append(partition, b.fill(partition, record.NewBuilder(), count))
	}
	return size
}

func (b *broker) fill(partition int32, batch *record.Builder, count int64) []byte {
	end := b.partition(partition).State().End
	for i := range count {
		batch.Add(time.Now().UnixMilli(), nil, []byte(valueAt(end+i)))
	}
	return batch.Bytes()
}

func (b *broker) append(partition int32, batch []byte) (size int) {
	p := b.partition(partition)
	appended, err := p.Append(batch, replica.AcksAll, replica.AppendOptions{Internal: true})
	b.must(err)
	b.must(p.AwaitAcks(b.t.Context(), appended, replica.AcksAll))
	synctest.Wait()
	return len(batch)
}

// metric returns the sum of a counter's or a gauge's series.
func (b *broker) metric(name string) (sum float64) {
	synctest.Wait()
	families, err := b.registry.Gather()
	b.must(err)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "quorate_share_"+name {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return sum
}

func (b *broker) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// want compares values as they print.
func (b *broker) want(what string, got, want any) {
	b.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		b.t.Errorf("%s: got <%v>, want <%v>", what, got, want)
	}
}

var errMoving = protocol.Errorf(protocol.NotCoordinator, "the coordinator is moving")

// memoryStore is the coordinator of one group, as package statestore describes it.
type memoryStore struct {
	mu       sync.Mutex
	saved    map[statestore.Key]statestore.Save
	behavior behavior
	calls    int
}

// behavior is how a memoryStore answers.
type behavior struct {
	delay time.Duration
	err   error                      // nothing is stored
	edit  func(*statestore.Response) // after it was stored
}

func newMemoryStore() *memoryStore { return &memoryStore{saved: map[statestore.Key]statestore.Save{}} }

func (s *memoryStore) ShareProgress(ctx context.Context, req statestore.Request) (resp statestore.Response, err error) {
	s.mu.Lock()
	s.calls++
	how := s.behavior
	s.mu.Unlock()
	select {
	case <-time.After(how.delay):
	case <-ctx.Done():
		return resp, ctx.Err()
	}
	if how.err != nil {
		return resp, how.err
	}
	resp = s.apply(req)
	if how.edit != nil {
		how.edit(&resp)
	}
	return resp, nil
}

func (s *memoryStore) apply(req statestore.Request) (resp statestore.Response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, save := range req.Saves {
		code := protocol.FencedStateEpoch
		if old := s.saved[save.Key]; save.Lease == old.Lease && save.Sequence > old.Sequence && save.Check() == nil {
			s.saved[save.Key], code = save, protocol.None
		}
		resp.Saves = append(resp.Saves, code)
	}
	for _, load := range req.Loads {
		old, ok := s.saved[load.Key]
		if !ok {
			old.State = statestore.State{Start: statestore.NoStart, Epoch: statestore.NoEpoch}
		}
		s.saved[load.Key] = statestore.Save{Lease: load.Lease, State: old.State}
		resp.Loads = append(resp.Loads, statestore.Loaded{State: old.State})
	}
	return resp
}

func (s *memoryStore) behave(how behavior) {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.behavior, s.calls = how, 0
}

// callCount returns the number of calls since behave.
func (s *memoryStore) callCount() int {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.calls
}

// replace ends the lease of partition 0, as a reset or another leader does.
func (s *memoryStore) replace(state statestore.State) {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saved[key(0)] = statestore.Save{State: state}
}

// state returns the progress in partition 0.
func (s *memoryStore) state() statestore.State {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.saved[key(0)].State
}
