package tiering

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// countingStore counts requests as S3 would.
type countingStore struct {
	objectstore.Memory
	writes, reads, lists, deletes atomic.Int64
	hazard                        objectstore.Hazard
	abortedBefore                 time.Time // of the last call of AbortUploads
	hangsOn                       string    // reads of this object get no answer
}

func (s *countingStore) AbortUploads(_ context.Context, _ string, before time.Time) error {
	s.abortedBefore = before
	return nil
}

func (s *countingStore) Hazard(context.Context) (objectstore.Hazard, bool) { return s.hazard, true }

func (s *countingStore) Put(ctx context.Context, name string, body io.Reader) error {
	s.writes.Add(1)
	return s.Memory.Put(ctx, name, body)
}

func (s *countingStore) ReadAt(ctx context.Context, name string, p []byte, at int64) error {
	s.reads.Add(1)
	if name == s.hangsOn {
		<-ctx.Done()
	}
	return s.Memory.ReadAt(ctx, name, p, at)
}

func (s *countingStore) Delete(ctx context.Context, name string) error {
	s.deletes.Add(1)
	return s.Memory.Delete(ctx, name)
}

// List has shorter pages than S3, so that a test needs fewer objects.
func (s *countingStore) List(_ context.Context, folder string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		for i, o := range s.Objects(folder) {
			if i%sortedAfter == 0 {
				s.lists.Add(1)
			}
			if !yield(o, nil) {
				return
			}
		}
	}
}

const firstEra = 1 << 50

// rig is one leader with its log and its controller. Nothing runs by itself but the committer.
type rig struct {
	t       *testing.T
	store   *countingStore
	image   atomic.Pointer[metadata.Image]
	service *Service
	task    *Task
	log     *log.Log
	policy  Policy
	waits   bool // it is withheld
	aside   bool
	follows bool
	seeded  []byte // the producers of the last Restart
	// answer, if set, stands in for the other brokers.
	answer func(result any) ([]byte, error)
}

var testKey = metadata.TierKey{Topic: metadata.UUID{1}}

// newRig returns a partition whose chunks and segments have two batches from write.
func newRig(t *testing.T) *rig {
	r := &rig{t: t, store: &countingStore{}}
	r.policy = Policy{metadata.TieringConfig{Enabled: true, LocalRetentionMillis: -1, LocalRetentionBytes: -1}, -1, -1}
	r.image.Store(metadata.Empty())
	r.emptyLog()
	r.start()
	r.commit(metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel}, metadata.RegisterBrokerRecord{ID: 1, Epoch: 1, Incarnation: metadata.UUID{1}},
		metadata.TopicRecord{Name: "t", ID: testKey.Topic}, metadata.PartitionRecord{TopicID: testKey.Topic, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
	r.commit(metadata.TierEraRecord{Era: firstEra})
	return r
}

func (r *rig) emptyLog() {
	cfg := log.DefaultConfig()
	cfg.SegmentBytes = 200
	l, err := log.Open("/log", cfg, slog.New(slog.DiscardHandler), log.WithFS(disktest.New()))
	must.NoError(r.t, err)
	r.log = l
	r.t.Cleanup(func() { l.Close() })
}

func (r *rig) start() {
	cfg, logger := DefaultConfig(), slog.New(slog.DiscardHandler)
	cfg.MergeBytes, cfg.PageChunks = 0, 3
	r.service = New(cfg, Broker{ID: 1, Images: r, Cluster: r, Store: r.store, RetentionInterval: time.Minute, Log: logger})
	r.service.OnImage(r.Current(), r.Current())
	r.task = r.service.Add(testKey, r, logger)
	go r.service.shared.commits.run(r.t.Context())
	go r.service.shared.reader.Run(r.t.Context())
}

func (r *rig) Current() *metadata.Image      { return r.image.Load() }
func (r *rig) pointer() *metadata.Tier       { return r.Current().Tier(testKey.Topic, 0) }
func (r *rig) objects() []objectstore.Object { return r.store.Objects(r.task.folder) }

func (r *rig) commit(records ...metadata.Record) {
	old := r.apply(records...)
	r.service.OnImage(old, r.Current())
}

// apply changes the current image without telling the service.
func (r *rig) apply(records ...metadata.Record) (old *metadata.Image) {
	old = r.Current()
	d := metadata.NewDelta(old)
	if err := d.ReplayAll(records); err != nil {
		r.t.Error(err)
	}
	r.image.Store(d.Snapshot())
	return old
}

func (r *rig) ChangeTiers(_ context.Context, changes metadata.TierChanges) error {
	if era := r.Current().TierEra(); era == 0 || changes.ReplaceEra != nil {
		r.commit(metadata.TierEraRecord{Era: metadata.NextTierEra(era)})
	}
	for _, topic := range changes.Purged {
		r.commit(metadata.TierPurgeRecord{Topic: topic, Done: true})
	}
	for _, m := range changes.Moves {
		m.To.Era = r.Current().TierEra()
		r.commit(metadata.TierRecord{TierKey: m.TierKey, Tier: m.To})
	}
	return nil
}

func (r *rig) Call(_ context.Context, _ int32, _, _ string, _, result any) ([]byte, error) {
	if r.answer != nil {
		return r.answer(result)
	}
	return nil, errors.New("no answer")
}

func (r *rig) Replica() (Replica, bool) {
	p, end := r.pointer(), r.log.End()
	if p != nil && p.Off {
		p = nil
	}
	part := r.Current().Partition(testKey.Topic, 0)
	if part == nil {
		return Replica{}, false
	}
	return Replica{Topic: "t", Log: r.log, Pointer: p, Policy: r.policy, Leader: 1, LeaderEpoch: part.LeaderEpoch, Leads: !r.follows, Withheld: r.waits, Committed: end, Settled: end}, true
}

func (r *rig) Trim(ctx context.Context, stored int64) {
	_, err := r.log.Retain(ctx, log.RetentionPolicy{MaxAge: -1, MaxBytes: r.policy.LocalRetentionBytes, UpTo: stored})
	must.NoError(r.t, errors.Join(err, r.log.SetStart(r.pointer().Start)))
}

func (r *rig) Prepend(ctx context.Context, p log.Prefix) error { return r.log.Prepend(ctx, p) }
func (r *rig) Release(int32)                                   { r.waits = false }

func (r *rig) Restart(_ int32, p *metadata.Tier, producers []byte, keep bool) error {
	r.aside, r.seeded = keep, producers
	return r.log.Seed(p.End, producers)
}

// settle takes steps until the pointer rests.
func (r *rig) settle() {
	for ctx, idle := r.t.Context(), 0; idle < 3; idle++ {
		before := r.pointer()
		time.Sleep(DefaultConfig().Interval)
		r.service.shared.ownership.step(ctx)
		r.task.leader.step(ctx)
		r.task.keeper.step(ctx)
		r.task.trimmer.step(ctx)
		if r.pointer() != before {
			idle = 0
		}
	}
}

// write appends a batch for each character: a dot is a record, a lower-case letter one in that producer's transaction,
// and an upper-case letter commits it.
func (r *rig) write(batches string) {
	sequences := map[rune]int32{}
	for _, c := range batches {
		batch := batchFor(c, sequences, time.Now().UnixMilli(), 1)
		_, err := r.log.AppendAsLeader(r.Current().Partition(testKey.Topic, 0).LeaderEpoch, batch, log.AppendOptions{})
		must.NoError(r.t, err)
	}
}

func batchFor(c rune, sequences map[rune]int32, recordTime, markerTime int64) record.Batch {
	if unicode.IsUpper(c) {
		return record.NewMarker(record.Marker{Type: record.Commit}, int64(unicode.ToLower(c)), 0, markerTime)
	}
	b := record.NewBuilder()
	if unicode.IsLower(c) {
		b.SetProducer(int64(c), 0, sequences[c])
		b.SetTransactional()
		sequences[c]++
	}
	b.Add(recordTime, nil, make([]byte, 32))
	return b.Bytes()
}

// want compares each offset with a character: deleted (-), a record (.), an aborted one (x), a marker (m), skipped (_)
// or unreadable (!).
func (r *rig) want(want string) {
	r.t.Helper()
	r.read() // a failure tells the leader
	r.settle()
	if got := r.read(); got != want {
		r.t.Fatalf("got %s, want %s; %+v", got, want, r.service.Status())
	}
}

func (r *rig) read() string {
	var text []byte
	for offset := range r.log.End() {
		text = append(text, r.readAt(offset))
	}
	return string(text)
}

func (r *rig) readAt(offset int64) byte {
	p, ready := r.pointer(), make(signal, 1)
	local, err := r.log.Read(offset, r.log.End(), 1, true)
	x := &remotelog.Excerpt{Batches: local, Release: func() {}}
	if offset < r.log.Start() {
		if p.Off || offset < p.Start {
			return '-'
		}
		for ready.Downloaded(); len(ready) > 0 || errors.Is(err, remotelog.ErrPending); {
			<-ready
			x, err = r.task.reader.Read(r.task.Chain(p), remotelog.Query{From: offset, UpTo: offset + 1, MinOne: true}, ready)
		}
	}
	if err != nil {
		r.task.ReadFailed(err)
		return '!'
	}
	if x == nil {
		return '_'
	}
	defer x.Release()
	switch b := record.Batch(x.Batches); {
	case b.IsControl():
		return 'm'
	case slices.ContainsFunc(x.Aborted, func(a log.AbortedTransaction) bool { return a.ProducerID == b.ProducerID() }):
		return 'x'
	}
	return '.'
}

// lose deletes the objects with these indexes, or flips a bit at a position from their start or, if negative, their end.
func (r *rig) lose(flip int64, indexes ...int) (putBack func()) {
	ctx, objects, saved := r.t.Context(), r.objects(), map[string][]byte{}
	for _, i := range indexes {
		o := objects[i]
		data := make([]byte, o.Size)
		must.NoError(r.t, errors.Join(r.store.ReadAt(ctx, o.Name, data, 0), r.store.Delete(ctx, o.Name)))
		if saved[o.Name] = slices.Clone(data); flip != 0 {
			data[(o.Size+flip)%o.Size] ^= 1
			must.NoError(r.t, r.store.Put(ctx, o.Name, bytes.NewReader(data)))
		}
	}
	return func() {
		for name, data := range saved {
			must.NoError(r.t, r.store.Put(ctx, name, bytes.NewReader(data)))
		}
	}
}

// sweep lets the delay of deletions pass, twice because a sweep may be pending.
func (r *rig) sweep() {
	for range 2 {
		r.settle()
		time.Sleep(DefaultConfig().DeleteDelay())
	}
	r.settle()
}

func run(t *testing.T, name string, f func(*rig)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { f(newRig(t)) }) })
}

// upload writes batches, and waits until the store has them all.
func (r *rig) upload(batches string) {
	r.write(batches)
	r.sweep()
}

// plant stores an object with a chunk's name, which no catalog lists.
func (r *rig) plant(name remotelog.Name) {
	must.NoError(r.t, r.store.Put(r.t.Context(), r.task.folder+name.String(), bytes.NewReader([]byte{0})))
}
