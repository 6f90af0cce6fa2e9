package stored

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
)

func TestALossOutlastsARestart(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		c.start(consensus.OpenBootstrap)
		c.commit(3, 10)
		old := c.store.backup()
		last := c.commit(1, 10)
		c.settle()
		newest := c.store.backup()
		c.store.restore(old)
		c.wantHalted("has lost the entries")

		c.stop()
		r, before := c.replicas[0], c.store.writes()
		c.wantError(r.open(consensus.OpenRecover), consensus.ErrStoreUnreachable, "has lost the entries")
		c.must(r.open(consensus.OpenJoin))
		_, _, _, err := r.Read(last+1, 100)
		c.wantError(err, consensus.ErrAheadOfLog, "has lost the entries")
		c.settle()
		r.stop()
		c.store.restore(nil)
		c.wantError(r.open(consensus.OpenBootstrap), consensus.ErrGroupNotFound, "no longer has the log")
		if c.store.writes() != before {
			t.Error("a replica has written to the log")
		}

		c.store.restore(newest)
		c.start(consensus.OpenRecover)
		c.commit(1, 10)
		c.settle()
		if files, err := os.ReadDir(r.dir); len(files) > 0 {
			t.Errorf("the store has everything again, but the directory has %v (%v)", files, err)
		}
	})
}

// A replica that never saw the lost entries continues the shortened log, until it is longer than it was.
func TestALogThatHasForked(t *testing.T) {
	for _, elections := range []int{1, 3, keptTerms - 1} {
		inBubble(t, 0, func(c *cluster) {
			c.start(consensus.OpenBootstrap)
			c.commit(3, 10)
			old := c.store.backup()
			c.commit(3, 10)
			c.settle()

			other := &cluster{t: c.t, store: newMemory(1)}
			other.store.restore(old)
			other.replicas = []*replica{{c: other, id: 1}}
			for range elections {
				other.start(consensus.OpenRecover)
				other.commit(50, 10)
				other.stop()
			}
			c.store.restore(other.store.backup())
			c.wantHalted("has lost the entries")
		})
	}
}

// An asynchronous standby of an idle cluster lacks only renewals, and perhaps a snapshot.
func TestLostRenewalsDoNoHarm(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		c.start(consensus.OpenBootstrap)
		last := c.commit(20, 3000)
		old := c.store.backup()
		leader, _ := c.leader()
		c.must(leader.save(last, []byte("state")))
		c.settle()
		c.store.restore(old)
		c.settle()
		c.commit(1, 10)
		time.Sleep(time.Minute)
		for _, r := range c.replicas {
			c.must(r.storeProblem())
			_, _, _, err := r.Read(1, 100) // nothing may be trimmed behind the lost snapshot
			c.must(err)
		}
	})
}

func TestAMissingLogIsNotCreated(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		r := c.replicas[0]
		c.wantError(r.open(consensus.OpenRecover), consensus.ErrGroupNotFound, "no longer has the log")
		c.must(r.open(consensus.OpenJoin))
		c.settle()
		_, _, _, err := r.Read(2, 100) // as a starting node does, to learn whether the store has what it has applied
		c.wantError(err, consensus.ErrAheadOfLog, "no longer has the log")
		c.must(r.storeProblem())
		c.must(r.destroy())
		if c.store.writes() > 0 {
			t.Errorf("a replica has written %q", c.store.keys())
		}
		c.start(consensus.OpenBootstrap)
		c.commit(1, 10)
		c.store.restore(nil)
		c.wantHalted("no longer has the log")
	})
}

func TestAJoinedReplicaOnlyReads(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		c.start(consensus.OpenBootstrap)
		last := c.commit(3, 10)
		c.stop()
		before := c.store.writes()
		c.start(consensus.OpenJoin)
		c.settle()
		if status := c.replicas[0].Status(); status.LastIndex != last || c.store.writes() != before {
			t.Errorf("got %+v after %d writes, want the last index %d and none", status, c.store.writes()-before, last)
		}
	})
}

func TestUnreadableValues(t *testing.T) {
	flip := func(key string, value []byte) []byte { return append([]byte{value[0], value[1] ^ 1}, value[2:]...) }
	remove := func(string, []byte) []byte { return nil }
	newer := func(key string, value []byte) []byte {
		framed := append([]byte{formatVersion + 1}, value[1:len(value)-4]...)
		sum := checksum(key, framed)
		return append(framed, byte(sum>>24), byte(sum>>16), byte(sum>>8), byte(sum))
	}
	open := func(*replica) error { return nil }
	read := func(r *replica) error { _, _, _, err := r.Read(r.Status().LastIndex-2, 100); return err }
	fetch := func(r *replica) error { _, _, err := readSnapshot(r.group); return err }
	for _, tt := range []struct {
		name, keys string
		change     func(string, []byte) []byte
		call       func(*replica) error
		want       error
		words      string
		halts      bool
	}{
		{"a damaged head", "head", flip, open, consensus.ErrStoreUnreachable, "is damaged", false},
		{"a newer head", "head", newer, open, consensus.ErrDataIncompatible, "newer SDK", false},
		{"a damaged chunk", "c-", flip, read, consensus.ErrStoreUnreachable, "is damaged", true},
		{"a missing chunk", "c-", remove, read, consensus.ErrStoreUnreachable, "cannot read entry", true},
		{"a damaged snapshot", "s-", flip, fetch, consensus.ErrSnapshotInvalid, "is damaged", false},
		{"a missing part of the snapshot", "s-", remove, fetch, consensus.ErrStoreUnreachable, "is missing", false},
		{"a missing snapshot", "snapshot", remove, fetch, consensus.ErrStoreUnreachable, "is missing", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inBubble(t, 0, func(c *cluster) {
				c.start(consensus.OpenBootstrap)
				r := c.replicas[0]
				c.must(r.save(c.commit(10, 5000), make([]byte, 40_000)))
				c.commit(5, 5000)
				c.settle()
				c.stop()
				data := c.store.backup()
				for key, v := range data {
					if strings.HasPrefix(key, testPrefix+tt.keys) {
						data[key] = versioned{tt.change(key, v.value), v.version}
					}
				}
				maps.DeleteFunc(data, func(_ string, v versioned) bool { return v.value == nil })
				c.store.restore(data)
				err := r.open(consensus.OpenRecover)
				if err == nil {
					err = tt.call(r)
				}
				c.wantError(err, tt.want, tt.words)
				if errors.Is(err, consensus.ErrStoreUnreachable) && consensus.StoreProblemKindOf(err) != consensus.StoreDamaged {
					t.Errorf("%v has the kind %q", err, consensus.StoreProblemKindOf(err))
				}
				c.settle()
				if tt.halts && !c.reports(consensus.StoreDamaged, tt.words) {
					t.Errorf("the replica reports %v", r.storeProblem())
				}
				if leader, _ := c.ready(); tt.halts && (leader != nil || r.storeProblem() == nil) {
					t.Errorf("the replica leads (%t), and reports %v", leader != nil, r.storeProblem())
				}

				r.stop()
				c.must(r.open(consensus.OpenJoin))
				c.must(r.Retire())
				if left := c.store.keys(); len(left) > 0 {
					t.Errorf("the ended log has left %q", left)
				}
			})
		})
	}
}

// Without a snapshot, the log needs lists of lists of chunks (rule G5).
func TestTheHeadStaysSmall(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		c.start(consensus.OpenBootstrap)
		last := c.commit(listLength*listLength+100, 5000)
		if size := len(c.store.backup()[testPrefix+headName].value); size > 1000 {
			t.Errorf("the head has %d bytes", size)
		}
		c.stop()
		c.start(consensus.OpenRecover) // the next leader sweeps
		leader, _ := c.leader()
		for _, first := range []uint64{1, 500} {
			c.settle()
			for index := first; index <= last; index++ {
				entries, _, _, err := c.replicas[2].Read(index, 1)
				if err != nil || len(entries) != 1 || entries[0].Index != index {
					t.Fatalf("entry %d: got %d entries and %v", index, len(entries), err)
				}
			}
			c.wantNoOrphans(leader, true)
			_ = leader.save(504, nil) // within a list; the second is stale
		}
	})
}

func TestTheLeaderTrimsBehindAFollowersSnapshot(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		c.start(consensus.OpenBootstrap)
		last, state := c.commit(20, 5000), bytes.Repeat([]byte("state"), 10_000)
		c.must(c.replicas[1].save(last, state))
		c.wantError(c.replicas[2].save(last, nil), consensus.ErrSnapshotStale, "")
		c.wantError(c.replicas[2].save(last+1, nil), consensus.ErrInvalidArgument, "")
		c.await("the log to be trimmed", func() bool { return c.replicas[2].Status().FirstIndex == last-4 })
		if m, content, err := readSnapshot(c.replicas[2].group); err != nil || m.Index != last || m.Format != "test" || !bytes.Equal(content, state) {
			t.Errorf("got %+v with %d bytes (%v)", m, len(content), err)
		}
	})
}

// docs/plugins/stores.md gives these figures.
func TestWhatAnIdleLogCosts(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		c.start(consensus.OpenBootstrap)
		c.commit(3, 1000)
		time.Sleep(time.Minute)
		_, before := c.leader()
		m := c.store
		m.locked(func() { m.gets, m.puts, m.putBytes = 0, 0, 0 })
		time.Sleep(100 * time.Second)
		_, term := c.leader()
		m.locked(func() {
			if m.puts > 800 || m.gets > 4000 || m.putBytes > 200*m.puts || term != before {
				t.Errorf("100 s took %d reads, %d writes of %d bytes, and %d elections", m.gets, m.puts, m.putBytes, term-before)
			}
		})
	})
}

// slowChunks takes longer for a chunk than an election does.
type slowChunks struct{ *memory }

func (s slowChunks) Put(ctx context.Context, key string, value []byte, version string) (string, error) {
	if strings.HasPrefix(key, testPrefix+"c-") {
		time.Sleep(1500 * time.Millisecond) // it also ignores ctx, as a request does that has been sent
		ctx = context.WithoutCancel(ctx)
	}
	return s.memory.Put(ctx, key, value, version)
}

func TestSlowChunks(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		c.wrap = func(m *memory) Store { return slowChunks{m} }
		c.start(consensus.OpenBootstrap)
		c.commit(3, 5000) // the leader keeps its term

		leader, term := c.leader()
		leader.Propose(term, make([]byte, 5000), func(consensus.Result) {})
		time.Sleep(100 * time.Millisecond)
		c.must(leader.Retire())
		c.settle()
		if left := c.store.keys(); len(left) > 0 {
			t.Errorf("the ended log has left %q", left)
		}
	})
}

// repeatsPointer has a client library that sends the write of the snapshot's pointer twice.
type repeatsPointer struct{ *memory }

func (s repeatsPointer) Put(ctx context.Context, key string, value []byte, version string) (string, error) {
	if key == testPrefix+snapshotName {
		_, _ = s.memory.Put(ctx, key, value, version) // its answer is lost
	}
	return s.memory.Put(ctx, key, value, version)
}

func TestASnapshotSurvivesAConflictWithItself(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		c.wrap = func(m *memory) Store { return repeatsPointer{m} }
		c.start(consensus.OpenBootstrap)
		c.must(c.replicas[1].save(c.commit(3, 10), []byte("state")))
		c.settle()
		if _, content, err := readSnapshot(c.replicas[2].group); string(content) != "state" {
			t.Errorf("got %q (%v)", content, err)
		}
	})
}

func TestTheLastMemberDeletesTheLog(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		c.start(consensus.OpenBootstrap)
		c.commit(3, 5000)
		for _, r := range c.replicas[:2] {
			c.must(r.destroy())
			c.must(r.open(consensus.OpenJoin)) // a host repeats it after a crash
			c.must(r.destroy())
			c.commit(1, 5000)
		}
		c.must(c.replicas[2].destroy())
		if left := c.store.keys(); len(left) > 0 {
			t.Errorf("the ended log has left %q", left)
		}
	})
}

// Terms may end before their first write. Their no-ops must not make the head too large to write.
func TestEndlessElections(t *testing.T) {
	inBubble(t, 0, func(c *cluster) {
		r := c.replicas[0]
		for range 500 {
			c.must(r.open(consensus.OpenBootstrap))
			c.leader()
			r.stop()
		}
		if !slices.ContainsFunc(c.store.keys(), func(key string) bool { return strings.HasPrefix(key, testPrefix+"c-") }) {
			t.Error("the head keeps every no-op")
		}
	})
}

func TestStart(t *testing.T) {
	for _, tt := range []struct {
		name     string
		maxValue int
		connect  error
		want     error
	}{
		{"an outage", minValueBytes, errBroken, consensus.ErrStoreUnreachable},
		{"a wrong password", minValueBytes, consensus.ErrInvalidArgument, consensus.ErrInvalidArgument},
		{"values that are too small", minValueBytes - 1, nil, consensus.ErrInvalidArgument},
	} {
		connect := func(context.Context, struct{}) (Store, error) { return nil, tt.connect }
		err := New(Driver[struct{}]{MaxValueBytes: tt.maxValue, Connect: connect}).Start(t.Context(), consensus.StartConfig{})
		if !errors.Is(err, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, err, tt.want)
		}
	}
}
