package metadata_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// faultySnapshots is a backend whose first save fails, and whose reads fail on request.
type faultySnapshots struct {
	*consensustest.Fake
	saves, reads      atomic.Int32
	openErr, closeErr error
}

func (f *faultySnapshots) SaveSnapshot(ctx context.Context, g consensus.GroupID, m consensus.SnapshotMeta, r io.Reader) error {
	if f.saves.Add(1) == 1 {
		return consensus.ErrUnavailable
	}
	return f.Fake.SaveSnapshot(ctx, g, m, r)
}

func (f *faultySnapshots) Snapshot(ctx context.Context, g consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	f.reads.Add(1)
	meta, r, err := f.Fake.Snapshot(ctx, g)
	return meta, faultyCloser{r, f.closeErr}, errors.Join(err, f.openErr)
}

type faultyCloser struct {
	io.Reader
	err error
}

func (c faultyCloser) Close() error { return c.err }

// withSnapshot returns a backend with a snapshot of its only entry.
func withSnapshot(t *testing.T) *consensustest.Fake {
	fake := consensustest.NewFake()
	follow(t, fake)
	fake.Elect(1)
	fake.WantSnapshot(1)
	synctest.Wait()
	return fake
}

func TestFailedSaveIsRetriedAfterASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backend := &faultySnapshots{Fake: consensustest.NewFake()}
		follow(t, backend)
		backend.Elect(1)
		backend.WantSnapshot(1)
		for _, want := range []int32{1, 2, 2} {
			time.Sleep(900 * time.Millisecond)
			if got := backend.saves.Load(); got != want {
				t.Fatalf("got %d attempts, want %d", got, want)
			}
		}
	})
}

func TestUnavailableSnapshotIsPolledAtTheDefaultPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backend := &faultySnapshots{Fake: withSnapshot(t), openErr: consensus.ErrUnavailable}
		ctx, cancel := context.WithTimeout(t.Context(), 950*time.Millisecond)
		defer cancel()
		err := metadata.NewLoader(backend, consensus.Metadata, metadata.LoaderConfig{}, slog.New(slog.DiscardHandler)).Run(ctx)
		if got := backend.reads.Load(); err != nil || got != 10 {
			t.Errorf("got %d attempts, %v; want 10", got, err)
		}
	})
}

func TestSnapshotThatFailsOnCloseIsNotInstalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		damaged := errors.New("checksum mismatch")
		l := follow(t, &faultySnapshots{Fake: withSnapshot(t), closeErr: damaged})
		if err := <-l.done; !errors.Is(err, damaged) || l.Current().Index != 0 {
			t.Errorf("stopped at index %d with %v, want index 0 and the checksum error", l.Current().Index, err)
		}
	})
}

// compacted is a backend that has discarded entries without offering a newer snapshot.
type compacted struct{ *consensustest.Fake }

func (compacted) Subscribe(context.Context, consensus.GroupID, uint64, func(consensus.Batch) error) error {
	return consensus.ErrCompacted
}

func TestSameSnapshotIsInstalledOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var published atomic.Int32
		follow(t, compacted{withSnapshot(t)}, func(l *metadata.Loader) {
			l.OnImage("count", func(_, _ *metadata.Image) { published.Add(1) })
		})
		time.Sleep(time.Second)
		if got := published.Load(); got != 1 {
			t.Errorf("%d images were published, want 1", got)
		}
	})
}
