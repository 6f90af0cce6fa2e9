package loglet

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// storedLog is a group in a store, and the disk of the member that reads it.
type storedLog struct {
	storeBackend
	disk.OS
	entries                    []consensus.Entry
	follows, grows, full       bool
	openErr, indexErr, readErr error
}

func (l *storedLog) add(slot uint32, offset int64) {
	d := newDraft(1, uint64(len(l.entries)), 0)
	d.add(op{kind: opAppend, slot: slot, data: record.NewPlaceholder(offset, 0, 7)})
	l.entries = append(l.entries, consensus.Entry{Index: uint64(len(l.entries) + 1), Term: 1, Data: d.data})
}

func (l *storedLog) Free(string) (int64, error) {
	if l.full {
		return 0, nil
	}
	return 1 << 30, nil
}

func (l *storedLog) OpenGroup(context.Context, consensus.GroupSpec) error { return l.openErr }

func (l *storedLog) ReadIndex(context.Context, consensus.GroupID) (index, term uint64, _ error) {
	return uint64(len(l.entries)), 1, l.indexErr
}

func (l *storedLog) LeaderFor(consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	if l.follows {
		return consensus.Leadership{Term: 1, Leader: 2}, nil
	}
	return consensus.Leadership{Term: 1, Leader: 1, Role: consensus.LeaderReady}, nil
}

func (*storedLog) Snapshot(context.Context, consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	return consensus.SnapshotMeta{}, nil, consensus.ErrNoSnapshot
}

func (l *storedLog) Subscribe(_ context.Context, _ consensus.GroupID, _ uint64, handle func(consensus.Batch) error) error {
	entries := l.entries
	if l.grows {
		l.add(1, 7)
	}
	if l.readErr != nil {
		entries = entries[:2]
	}
	if err := handle(consensus.Batch{Entries: entries}); err != nil {
		return err
	}
	return l.readErr
}

// offsetsAside lists what the entries in dir hold, which must contain nothing else.
func offsetsAside(t *testing.T, store *quarantine.Store, dir string) (all string) {
	entries, err := store.List()
	must.NoError(t, err)
	if files, _ := os.ReadDir(dir); len(files) != len(entries) {
		t.Errorf("%v are not all entries", files)
	}
	for _, e := range entries {
		page, err := store.Read(e, adminrpc.Cursor{})
		must.NoError(t, err)
		var offsets []int64
		for b := range record.Split(page.Batches) {
			offsets = append(offsets, b.BaseOffset())
		}
		all += fmt.Sprint(e.Topic, offsets)
	}
	return all
}

// Slot 1 has left uncleanly, slot 2 with a seal, and slot 3 has no label.
func TestALogIsSetAsideBeforeItLeavesItsStore(t *testing.T) {
	const saved = "[9]orders[5 6]"
	for name, tt := range map[string]struct {
		log                       storedLog
		exists, damaged, restarts bool
		sealed                    bool // slot 1 too
		end, aside                string
	}{
		"by its leader":            {end: "retired", aside: saved},
		"which missed a clean end": {sealed: true, end: "retired", aside: "[9]"},
		"not before its removal":   {exists: true},
		"another member leads":     {log: storedLog{follows: true}},
		"and has retired it":       {log: storedLog{openErr: consensus.ErrGroupNotFound}, end: "released"},
		"perhaps":                  {log: storedLog{indexErr: consensus.ErrGroupNotFound}, restarts: true},
		"the log has grown":        {log: storedLog{grows: true}, aside: saved},
		"the store fails":          {log: storedLog{readErr: consensus.ErrStoreUnreachable}},
		"the disk is full":         {log: storedLog{full: true}},
		"an entry is damaged":      {damaged: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				id, d, l := metadata.UUID{1}, metadata.NewDelta(metadata.Empty()), &tt.log
				must.NoError(t, d.ReplayAll([]metadata.Record{
					metadata.TopicRecord{Name: "orders", ID: id},
					metadata.PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LeaderEpoch: 1008, UncleanEpoch: 1008},
					metadata.PartitionRecord{TopicID: id, Partition: 1, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LeaderEpoch: 8},
				}))
				if !tt.exists {
					must.NoError(t, d.ReplayAll([]metadata.Record{metadata.LogletIDRecord{Next: 3}}))
				}
				l.entries = []consensus.Entry{{Index: 1, Term: 1, Internal: true}}
				l.add(1, 5)
				l.add(2, 0)
				l.add(3, 9)
				l.add(1, 6)
				if last := &l.entries[4]; tt.damaged {
					last.Data = last.Data[:len(last.Data)-1]
				}
				dir, quiet := t.TempDir(), slog.New(slog.DiscardHandler)
				group := StoredGroup{ID: 2, Labels: []Label{{1, id, 0, 7}, {2, id, 1, 7}}}
				if tt.sealed {
					group.Labels[0].Partition = 1
				}
				set, store := NewSet(DefaultConfig(), storeShelf{&shelf{group: group}}, nil, nil, nil, quiet), quarantine.New(l, dir, quiet)
				set.UseAside(store)
				c, p := &set.cleanup, set.process("raft")
				c.matched.Store(d.Snapshot())
				p.errands = make(chan func(), 1)

				err := c.tidy(t.Context(), p, l)
				if got := offsetsAside(t, store, dir); l.end != tt.end || got != tt.aside || len(p.errands) > 0 != tt.restarts {
					t.Fatalf("the log is %q with %q aside and %d restarts, want %q with %q: %v", l.end, got, len(p.errands), tt.end, tt.aside, err)
				}
				stays := tt.exists || tt.damaged
				if runs := c.owesStore(t.Context(), "raft"); runs == stays || (err == nil) != (stays || l.end != "") {
					t.Fatalf("the backend runs for the log: %t, after the error %v", runs, err)
				}
				if err != nil {
					*l = storedLog{entries: l.entries}
					time.Sleep(asidePause)
					if err := c.tidy(t.Context(), p, l); err != nil || l.end != "retired" {
						t.Errorf("the log is %q after the obstacle has gone: %v", l.end, err)
					}
				}
			})
		})
	}
}
