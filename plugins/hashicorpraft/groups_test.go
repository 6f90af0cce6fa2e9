package hashicorpraft

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
)

// fleet is a set of backends without a metadata group, as a cluster runs them for topics.
type fleet struct {
	t        testing.TB
	backends []*backend
	members  []consensus.Member
}

// newFleet starts replicas 1 to size. If prepare is not nil, it is called for each before the start.
func newFleet(t testing.TB, size int, timing consensus.Timing, prepare func(i int, b *backend)) *fleet {
	f := &fleet{t: t}
	for i := range size {
		b := newBackend()
		b.fatal = func(err error) { t.Errorf("replica %d: fatal: %v", i+1, err) }
		if prepare != nil {
			prepare(i, b)
		}
		if err := b.Start(t.Context(), consensus.StartConfig{
			ClusterID: "c", ReplicaID: uint64(i + 1), BrokerID: int32(i + 1), DataDir: t.TempDir(), Timing: timing,
			Peer: consensus.PeerEndpoint{Listen: "127.0.0.1:0"},
		}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := b.Stop(context.Background()); err != nil {
				t.Errorf("replica %d: stop: %v", i+1, err)
			}
		})
		f.backends = append(f.backends, b)
		f.members = append(f.members, consensus.Member{ReplicaID: uint64(i + 1), BrokerID: int32(i + 1), Address: b.BoundPeerAddress(), Role: consensus.Voter})
	}
	return f
}

// open opens a group on the backend with index i.
func (f *fleet) open(i int, id consensus.GroupID) *group {
	f.t.Helper()
	g, err := f.backends[i].OpenGroup(f.t.Context(), consensus.GroupSpec{
		ID: id, Mode: consensus.OpenBootstrap, Members: f.members, Tuning: consensus.GroupTuning{RetainEntries: 1, RetainBytes: 1},
	})
	if err != nil {
		f.t.Fatal(err)
	}
	return g.(*group)
}

// openAll opens a group on every backend. The first one is opened last, because it campaigns at once.
func (f *fleet) openAll(id consensus.GroupID) []*group {
	f.t.Helper()
	groups := make([]*group, len(f.backends))
	for i := range slices.Backward(groups) {
		groups[i] = f.open(i, id)
	}
	return groups
}

func await(t testing.TB, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !done(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for: %s", what)
		}
	}
}

func leaderAmong(t testing.TB, groups ...*group) (leader *group, term uint64) {
	t.Helper()
	await(t, "a leader", func() bool {
		for _, g := range groups {
			if l, _ := g.Leadership(); l.Role == consensus.LeaderReady {
				leader, term = g, l.Term
			}
		}
		return leader != nil
	})
	return leader, term
}

// commit proposes data until it is committed, and returns its index.
func commit(t testing.TB, data []byte, groups ...*group) (index uint64) {
	t.Helper()
	await(t, "a commit", func() bool {
		leader, term := leaderAmong(t, groups...)
		results := make(chan consensus.Result, 1)
		leader.Propose(term, data, func(r consensus.Result) { results <- r })
		index = (<-results).Index
		return index > 0
	})
	return index
}

// expectEntry waits until g delivers the entry at index, and compares its data.
func expectEntry(t testing.TB, g *group, index uint64, want []byte) {
	t.Helper()
	await(t, fmt.Sprintf("entry %d on replica %s", index, g.self), func() bool { return g.Status().CommitIndex >= index })
	if entries, _, _, err := g.Read(index, 1); err != nil || !bytes.Equal(entries[0].Data, want) {
		t.Fatalf("entry %d of group %d on replica %s is not what was proposed (error: %v)", index, g.spec.ID, g.self, err)
	}
}

func TestGroupsShareAPort(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3, steadyTiming, nil)
	all := map[consensus.GroupID][]*group{2: f.openAll(2), 3: f.openAll(3), 10: f.openAll(10)}
	for id, groups := range all {
		data := fmt.Appendf(nil, "group %d", id)
		index := commit(t, data, groups...)
		for _, g := range groups {
			expectEntry(t, g, index, data)
		}
	}
	b := f.backends[2]
	if _, err := b.OpenGroup(t.Context(), consensus.GroupSpec{ID: 2, Mode: consensus.OpenRecover}); !errors.Is(err, consensus.ErrGroupExists) {
		t.Errorf("open an open group: got %v, want ErrGroupExists", err)
	}
	if err := errors.Join(all[2][2].Close(), all[3][2].Destroy()); err != nil {
		t.Fatal(err)
	}
	if files, err := os.ReadDir(b.cfg.DataDir); err != nil || len(files) != 2 {
		t.Errorf("the data directory holds %v (error: %v), want the closed group 2 and the open group 10", files, err)
	}
	if _, err := b.OpenGroup(t.Context(), consensus.GroupSpec{ID: 3, Mode: consensus.OpenRecover}); !errors.Is(err, consensus.ErrGroupNotFound) {
		t.Errorf("recover a destroyed group: got %v, want ErrGroupNotFound", err)
	}
	data := []byte("later")
	expectEntry(t, all[10][2], commit(t, data, all[10]...), data)
	expectEntry(t, f.open(2, 2), commit(t, data, all[2][:2]...), data)
}

// Every group notices the end of its leader's process by itself, and does not wait for a timeout.
func TestEveryGroupReplacesAStoppedLeader(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3, consensus.Timing{Heartbeat: 20 * time.Millisecond, ElectionTimeout: 2 * time.Second, LeaderLease: time.Second}, nil)
	all := [][]*group{f.openAll(2), f.openAll(3), f.openAll(4)}
	data := []byte("x")
	for _, groups := range all {
		index := commit(t, data, groups...)
		for _, g := range groups {
			expectEntry(t, g, index, data)
		}
	}
	all = slices.DeleteFunc(all, func(groups []*group) bool { // a busy machine may have elected another member
		leader, _ := leaderAmong(t, groups...)
		return leader != groups[0]
	})
	if len(all) == 0 {
		t.Fatal("the first member leads no group")
	}
	if err := f.backends[0].Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, groups := range all {
		commit(t, data, groups[1:]...)
		if groups[1].failover.leadersGone.Load()+groups[2].failover.leadersGone.Load() == 0 {
			t.Errorf("group %d did not notice that its leader had stopped", groups[1].spec.ID)
		}
	}
}

func TestStartFinishesADestruction(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, trashFolder, logFolder), 0o700); err != nil {
		t.Fatal(err)
	}
	b := New()
	if err := b.Start(t.Context(), consensus.StartConfig{ReplicaID: 1, DataDir: dir, Peer: consensus.PeerEndpoint{Listen: "127.0.0.1:0"}}); err != nil {
		t.Fatal(err)
	}
	defer b.Stop(t.Context())
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("the data directory holds %v (error: %v), want nothing", files, err)
	}
}

// lockedBuffer collects log lines.
type lockedBuffer struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// Members open and destroy a group at different times. That causes no warning, and the library sees at
// most one failure while a member is missing, so it does not back off.
func TestLateAndDestroyedMembers(t *testing.T) { // not parallel: it replaces the default logger
	var log lockedBuffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})))
	count := func(message string) int { return strings.Count(log.String(), message) }

	f := newFleet(t, 3, consensus.Timing{Heartbeat: 10 * time.Millisecond, ElectionTimeout: 100 * time.Millisecond, LeaderLease: 100 * time.Millisecond}, nil)
	first := f.open(0, 2)
	await(t, "a failed election", func() bool { return count("Election timeout reached") > 0 })
	second := f.open(1, 2)
	data := []byte("early")
	index := commit(t, data, first, second)
	await(t, "failed heartbeats", func() bool { return count("failed to heartbeat to") > 6 })
	// The library learns of a failure when its term ends. Even the last one may have ended on a slow machine.
	toMissing := regexp.MustCompile(`failed to appendEntries to.* ID:3 `)
	if failures, terms := len(toMissing.FindAllString(log.String(), -1)), count("election won"); failures > terms {
		t.Errorf("the library saw %d failed appends in %d terms", failures, terms)
	}
	third := f.open(2, 2)
	expectEntry(t, third, index, data)

	leader, _ := leaderAmong(t, first, second, third)
	rest := slices.DeleteFunc([]*group{first, second, third}, func(g *group) bool { return g == leader })
	if err := leader.Destroy(); err != nil {
		t.Fatal(err)
	}
	commit(t, data, rest...)
	if err := rest[0].Destroy(); err != nil {
		t.Fatal(err)
	}
	await(t, "the last member campaigns", func() bool { l, _ := rest[1].Leadership(); return l.Role == consensus.Candidate })
	for line := range strings.Lines(log.String()) {
		if strings.Contains(line, "level=WARN") || strings.Contains(line, "level=ERROR") {
			t.Errorf("logged %s", line)
		}
	}
}
