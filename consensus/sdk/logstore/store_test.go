package logstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/queue"
	"github.com/quorate/quorate/consensus/sdk/seglog"
	"github.com/quorate/quorate/consensus/sdk/snapshot"
	"github.com/quorate/quorate/test/must"
)

// disk is a file system whose syncs call a hook first.
type disk struct {
	seglog.FS
	beforeSync atomic.Pointer[func() error]
}

type file struct {
	seglog.File
	disk *disk
}

func (d *disk) OpenFile(name string, flag int, perm fs.FileMode) (seglog.File, error) {
	f, err := d.FS.OpenFile(name, flag, perm)
	return file{f, d}, err
}

func (f file) Sync() error {
	if hook := f.disk.beforeSync.Load(); hook != nil {
		if err := (*hook)(); err != nil {
			return err
		}
	}
	return f.File.Sync()
}

type fixture struct {
	*Store
	disk  *disk
	exits chan int
}

func open(t *testing.T, dir string) fixture {
	t.Helper()
	f := fixture{disk: &disk{FS: seglog.OS()}, exits: make(chan int, 8)}
	cfg := seglog.DefaultConfig()
	cfg.Spares = 0
	var err error
	f.Store, err = Open(Config{Dir: dir, Log: cfg, FS: f.disk, Logger: slog.New(slog.DiscardHandler), Fatal: func(code int, _ error) { f.exits <- code }})
	must.NoError(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

func entries(from, to, term uint64) (es []seglog.Entry) {
	for i := from; i <= to; i++ {
		es = append(es, seglog.Entry{Index: i, Term: term, Data: fmt.Appendf(nil, "%d/%d", term, i)})
	}
	return es
}

// filled returns group 2 with ten delivered entries.
func (f fixture) filled(t *testing.T) *Group {
	t.Helper()
	g, err := f.Group(2, consensus.GroupTuning{RetainEntries: 1})
	must.NoError(t, err)
	must.NoError(t, f.Write(seglog.Write{Group: 2, Entries: entries(1, 10, 1)}))
	g.Deliver(10)
	return g
}

func save(t *testing.T, g *Group, index uint64) error {
	content := strings.NewReader(fmt.Sprint("state ", index))
	return g.SaveSnapshot(t.Context(), consensus.SnapshotMeta{Index: index, Term: 1, Format: "f"}, content, func() (any, error) { return []int{1, 2}, nil })
}

func TestWaitingTasksShareOneSync(t *testing.T) {
	f := open(t, t.TempDir())
	f.filled(t)
	entered, release := make(chan struct{}, 8), make(chan struct{})
	hook := func() error { entered <- struct{}{}; <-release; return nil }
	f.disk.beforeSync.Store(&hook)
	done := make(chan int, 4)
	submit := func(n int, group uint64, es []seglog.Entry) {
		f.Submit(Task{Group: group, Entries: es, Sync: true, Done: func() { done <- n }})
	}
	submit(0, 2, entries(11, 11, 1))
	<-entered
	submit(1, 2, entries(12, 14, 1))
	submit(2, 3, entries(1, 2, 1))
	submit(3, 2, entries(13, 13, 2)) // replaces a part of a task in the same batch
	if len(done) > 0 {
		t.Error("a task was done before its sync")
	}
	close(release)
	must.NoError(t, f.Flush())
	if got := []int{<-done, <-done, <-done, <-done}; !slices.Equal(got, []int{0, 1, 2, 3}) || len(entered) != 1 {
		t.Errorf("the tasks were done in the order %v with %d further syncs, want their own order and one sync", got, len(entered))
	}
	info, _ := f.Log().Info(2)
	if term, _ := f.Log().Term(2, 13); info.Last != 13 || term != 2 {
		t.Errorf("the log ends at %d and entry 13 has term %d, want 13 and 2", info.Last, term)
	}
}

func TestFailedSyncIsFinal(t *testing.T) {
	f := open(t, t.TempDir())
	f.filled(t)
	hook := func() error { f.disk.beforeSync.Store(nil); return errors.New("injected") }
	f.disk.beforeSync.Store(&hook)
	for i := range uint64(2) {
		f.Submit(Task{Group: 2, Entries: entries(11+i, 11+i, 1), Sync: true, Done: func() { t.Error("a task was done after a failed sync") }})
		if err := f.Flush(); !errors.Is(err, consensus.ErrStorageFailed) {
			t.Errorf("flush: got %v, want ErrStorageFailed", err)
		}
	}
	if code := <-f.exits; code != consensus.ExitStorage {
		t.Errorf("exit code %d, want %d", code, consensus.ExitStorage)
	}
}

func TestSnapshotTravelsAndSurvivesARestart(t *testing.T) {
	from := open(t, t.TempDir()).filled(t)
	must.NoError(t, save(t, from, 4))
	dir := t.TempDir()
	store := open(t, dir)
	to, err := store.Group(2, consensus.GroupTuning{})
	must.NoError(t, err)
	must.NoError(t, from.SendSnapshot(7, func(at snapshot.Position, meta Meta, r io.Reader) error {
		must.NoError(t, save(t, from, 9))
		if first := from.Info().First; first != 5 {
			t.Errorf("while snapshot 4 is sent, the log begins at %d, want 5", first)
		}
		if _, err := to.Receive(t.Context(), at, meta, strings.NewReader("state 5")); !errors.Is(err, consensus.ErrSnapshotInvalid) {
			t.Errorf("receive other content: got %v, want ErrSnapshotInvalid", err)
		}
		in, err := to.Receive(t.Context(), at, meta, r)
		must.NoError(t, err)
		store.Submit(Task{Group: 2, Snapshot: in, Entries: entries(5, 5, 1), Done: func() { to.Installed(in) }})
		return store.Flush()
	}))
	if _, _, _, err := to.Read(1, 1, nil); !errors.Is(err, consensus.ErrCompacted) {
		t.Errorf("read below the snapshot: got %v, want ErrCompacted", err)
	}
	must.NoError(t, store.Close())

	to, err = open(t, dir).Group(2, consensus.GroupTuning{})
	must.NoError(t, err)
	m, r, err := to.Snapshot(t.Context())
	must.NoError(t, err)
	defer r.Close()
	content, err := io.ReadAll(r)
	must.NoError(t, err)
	meta, err := ParseMeta(to.Info().Mark)
	must.NoError(t, err)
	if m.Index != 4 || m.Format != "f" || !bytes.Equal(content, []byte("state 4")) || string(meta.Config) != "[1,2]" || to.Info().Last != 5 {
		t.Errorf("after a restart the snapshot is %+v with %q and the members %s, and the log ends at %d", m, content, meta.Config, to.Info().Last)
	}
}

func TestSaveRefusesWhatWasNotDelivered(t *testing.T) {
	g := open(t, t.TempDir()).filled(t)
	must.NoError(t, save(t, g, 5))
	for index, want := range map[uint64]error{5: consensus.ErrSnapshotStale, 11: consensus.ErrInvalidArgument} {
		if err := save(t, g, index); !errors.Is(err, want) {
			t.Errorf("save at %d: got %v, want %v", index, err, want)
		}
	}
}

func TestDestroyedGroupStaysAway(t *testing.T) {
	f := open(t, t.TempDir())
	g := f.filled(t)
	must.NoError(t, save(t, g, 5))
	must.NoError(t, g.Destroy())
	if err := save(t, g, 6); !errors.Is(err, consensus.ErrShuttingDown) {
		t.Errorf("save after the destruction: got %v, want ErrShuttingDown", err)
	}
	_, stored := f.Log().Info(2)
	if _, err := os.Stat(g.files.Path()); stored || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the group is in the log: %v; its snapshots: %v", stored, err)
	}
}

func TestAppendsWaitForASlowDisk(t *testing.T) {
	s := &Store{jobs: queue.New[job](1000)} // its writer never runs
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	big := []seglog.Entry{{Data: make([]byte, 1<<20)}}
	for queued := 0; queued < queueBytes; queued += len(big[0].Data) {
		must.NoError(t, s.AwaitRoom(ctx))
		s.Submit(Task{Entries: big})
	}
	if err := s.AwaitRoom(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("a full queue: got %v, want context.Canceled", err)
	}
}

func TestPausedGroupRequestsNoSnapshot(t *testing.T) {
	f := open(t, t.TempDir())
	g, err := f.Group(2, consensus.GroupTuning{SnapshotRequestEntries: 1})
	must.NoError(t, err)
	must.NoError(t, f.Write(seglog.Write{Group: 2, Entries: entries(1, 2, 1)}))
	for i, want := range []uint64{0, 2} {
		g.PauseSnapshotRequests(want == 0)
		g.Deliver(uint64(i + 1))
		if got, _ := g.SnapshotWanted(); got != want {
			t.Errorf("after entry %d: a snapshot is wanted at %d, want %d", i+1, got, want)
		}
	}
}
