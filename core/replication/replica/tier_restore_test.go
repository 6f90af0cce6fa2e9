package replica

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/objectstore"
	"github.com/quorate/quorate/core/storage/remotelog"
)

func TestRestoreRollsThePointerForward(t *testing.T) {
	for _, tt := range []struct {
		name      string
		saved     int // batches before the archive
		emptyDisk bool
		end       int64
	}{
		{"an older pointer", 9, false, 41},
		{"no pointer yet", 0, false, 41},
		{"an empty disk", 9, true, 40},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newTieredCluster(t, 1)
			id := c.topic("orders", 1, []int32{1}, tieredSettings...)
			c.write(id, tt.saved)
			c.awaitOffloaded(id)
			archive := c.image.Load()
			c.write(id, 41-tt.saved)
			c.awaitOffloaded(id)
			_, err := c.leader(id).DeleteRecords(t.Context(), 16) // no trailer knows of it
			c.must(err)
			c.await("the sweep", func() bool { return len(c.objects(id)) == 6 })
			c.restore(archive, func() {
				if tt.emptyDisk {
					c.must(os.RemoveAll(c.nodes[1].dir))
				}
			})
			c.write(id, 8)
			c.awaitOffloaded(id)
			c.await("the loss", func() bool { return len(c.nodes[1].m.Tiering().Losses("orders")) == 1 })
			_, err = c.leader(id).DeleteRecords(t.Context(), 16)
			c.must(err)
			c.write(id, 4)
			c.awaitOffloaded(id)
			c.wantOffsets(id, 16, tt.end+12)

			c.restore(archive, func() {}) // the newest chunks are now of an era that the archive does not know
			c.write(id, 1)
			_, err = c.leader(id).DeleteRecords(t.Context(), 16)
			c.must(err)
			c.wantOffsets(id, 16, tt.end+13)
		})
	}
}

// The only surviving log has other records than the store from offset 9 on.
func TestRestorePassesNoChunkThatContradictsTheLog(t *testing.T) {
	c := newTieredCluster(t, 2)
	id := c.topic("orders", 1, []int32{1, 2}, tieredSettings...)
	c.write(id, 9)
	c.awaitOffloaded(id)
	archive := c.image.Load()
	c.nodes[2].halt()
	_, err := produce(c.leader(id), AcksLeader, "only on broker 1")
	c.must(err)
	c.mu.Lock()
	c.cut[[2]int32{1, 2}] = true
	c.mu.Unlock()
	c.commit(metadata.PartitionChangeRecord{TopicID: id, Leader: new(int32(2)), ISR: []int32{2}})
	c.start(2)
	c.write(id, 12)
	c.awaitOffloaded(id)
	c.nodes[2].halt()

	c.restore(archive, func() {})
	c.await("the sweep", func() bool { return c.nodes[1].m.Tiering().Withheld() != "" })
	if end, tiered, objects := c.leader(id).State().End, c.pointer(id).End, len(c.objects(id)); end != 10 || tiered != 8 || objects != 5 {
		t.Errorf("the log ends at %d and its chunks at %d, among %d objects; want 10, 8 and 5", end, tiered, objects)
	}
}

func TestRestoredClusterDeletesOnlyWhatItMay(t *testing.T) {
	c := newTieredCluster(t, 1)
	trimmed, deleted := c.topic("trimmed", 1, []int32{1}, tieredSettings...), c.topic("deleted", 2, []int32{1}, tieredSettings...)
	allow := func(era string) {
		c.commit(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "remote.log.delete.inherited", Value: &era})
	}
	allow("0000000000000001")
	archive := c.image.Load()
	unknown := c.topic("unknown", 3, []int32{1}, tieredSettings...)
	fill := func(ids ...metadata.UUID) {
		for _, id := range ids {
			c.write(id, 9)
			c.awaitOffloaded(id)
		}
	}
	fill(trimmed, deleted, unknown)
	c.must(c.store.Memory.Put(t.Context(), remotelog.Folder(deleted, 0)+"notes.txt", strings.NewReader("an operator's")))
	all := func() []objectstore.Object {
		return slices.Concat(c.objects(trimmed), c.objects(deleted), c.objects(unknown))
	}
	inherited := all()

	c.restore(archive, func() {})
	fill(trimmed, deleted)
	_, err := c.leader(trimmed).DeleteRecords(t.Context(), HighWatermarkOffset)
	c.must(err)
	c.commit(metadata.RemoveTopicRecord{ID: deleted})
	c.await("only the inherited objects to be left", func() bool { return slices.Equal(all(), inherited) && c.nodes[1].m.Tiering().Withheld() != "" })

	allow(c.nodes[1].m.Tiering().Withheld())
	c.await("the sweep", func() bool { return len(c.objects(trimmed)) == 0 && len(c.image.Load().TierPurges()) == 0 })
	if len(c.objects(deleted)) != 1 || len(c.objects(unknown)) != 2 {
		t.Errorf("got %v, want the operator's file and the unknown topic", c.store.Objects(""))
	}
}

// All disks are put back without a restore, so the later chunk looks like a failed upload.
func TestOldDisksDeleteNoChunks(t *testing.T) {
	c := newTieredCluster(t, 1)
	id := c.topic("orders", 1, []int32{1}, tieredSettings...)
	c.write(id, 5)
	c.awaitOffloaded(id)
	c.nodes[1].halt()
	old, copied := c.image.Load(), filepath.Join(c.root, "copy")
	c.must(os.CopyFS(copied, os.DirFS(c.nodes[1].dir)))
	c.start(1)
	c.write(id, 4)
	c.awaitOffloaded(id)
	c.nodes[1].halt()

	c.nodes[1].dir = copied
	c.image.Store(old)
	c.start(1)
	c.write(id, 12)
	c.awaitOffloaded(id)
	for range 2 { // the first may have begun earlier
		sweeps := c.store.sweeps.Load()
		c.elect(id, metadata.NoLeader)
		c.elect(id, 1)
		c.await("a sweep", func() bool { return c.store.sweeps.Load() > sweeps })
	}
	if got := c.objects(id); len(got) != 5 {
		t.Errorf("got %v, want four chunks and one of the forgotten history", got)
	}
}

// The partition takes writes, skips no record, and has all of them again once the object is back.
func TestRestoreWithABadChunk(t *testing.T) {
	for name, bad := range map[string]int{"a missing page": 2, "a truncated newest chunk": 5} {
		t.Run(name, func(t *testing.T) {
			c := newTieredCluster(t, 1)
			id := c.topic("orders", 1, []int32{1}, tieredSettings...)
			archive := c.image.Load()
			c.write(id, 25)
			c.awaitOffloaded(id)
			o := c.objects(id)[bad]
			intact := make([]byte, o.Size)
			c.must(c.store.ReadAt(t.Context(), o.Name, intact, 0))
			c.restore(archive, func() {
				c.must(c.store.Delete(t.Context(), o.Name))
				if bad == 5 {
					c.must(c.store.Put(t.Context(), o.Name, bytes.NewReader(intact[:100])))
				}
			})
			c.write(id, 1)
			c.await("the error", func() bool { return strings.Contains(c.nodes[1].m.Tiering().Status()[0].Err, o.Name) })
			c.must(c.store.Put(t.Context(), o.Name, bytes.NewReader(intact)))
			c.await("the newest chunk", func() bool { return c.pointer(id).End == 24 && len(c.nodes[1].m.Tiering().Losses("")) == 0 })
			c.wantOffsets(id, 0, 26)
		})
	}
}

// The rehearsal uploads the backup's tail, under a leader epoch that is higher than any of production's.
func TestRehearsalHidesNoUploads(t *testing.T) {
	c := newTieredCluster(t, 1)
	id, n := c.topic("orders", 1, []int32{1}, tieredSettings...), c.nodes[1]
	c.write(id, 5)
	c.awaitOffloaded(id)
	archive := c.image.Load()
	c.write(id, 4)
	c.awaitOffloaded(id)
	c.store.down.Store(true)
	c.write(id, 4)
	live, production, rehearsal, backup := c.image.Load(), n.dir, n.dir+"-rehearsal", n.dir+"-backup"
	c.restore(archive, func() {
		c.must(os.CopyFS(rehearsal, os.DirFS(production)))
		c.must(os.CopyFS(backup, os.DirFS(production)))
		n.dir = rehearsal
		c.store.down.Store(false)
	})
	c.await("the rehearsal's upload", func() bool { return c.pointer(id).End == 12 })

	n.halt()
	n.dir, c.eras = production, 1
	c.image.Store(live)
	c.start(1)
	c.write(id, 28)
	c.awaitOffloaded(id)

	c.restore(archive, func() { n.dir, c.eras = backup, 2 })
	c.write(id, 1)
	c.wantOffsets(id, 0, 41)
}
