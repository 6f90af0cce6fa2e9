package hashicorpraft

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/test/slow"
)

// meteredLog records how a segment log is used.
type meteredLog struct {
	*segmentLog
	*meter
}

type meter struct {
	bytesRead    atomic.Int64
	largestWrite atomic.Int64
}

func (m *meter) install(b *backend) {
	b.openLog = func(dir string, o Options) (wal, error) {
		w, err := openLog(dir, o)
		if err != nil {
			return nil, err
		}
		return meteredLog{w.(*segmentLog), m}, nil
	}
}

func (m meteredLog) GetLog(index uint64, l *raft.Log) error {
	err := m.segmentLog.GetLog(index, l)
	m.bytesRead.Add(int64(len(l.Data)))
	return err
}

func (m meteredLog) GetLogs(from, last uint64, maxBytes int) ([]raft.Log, error) {
	logs, err := m.segmentLog.GetLogs(from, last, maxBytes)
	for _, l := range logs {
		m.bytesRead.Add(int64(len(l.Data)))
	}
	return logs, err
}

func (m meteredLog) StoreLogs(logs []*raft.Log) error {
	size := int64(0)
	for _, l := range logs {
		size += int64(len(l.Data))
	}
	m.largestWrite.Store(max(m.largestWrite.Load(), size))
	return m.segmentLog.StoreLogs(logs)
}

func saveAt(t testing.TB, g *group, index uint64) {
	t.Helper()
	await(t, "the snapshot's index is committed", func() bool { return g.Status().CommitIndex >= index })
	if err := g.SaveSnapshot(t.Context(), consensus.SnapshotMeta{Index: index, Format: "test"}, strings.NewReader("state")); err != nil {
		t.Error(err)
	}
}

func countSegments(t testing.TB, g *group) int {
	t.Helper()
	files, err := fs.Glob(os.DirFS(g.dir), logFolder+"/*.seg")
	if err != nil {
		t.Fatal(err)
	}
	return len(files)
}

// A member that missed many large entries gets them in bounded messages, and reopens its log without reading
// them. A snapshot then releases their segments.
//
//test:omit race:gate
func TestLongLogOfLargeEntries(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	var late meter
	f := newFleet(t, 3, steadyTiming, func(i int, b *backend) {
		if i == 2 {
			late.install(b)
		}
	})
	groups := []*group{f.open(1, 2), f.open(0, 2)}
	const count = 2*topicSegmentBytes>>20 + 2
	data, last := bytes.Repeat([]byte("x"), 1<<20), uint64(0)
	for range count {
		last = commit(t, data, groups...)
	}
	third := f.open(2, 2)
	expectEntry(t, third, last, data)
	if got := late.largestWrite.Load(); got > maxMessageBytes {
		t.Errorf("a message carried %d bytes, the limit is %d", got, maxMessageBytes)
	}
	if err := third.Close(); err != nil {
		t.Fatal(err)
	}
	late.bytesRead.Store(0)
	third = f.open(2, 2)
	await(t, "the reopened member counts its log", func() bool { return third.Status().LogBytes >= count<<20 })
	if got := late.bytesRead.Load(); got > 0 {
		t.Errorf("reopening read %d bytes of commands", got)
	}
	before := countSegments(t, third)
	saveAt(t, third, last)
	if after := countSegments(t, third); before < 3 || after > 1 {
		t.Errorf("the log had %d segments and has %d after a snapshot, want at least 3 and then 1", before, after)
	}
}

// A leader that has lost a member's acknowledgements resumes below the member's snapshot, or below its own.
// Neither case needs a snapshot to be sent.
func TestMemberThatHasTheEntriesGetsNoSnapshot(t *testing.T) {
	t.Parallel()
	groups := newFleet(t, 3, steadyTiming, nil).openAll(2)
	var last uint64
	for range 5 {
		last = commit(t, []byte("x"), groups...)
	}
	leader, term := leaderAmong(t, groups...)
	others := slices.DeleteFunc(groups, func(g *group) bool { return g == leader })
	compacted, whole := others[0], others[1]
	saveAt(t, compacted, last)
	expectEntry(t, whole, last, []byte("x"))
	header := leader.transport.inbox.header

	for _, end := range []uint64{last - 3, last} {
		req := &raft.AppendEntriesRequest{RPCHeader: header, Term: term, PrevLogEntry: 1, PrevLogTerm: 1}
		var resp raft.AppendEntriesResponse
		err := errors.Join(leader.fill(req, end), leader.transport.exchange(compacted.self, compacted.transport.LocalAddr(), req, &resp))
		if err != nil || !resp.Success {
			t.Errorf("entries 2 to %d, behind a snapshot at %d: got %+v, %v; want success", end, last, resp, err)
		}
	}
	var entry raft.Log
	if err := leader.store.GetLog(last-1, &entry); err != nil {
		t.Fatal(err)
	}
	for _, g := range others {
		req := &raft.InstallSnapshotRequest{RPCHeader: header, Term: term, LastLogIndex: entry.Index, LastLogTerm: entry.Term}
		var resp raft.InstallSnapshotResponse
		err := leader.transport.InstallSnapshot(g.self, g.transport.LocalAddr(), req, &resp, strings.NewReader(""))
		if err != nil || !resp.Success || g.snapshots.installs.Load() > 0 {
			t.Errorf("replica %s: got %+v, %v; want success without an installation", g.self, resp, err)
		}
	}
}

// A deposed leader's log may hold its successor's entries, which it must not send in its own term.
func TestDeposedLeaderFillsNoRequest(t *testing.T) {
	t.Parallel()
	g, term := leaderAmong(t, newFleet(t, 1, consensus.DefaultTiming(), nil).openAll(2)...)
	if err := g.fill(&raft.AppendEntriesRequest{Term: term}, 1); err != nil {
		t.Errorf("in its term: %v", err)
	}
	if err := g.fill(&raft.AppendEntriesRequest{Term: term - 1}, 1); !errors.Is(err, raft.ErrLeadershipLost) {
		t.Errorf("in an earlier term: got %v, want ErrLeadershipLost", err)
	}
}
