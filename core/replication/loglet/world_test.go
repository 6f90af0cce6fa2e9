package loglet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// world is the Node, the Peers, the Controller and the Vitals of a Set. It notes what the Set does as events of several kinds.
type world struct {
	cluster *consensustest.FakeCluster
	aside   *quarantine.Store // nil unless the backend is on a store

	mu       sync.Mutex
	faults   map[string]error
	events   map[string][]string
	offered  []metadata.Offer
	groups   []StoredGroup
	spec     consensus.GroupSpec // with which a group was opened last
	report   logletreport.Report
	progress Progress
	stable   uint64 // in the leader's answers
	calls    int    // of the fakes, at the time callAt
	callAt   time.Time
}

// locked also turns a busy loop, which would stop the clock of synctest, into a failure.
func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.callAt.Equal(time.Now()) {
		w.calls, w.callAt = 0, time.Now()
	}
	w.calls++
	if w.calls > 20_000 {
		go panic("a loop calls the fakes without waiting") // the caller's deferred calls might block
	}
	f()
}

// fail sets the error of an operation.
func (w *world) fail(operation string, err error) { w.locked(func() { w.faults[operation] = err }) }

func (w *world) fault(operation string) (err error) {
	w.locked(func() { err = w.faults[operation] })
	return err
}

func (w *world) note(kind string, words ...any) {
	w.locked(func() { w.events[kind] = append(w.events[kind], strings.TrimSuffix(fmt.Sprintln(words...), "\n")) })
}

// try notes an operation, and returns its fault.
func (w *world) try(kind, operation string, args ...any) error {
	w.note(kind, append([]any{operation}, args...)...)
	return w.fault(operation)
}

func (w *world) replica() *consensustest.Fake { return w.cluster.Replica(1) }

func (w *world) Write(line []byte) (int, error) {
	w.note("log", string(line))
	return len(line), nil
}

func (w *world) ReportLoglets(_ context.Context, r logletreport.Report) error {
	w.locked(func() { w.report = r })
	return w.fault("report")
}

func (w *world) Call(_ context.Context, broker int32, _, _ string, args, result any) ([]byte, error) {
	if confirmed, ok := result.(*bool); ok {
		*confirmed = w.fault("majority") == nil
		return nil, nil
	}
	w.locked(func() { w.progress, *result.(*Outlook) = args.(Progress), Outlook{Stable: w.stable} })
	return nil, w.try("peers", "call", broker)
}

func (w *world) Check(context.Context) error               { return w.fault("vitals") }
func (w *world) Longest(string) time.Duration              { return 0 }
func (w *world) Reaches(id int32) bool                     { return w.fault(fmt.Sprint("link ", id)) == nil }
func (w *world) Watch(string, func() time.Duration) func() { return func() {} }

func (w *world) Verdict() *grayfailure.Verdict {
	if w.fault("stall") != nil {
		return &grayfailure.Verdict{Stall: "it hangs", Idle: map[int32]bool{2: true, 3: true}}
	}
	return &grayfailure.Verdict{}
}

func (w *world) Offers() (offers []metadata.Offer, _ <-chan struct{}) {
	w.locked(func() { offers = w.offered })
	return offers, nil
}

func (w *world) Launch(context.Context, string) (Backend, error) {
	if err := w.try("process", "launch"); err != nil {
		return nil, err
	}
	w.replica().SetDown(false)
	return &fakeBackend{Client: w.replica(), world: w, stopped: make(chan struct{})}, nil
}

func (w *world) Stored() (names []string, _ error) {
	w.locked(func() {
		if len(w.groups) > 0 {
			names = []string{"raft"}
		}
	})
	return names, nil
}

func (w *world) Groups(string) (groups []StoredGroup, _ error) {
	w.locked(func() { groups = slices.Clone(w.groups) })
	return groups, w.fault("list")
}

func (w *world) Label(_ string, g consensus.GroupID, labels []Label) error {
	err := w.try("labels", "label", len(labels))
	if err == nil {
		w.locked(func() { w.groups = []StoredGroup{{g, labels}} })
	}
	return err
}

func (w *world) Discard(string) error  { return w.removeAll("discard") }
func (w *world) SetAside(string) error { return w.removeAll("set aside") }

func (w *world) OnStore(context.Context, string) bool { return w.aside != nil }

func (w *world) CopyAside(string) error { return w.try("disk", "copy aside") }

func (w *world) removeAll(operation string) error {
	err := w.try("disk", operation)
	if err == nil {
		w.locked(func() { w.groups = nil })
	}
	return err
}

func (w *world) Salvager(string) Salvager {
	if errors.Is(w.fault("read"), consensus.ErrUnsupported) {
		return nil
	}
	return func(_ consensus.GroupID, sink Sink) error {
		if err := w.try("process", "read"); err != nil {
			return err
		}
		return Salvage(leftovers{entries: w.cluster.Entries()}, sink)
	}
}

// fakeBackend shows the only group of a consensustest.Fake as any group.
type fakeBackend struct {
	consensus.Client
	*world
	stopped chan struct{}
}

func (f *fakeBackend) Describe() consensus.Description {
	d := f.Client.Describe()
	if f.aside != nil {
		d.Capabilities = append(slices.Clone(d.Capabilities), consensus.CapExternalStore)
	}
	return d
}

func (f *fakeBackend) Run(ctx context.Context) error {
	<-ctx.Done()
	f.replica().SetDown(true)
	close(f.stopped)
	return f.try("process", "stop")
}

func (f *fakeBackend) OpenGroup(_ context.Context, spec consensus.GroupSpec) error {
	f.locked(func() { f.spec = spec })
	return f.try("group", "open")
}

func (f *fakeBackend) DestroyGroup(_ context.Context, g consensus.GroupID) error {
	err := f.try("disk", "destroy", g)
	if err == nil {
		f.locked(func() { f.groups = slices.DeleteFunc(f.groups, func(s StoredGroup) bool { return s.ID == g }) })
	}
	return err
}

func (f *fakeBackend) RetireGroup(ctx context.Context, g consensus.GroupID) error {
	return f.DestroyGroup(ctx, g)
}

func (f *fakeBackend) Enqueue(p consensus.Proposal) <-chan consensus.Result {
	result := make(chan consensus.Result, 1)
	if err := f.fault("propose"); err != nil {
		result <- consensus.Result{Outcome: consensus.Rejected, Err: err}
		return result
	}
	p.Group = consensus.Metadata
	result <- f.Propose(context.Background(), p)
	return result
}

func (f *fakeBackend) Subscribe(ctx context.Context, _ consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	if err := cmp.Or(f.fault("subscribe"), handle(consensus.Batch{})); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-f.stopped:
			cancel()
		case <-ctx.Done():
		}
	}()
	return f.Client.Subscribe(ctx, consensus.Metadata, from, handle)
}

func (f *fakeBackend) LeaderFor(consensus.GroupID) (lead consensus.Leadership, changed <-chan struct{}) {
	f.locked(func() { lead, changed = f.Client.LeaderFor(consensus.Metadata) })
	return lead, changed
}

func (f *fakeBackend) SnapshotWanted(consensus.GroupID) (uint64, <-chan struct{}) {
	return f.Client.SnapshotWanted(consensus.Metadata)
}

func (f *fakeBackend) Status(ctx context.Context, _ consensus.GroupID) (consensus.Status, error) {
	return f.Client.Status(ctx, consensus.Metadata)
}

func (f *fakeBackend) ReadIndex(ctx context.Context, _ consensus.GroupID) (index, term uint64, _ error) {
	return f.Client.ReadIndex(ctx, consensus.Metadata)
}

func (f *fakeBackend) Snapshot(ctx context.Context, _ consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	return f.Client.Snapshot(ctx, consensus.Metadata)
}

func (f *fakeBackend) SaveSnapshot(ctx context.Context, _ consensus.GroupID, m consensus.SnapshotMeta, r io.Reader) error {
	f.note("snapshots", m.Index)
	return f.Client.SaveSnapshot(ctx, consensus.Metadata, m, r)
}

func (f *fakeBackend) TransferLeadership(ctx context.Context, _ consensus.GroupID, to uint64) error {
	if err := f.try("leadership", "transfer", to); err != nil {
		return err
	}
	return f.Client.TransferLeadership(ctx, consensus.Metadata, to)
}

// fakePartition counts every byte as a record. The events of slot 1 have the kind "slot 1", and its operations have
// names like "commit 1".
type fakePartition struct {
	*world
	slot uint32

	// Guarded by world.mu.
	log  election.Copy
	view View
}

// do notes an operation, and makes its change unless it fails.
func (p *fakePartition) do(operation string, arg any, change func()) error {
	p.note(fmt.Sprint("slot ", p.slot), operation, arg)
	err := p.fault(fmt.Sprint(operation, " ", p.slot))
	if err == nil && change != nil {
		p.locked(change)
	}
	return err
}

func (p *fakePartition) Restore(end int64) error {
	return p.do("restore", end, func() { p.log.End, p.log.HighWatermark = end, end })
}

func (p *fakePartition) Commit(batches []byte) (int64, error) {
	end := p.Committed() + int64(len(batches))
	return end, p.do("commit", string(batches), func() { p.log.End, p.log.HighWatermark = end, end })
}

func (p *fakePartition) Salvage(batches []byte) error {
	return p.do("salvage", string(batches), func() { p.log.End += int64(len(batches)) })
}

func (p *fakePartition) Cut(end int64, _ int32, onStore bool) error {
	p.note(fmt.Sprint("cuts of slot ", p.slot), "on a store:", onStore)
	return p.do("cut", end, func() { p.log.End = end })
}

func (p *fakePartition) MoveStart(offset int64, _ uint64) error  { return p.do("start", offset, nil) }
func (p *fakePartition) Sync(_ context.Context, end int64) error { return p.do("sync", end, nil) }
func (p *fakePartition) Settle(end int64)                        { p.do("settle", end, nil) }
func (p *fakePartition) Show(v View)                             { p.locked(func() { p.view = v }) }
func (p *fakePartition) Settled() int64                          { return 0 }
func (p *fakePartition) Committed() int64                        { return p.Copy().HighWatermark }

func (p *fakePartition) Copy() (c election.Copy) {
	p.locked(func() { c = p.log })
	return c
}

func (*world) Pace(int32) interbroker.Pace { return interbroker.Pace{} }
