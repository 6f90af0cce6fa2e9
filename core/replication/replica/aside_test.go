package replica

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
)

// wantAside compares the entries, each as its topic and the base offsets of its batches.
func wantAside(t *testing.T, m *Manager, want ...string) {
	t.Helper()
	entries, err := m.aside.List()
	var got []string
	for _, e := range entries {
		page, readErr := m.aside.Read(e, adminrpc.Cursor{})
		var offsets []int64
		for b := range record.Split(page.Batches) {
			offsets = append(offsets, b.BaseOffset())
		}
		got, err = append(got, fmt.Sprint(e.Topic, offsets)), errors.Join(err, readErr)
	}
	slices.Sort(got)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("aside: got %q, %v; want %q", got, err, want)
	}
}

func TestFollowerSetsAsideWhatMayBeCommitted(t *testing.T) {
	type responses = []*kmsg.FetchResponseTopicPartition
	startingAt := func(start int64, code protocol.ErrorCode, resp *kmsg.FetchResponseTopicPartition) *kmsg.FetchResponseTopicPartition {
		resp.LogStartOffset, resp.ErrorCode = start, int16(code)
		return resp
	}
	cut := func(p fixture) responses { return responses{p.divergence(1)} }
	overtaken := func(p fixture) responses {
		return responses{startingAt(9, protocol.OffsetOutOfRange, p.response(0, 9))}
	}
	emptied := func(p fixture) responses { return responses{startingAt(3, protocol.None, p.response(0, 3))} }
	for _, tt := range []struct {
		name, sync string
		mark       int64
		unclean    bool
		leader     func(fixture) responses
		want       string
		kept       int64
	}{
		{"an uncommitted tail", "os", 1, false, cut, "", 1},
		{"below the high watermark", "os", 2, false, cut, "[1 2]", 1},
		{"a stale high watermark after an unclean election", "always", 0, true, cut, "[1 2]", 1},
		{"behind the leader's retention", "always", 3, false, overtaken, "", 0},
		{"behind an unclean leader's retention", "always", 3, true, overtaken, "[0 1 2]", 0},
		{"all deleted by the leader", "always", 3, false, emptied, "", 0},
		{"at an unclean leader's start", "always", 3, true, emptied, "[0 1 2]", 0},
		{"nothing in common with an unclean leader", "always", 3, true, func(p fixture) responses {
			return responses{startingAt(1, protocol.None, p.divergence(1)), startingAt(1, protocol.None, p.response(0, 1))}
		}, "[0 1 2]", 0},
		{"overtaken by a leader that it refused", "always", 3, false, func(p fixture) responses { return append(cut(p), overtaken(p)...) }, "[0 1 2]", 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			asFollower(t, func(t *testing.T, p fixture) {
				p.must(p.receive(p.response(3, tt.mark)))
				p.elect(metadata.NoLeader)
				p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, Leader: new(int32(2)), ISR: []int32{2}, Unclean: tt.unclean})
				for _, resp := range tt.leader(p) {
					if err := p.receive(resp); !errors.Is(err, errDiverged) {
						p.must(err)
					}
				}
				if kept := p.log.End() - p.log.Start(); kept != tt.kept {
					t.Errorf("the log has %d records, want %d", kept, tt.kept)
				}
				if tt.want == "" {
					wantAside(t, p.m)
				} else {
					wantAside(t, p.m, p.topic+tt.want)
				}
			}, "durability.sync", tt.sync, "retention.ms", "-1")
		})
	}
}

func TestExpiredLogIsNotSetAside(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		p.must(p.receive(p.response(3, 3))) // their timestamps are decades old
		p.elect(metadata.NoLeader)
		p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, Leader: new(int32(2)), ISR: []int32{2}, Unclean: true})
		resp := p.response(0, 3)
		resp.LogStartOffset = 3
		p.must(p.receive(resp))
		wantAside(t, p.m)
	})
}

type withoutRoom struct{ disk.FS }

func (withoutRoom) Free(string) (int64, error) { return 0, nil }

type withoutLinks struct{ withoutRoom }

func (withoutLinks) Link(string, string) error { return errors.ErrUnsupported }

func TestFollowerKeepsWhatItCannotSetAside(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		p.must(p.receive(p.response(3, 3)))
		roomy := p.m.aside
		p.m.aside = quarantine.New(withoutLinks{withoutRoom{p.m.cfg.fs()}}, p.m.cfg.DataDir, slog.New(slog.DiscardHandler))
		if err := p.receive(p.divergence(1)); !errors.Is(err, errNotAside) || p.failure.Load() != nil {
			t.Errorf("got %v, want %v and no disk failure", err, errNotAside)
		}
		p.wantOffsets(0, 3, 3)
		p.m.aside = roomy
		pass(asideRetry)
		p.must(p.receive(p.divergence(1)))
		p.wantOffsets(0, 1, 1)
		wantAside(t, p.m, p.topic+"[1 2]")
	}, "durability.sync", "os")
}

// inEveryState runs a test in which the metadata changes while broker 1 is running, stopped or killed.
func inEveryState(t *testing.T, test func(t *testing.T, c *cluster, meanwhile func(change func()))) {
	for name, end := range map[string]func(*cluster){
		"running": nil, "stopped": func(c *cluster) { c.nodes[1].halt() }, "killed": func(c *cluster) { c.kill(1) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testCluster(t, 1, nil)
				test(t, c, func(change func()) {
					if end != nil {
						end(c)
						defer c.start(1)
					}
					change()
				})
			})
		})
	}
}

// kill continues on a copy of an idle broker's directory. The newest records are then only in its commit log.
func (c *cluster) kill(id int32) {
	synctest.Wait()
	n := c.nodes[id]
	if err := os.CopyFS(n.dir+"k", os.DirFS(n.dir)); err != nil {
		c.t.Fatalf("copy: %v", err)
	}
	n.halt()
	n.dir += "k"
}

// rewind replaces the metadata, as a snapshot of another history does.
func (c *cluster) rewind(img *metadata.Image) {
	c.image.Store(img)
	c.commit()
}

func TestRecordedDeletionsLeaveNothing(t *testing.T) {
	inEveryState(t, func(t *testing.T, c *cluster, meanwhile func(func())) {
		deleted, recreated := c.topic("x-deleted", 1, []int32{1}), c.topic("again", 3, []int32{1})
		for _, topic := range []metadata.UUID{deleted, recreated} {
			c.mustProduce(c.on(1, topic), AcksAll, "a")
		}
		meanwhile(func() {
			c.commit(metadata.RemoveTopicRecord{ID: deleted}, metadata.RemoveTopicRecord{ID: recreated})
			c.topic("again", 4, []int32{1})
		})
		c.await("the space is freed", func() bool {
			left, _ := filepath.Glob(filepath.Join(c.nodes[1].dir, "*-0*"))
			return len(left) == 1
		})
		wantAside(t, c.nodes[1].m)
	})
}

func movedTo(topic metadata.UUID, id int32) metadata.PartitionChangeRecord {
	return metadata.PartitionChangeRecord{TopicID: topic, Replicas: []int32{id}, ISR: []int32{id}, Leader: &id, Reassignment: &metadata.Reassignment{}}
}

func movingBack(topic metadata.UUID) metadata.PartitionChangeRecord {
	return metadata.PartitionChangeRecord{TopicID: topic, Replicas: []int32{1, 2}, Reassignment: &metadata.Reassignment{Adding: []int32{1}}}
}

func TestAbsentPartitionIsSetAsideAndComesBack(t *testing.T) {
	inEveryState(t, func(t *testing.T, c *cluster, meanwhile func(func())) {
		before := c.image.Load()
		topic := c.topic("t", 1, []int32{1})
		c.mustProduce(c.on(1, topic), AcksAll, "a")
		c.mustProduce(c.on(1, topic), AcksAll, "b")
		right := c.image.Load()
		meanwhile(func() { c.rewind(before) })
		wantAside(t, c.nodes[1].m, "t[0 1]")

		c.mustProduce(c.on(1, c.topic("t", 2, []int32{1})), AcksAll, "of the other history")
		meanwhile(func() { c.rewind(right) })
		last := c.mustProduce(c.on(1, topic), AcksAll, "c")
		if got := valuesOf(t, c.on(1, topic), last.End); !slices.Equal(got, []string{"a", "b", "c"}) {
			t.Errorf("with the right metadata, the partition has %q", got)
		}
		wantAside(t, c.nodes[1].m, "t[0]")
	})
}

func TestEarlierMoveDoesNotDeleteALaterReplica(t *testing.T) {
	inEveryState(t, func(t *testing.T, c *cluster, meanwhile func(func())) {
		topic := c.topic("t", 1, []int32{1})
		c.nodes[2] = &node{c: c, id: 2, dir: c.root + "/2"}
		c.start(2)
		c.commit(movedTo(topic, 2))
		away := c.image.Load()
		c.commit(movingBack(topic))
		c.commit(movedTo(topic, 1))
		c.mustProduce(c.on(1, topic), AcksAll, "a")
		meanwhile(func() { c.rewind(away) })
		wantAside(t, c.nodes[1].m, "t[0]")

		c.commit(movingBack(topic)) // a new replica, which a later move does delete
		meanwhile(func() { c.commit(movedTo(topic, 2)) })
		wantAside(t, c.nodes[1].m, "t[0]")
	})
}

func TestMoveAfterAnUncleanElectionKeepsTheLostRecords(t *testing.T) {
	inEveryState(t, func(t *testing.T, c *cluster, meanwhile func(func())) {
		topic := c.topic("t", 1, []int32{1})
		c.mustProduce(c.on(1, topic), AcksAll, "a")
		change := movedTo(topic, 2)
		change.Unclean = true
		meanwhile(func() { c.commit(change) })
		wantAside(t, c.nodes[1].m, "t[0]")
	})
}

func TestDamagedTopicIDCostsOnlyTheReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 2, nil)
		topic := c.topic("t", 1, []int32{1, 2})
		a := c.mustProduce(c.on(1, topic), AcksAll, "a")
		c.nodes[2].halt()
		c.fence(2)
		if err := os.WriteFile(filepath.Join(c.nodes[2].dir, "t-0", "partition.metadata"), []byte("?"), 0o600); err != nil {
			t.Fatal(err)
		}
		c.isolate(2, true)
		c.start(2)
		if got := c.nodes[2].m.risks.Of(partitiondirs.PartitionID{TopicID: topic}); got != election.Truncated {
			t.Errorf("the empty replica has the loss risk %v", got)
		}
		c.isolate(2, false)
		c.awaitMark(2, topic, a.End)
		wantAside(t, c.nodes[2].m, "t[0]")
	})
}

func TestCommitLogOutlivesAMissingDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 1, nil)
		topic := c.topic("t", 1, []int32{1})
		c.topic("empty", 2, []int32{1})
		c.mustProduce(c.on(1, topic), AcksAll, "a")
		c.kill(1)
		if err := errors.Join(os.RemoveAll(c.nodes[1].dir+"/t-0"), os.RemoveAll(c.nodes[1].dir+"/empty-0")); err != nil {
			t.Fatal(err)
		}
		for want := range int64(2) {
			c.start(1)
			wantAside(t, c.nodes[1].m, "t[0]")
			if a := c.mustProduce(c.on(1, topic), AcksAll, "b"); a.First != want {
				t.Errorf("the new log continues at %d, want %d", a.First, want)
			}
			c.kill(1)
		}
	})
}

// crampedFS shows no room for a set-aside copy, but enough for a commit log of its own.
type crampedFS struct {
	disk.OS
	free int64
}

func (f crampedFS) Free(dir string) (int64, error) {
	if filepath.Base(dir) == "wal" {
		return f.OS.Free(dir)
	}
	return f.free, nil
}

// twoDisksFS is a crampedFS whose commit log is on another disk.
type twoDisksFS struct{ crampedFS }

func (f twoDisksFS) Link(from, to string) error {
	if dir := filepath.Dir(from); filepath.Base(dir) == "wal" && filepath.Dir(filepath.Dir(to)) != dir {
		return &os.LinkError{Op: "link", Old: from, New: to, Err: syscall.EXDEV}
	}
	return f.OS.Link(from, to)
}

func TestUnsafeTruncateKeepsTheCommitLog(t *testing.T) {
	for name, tt := range map[string]struct {
		fsys disk.FS
		home string
	}{"copied": {disk.OS{}, ""}, "linked": {crampedFS{}, ""}, "on another disk": {twoDisksFS{}, "wal"}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testCluster(t, 1, func(cfg *Config) { cfg.Commit.UnsafeTruncate, cfg.FS = true, tt.fsys })
				// Without a floor, the cramped disk still takes records.
				c.commit(metadata.ConfigRecord{Resource: metadata.ResourceOfBroker(1), Name: "disk.min.free.bytes", Value: new("0")})
				topic := c.topic("t", 1, []int32{1})
				c.mustProduce(c.on(1, topic), AcksAll, "precious")
				wantAside(t, c.nodes[1].m)
				c.kill(1)
				if err := os.Remove(filepath.Join(c.nodes[1].dir, "wal", "checkpoint")); err != nil {
					t.Fatal(err)
				}
				if tt.home != "" {
					c.start(1)
					c.kill(1)
				}
				c.start(1)
				c.mustProduce(c.on(1, topic), AcksAll, "later")
				copies, _ := filepath.Glob(filepath.Join(c.nodes[1].dir, tt.home, "files.*-aside", "*.ring"))
				var content []byte
				for _, path := range copies {
					own, _ := os.ReadFile(path)
					content = append(content, own...)
				}
				if !bytes.Contains(content, []byte("precious")) || bytes.Contains(content, []byte("later")) {
					t.Fatalf("%v do not have just the old record", copies)
				}
				entries, err := c.nodes[1].m.aside.List()
				if err != nil || len(entries) != 1 || entries[0].Bytes < int64(len(content)) {
					t.Fatalf("got %+v, %v; want one entry of %d bytes", entries, err, len(content))
				}
				err = c.nodes[1].m.RemoveAside(entries[0].Name)
				if _, left := os.Stat(filepath.Dir(copies[0])); err != nil || left == nil {
					t.Errorf("the files outlive their entry: %v", err)
				}
			})
		})
	}
}
