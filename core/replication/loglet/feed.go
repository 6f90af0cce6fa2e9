package loglet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/checkquorum"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
)

// reopenPause is the delay before a group that could not be opened or read is tried again.
const reopenPause = 250 * time.Millisecond

// A delivery is one thing that a feed has for its member.
type delivery struct {
	backend  Backend // has opened the group
	snapshot *snapshot
	entries  []consensus.Entry
	err      error // the log cannot be read, permanently
}

// A feed opens a loglet's group and delivers its log in order, across restarts of the backend.
type feed struct {
	process *process
	guard   *checkquorum.Guard
	loglet  func() (*metadata.Image, *metadata.Loglet)
	log     *slog.Logger
	out     chan delivery

	leftBehind func(*metadata.Image, int32) bool // may be nil

	next   uint64 // the index to deliver next
	opened atomic.Pointer[opening]
}

// An opening is the members with which a backend has opened the group. It keeps them until it stops.
type opening struct {
	backend *Backend
	members []consensus.Member
}

// GroupSpec returns how to open a loglet's group that has data. No member is ever behind a snapshot, so nothing is kept
// below it.
func GroupSpec(g consensus.GroupID) consensus.GroupSpec {
	return consensus.GroupSpec{ID: g, Name: fmt.Sprint("loglet-", g), Mode: consensus.OpenRecover, Tuning: consensus.GroupTuning{RetainEntries: 1, RetainBytes: 1}}
}

// spec returns how to open the group now. Once it is formed, a member that has lost its log must not create it again,
// and the members are wherever their brokers last offered the backend.
func (f *feed) spec() consensus.GroupSpec {
	img, l := f.loglet()
	spec := GroupSpec(l.ID)
	spec.Members = slices.Clone(l.Members)
	if !l.Formed {
		spec.Mode = consensus.OpenBootstrap
		return spec
	}
	for n, m := range l.Members {
		if offer, _ := img.Offer(m.BrokerID, l.Backend); offer.Address != "" {
			spec.Members[n].Address = offer.Address
		}
		if f.leftBehind != nil && f.leftBehind(img, m.BrokerID) { // if this node is a copy, an original may start there
			spec.Members[n].Address = fmt.Sprintf("127.0.0.%d:0", n+1) // distinct, and impossible to dial
		}
		if spec.Members[n].Address != m.Address {
			spec.Members[n].Role = 0 // so that the backend does not try the address in its log first
		}
	}
	return spec
}

// misdirected reports whether members have moved since the running backend opened the group. Any goroutine may call it.
func (f *feed) misdirected() bool {
	running, _ := f.process.backend.Get()
	o := f.opened.Load()
	return o != nil && o.backend == running && !slices.Equal(o.members, f.spec().Members)
}

// A lender is a Backend that can reuse a batch's memory once the next batch has been accepted. That is safe because
// feed.out is unbuffered, and the member takes a delivery only when it has applied the previous one. A leader's entries
// may be its own drafts, which the pipeline releases only after that too.
type lender interface {
	SubscribeSharing(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error
}

// A borrower is a Backend that subscribes without copying, if it is a lender.
type borrower struct{ Backend }

func (b borrower) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	if l, ok := b.Backend.(lender); ok {
		return l.SubscribeSharing(ctx, g, from, handle)
	}
	return b.Backend.Subscribe(ctx, g, from, handle)
}

// damaged marks an error that retrying cannot fix.
type damaged struct{ error }

func (d damaged) Unwrap() error { return d.error }

func (f *feed) run(ctx context.Context) {
	f.next = 1
	var logged string
	for {
		backend, ok := f.process.await(ctx)
		if !ok {
			return
		}
		err := f.follow(ctx, backend)
		if _, final := errors.AsType[damaged](err); final {
			_ = f.deliver(ctx, delivery{err: err}) // fails only when the member has stopped
			return
		}
		if ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			f.log.Warn("cannot read a loglet; retrying", "error", err)
		}
		sleep.For(ctx, reopenPause)
	}
}

// follow delivers until it fails.
func (f *feed) follow(ctx context.Context, running *Backend) error {
	backend, spec := *running, f.spec()
	if o := f.opened.Load(); o == nil || o.backend != running {
		f.opened.Store(&opening{running, spec.Members})
	}
	err := backend.OpenGroup(ctx, spec)
	if errors.Is(err, consensus.ErrGroupNotFound) || errors.Is(err, consensus.ErrDataIncompatible) {
		return damaged{err}
	}
	if err != nil {
		return err
	}
	reader := borrower{backend}
	subscribe := reader.Subscribe
	if onStore(backend) {
		guarded := f.guard.Wrap(reader)
		defer keepGuarding(ctx, guarded)()
		subscribe = guarded.Subscribe
	}
	err = f.deliver(ctx, delivery{backend: backend})
	for err == nil {
		// Loading the snapshot even if the log reaches further back keeps a restart short.
		if err = f.deliverSnapshot(ctx, backend, spec.ID); err != nil {
			break
		}
		from := f.next
		err = subscribe(ctx, spec.ID, from, func(b consensus.Batch) error {
			if len(b.Entries) == 0 {
				return nil
			}
			f.next = b.Entries[len(b.Entries)-1].Index + 1
			return f.deliver(ctx, delivery{entries: b.Entries})
		})
		if errors.Is(err, consensus.ErrCompacted) && f.next > from {
			err = nil
		}
	}
	if errors.Is(err, consensus.ErrAheadOfLog) {
		return damaged{err}
	}
	return err
}

// keepGuarding runs a guarded log until stop is called.
func keepGuarding(ctx context.Context, log checkquorum.Log) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { log.Run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// deliverSnapshot delivers the group's snapshot if it is ahead of what has been delivered.
func (f *feed) deliverSnapshot(ctx context.Context, backend Backend, group consensus.GroupID) error {
	snap, err := readSnapshot(backend.Snapshot(ctx, group))
	if err != nil || snap.index < f.next {
		return err
	}
	f.next = snap.index + 1
	return f.deliver(ctx, delivery{snapshot: &snap})
}

// readSnapshot takes the result of opening a group's snapshot. If there is none, it returns one at index 0.
func readSnapshot(meta consensus.SnapshotMeta, r io.ReadCloser, err error) (snapshot, error) {
	if errors.Is(err, consensus.ErrNoSnapshot) {
		return snapshot{}, nil
	}
	if err != nil {
		return snapshot{}, err
	}
	defer r.Close()
	data, err := io.ReadAll(io.LimitReader(r, maxSnapshotBytes))
	if errors.Is(err, consensus.ErrSnapshotInvalid) {
		return snapshot{}, damaged{err}
	}
	if err != nil {
		return snapshot{}, err
	}
	snap, err := decodeSnapshot(data)
	if err == nil && (meta.Format != snap.format() || snap.index != meta.Index) {
		err = fmt.Errorf("the snapshot at index %d has format %q and index %d", meta.Index, meta.Format, snap.index)
	}
	if err != nil && meta.Format == checkedFormat {
		err = &logchecksum.Mismatch{Index: meta.Index, Reason: err.Error()}
	}
	if err != nil {
		return snapshot{}, damaged{err}
	}
	return snap, nil
}

func (f *feed) deliver(ctx context.Context, d delivery) error {
	select {
	case f.out <- d:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
