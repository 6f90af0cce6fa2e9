package replica

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
)

const (
	firstSegment   = "00000000000000000000.log"
	checkpointFile = "replication-offset-checkpoint"
	stateFile      = "replica-state"
)

func copyDirectory(t *testing.T, dataDir, from string, to ...string) {
	t.Helper()
	for _, name := range to {
		if err := os.CopyFS(filepath.Join(dataDir, name), os.DirFS(filepath.Join(dataDir, from))); err != nil {
			t.Fatal(err)
		}
	}
}

// wantRecordsIn checks that each pattern matches one directory with a segment that is not empty.
func wantRecordsIn(t *testing.T, dataDir string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		found, _ := filepath.Glob(filepath.Join(dataDir, pattern, firstSegment))
		if len(found) != 1 {
			t.Errorf("%s: got segments %v, want one", pattern, found)
		} else if records, err := os.ReadFile(found[0]); len(records) == 0 {
			t.Errorf("%s is empty: %v", found[0], err)
		}
	}
}

func TestStartRemovesOnlyItsOwnPartitions(t *testing.T) {
	c := testCluster(t, 1, nil)
	kept, deleted := c.topic("t", 1, []int32{1}), c.topic("old", 2, []int32{1})
	c.mustProduce(c.on(1, kept), AcksAll, "a")
	c.mustProduce(c.on(1, deleted), AcksAll, "b")
	c.nodes[1].halt()
	dir := c.nodes[1].dir
	copies := []string{"t-0-20261228", "saved-t-0", "t-0.bak", "t-1", "old-7", ".t-0", "t-0.deleted", ".snapshot/t-0", "damaged-0"}
	copyDirectory(t, dir, "t-0", copies...)
	copyDirectory(t, dir, "old-0", "saved-old-0", "old-1")
	err := errors.Join(
		os.WriteFile(filepath.Join(dir, "damaged-0", "partition.metadata"), []byte("?"), 0o600),
		os.WriteFile(filepath.Join(dir, "notes-1"), nil, 0o600),
		os.Symlink("old-1", filepath.Join(dir, "link-0")),
	)
	if err != nil {
		t.Fatal(err)
	}
	c.commit(metadata.RemoveTopicRecord{ID: deleted})
	for range 2 {
		c.start(1)
		c.await("the deleted partition is removed", func() bool {
			left, _ := filepath.Glob(filepath.Join(dir, "old-0*"))
			return len(left) == 0
		})
		c.nodes[1].halt()
	}
	wantRecordsIn(t, dir, append(copies, "t-0", "saved-old-0", "old-1", "link-0")...)
}

func TestCopyOfTheLastDeletedPartitionSurvives(t *testing.T) {
	c := testCluster(t, 1, nil)
	topic := c.topic("t", 1, []int32{1})
	c.mustProduce(c.on(1, topic), AcksAll, "a")
	c.nodes[1].halt()
	dir := c.nodes[1].dir
	copyDirectory(t, dir, "t-0", "backup")
	c.start(1)
	c.commit(metadata.RemoveTopicRecord{ID: topic})
	c.await("the partition is deleted", func() bool {
		_, err := os.Stat(filepath.Join(dir, "t-0"))
		return errors.Is(err, fs.ErrNotExist)
	})
	c.nodes[1].halt()
	copyDirectory(t, dir, "backup", "t-0")
	c.start(1)
	c.nodes[1].halt()
	wantRecordsIn(t, dir, "t-0")
}

func TestNewPartitionDisplacesWhatHasItsName(t *testing.T) {
	c := testCluster(t, 1, nil)
	topic := c.topic("t", 1, []int32{1})
	c.mustProduce(c.on(1, topic), AcksAll, "a")
	c.nodes[1].halt()
	dir := c.nodes[1].dir
	copyDirectory(t, dir, "t-0", "saved-t-0", "t-1")
	if err := os.WriteFile(filepath.Join(dir, "file-0"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.start(1)
	c.commit(metadata.PartitionRecord{TopicID: topic, Partition: 1, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
	for i, name := range []string{"saved-t", "file"} {
		if a := c.mustProduce(c.on(1, c.topic(name, byte(2+i), []int32{1})), AcksAll, "new"); a.First != 0 {
			t.Errorf("%s begins at offset %d", name, a.First)
		}
	}
	wantRecordsIn(t, dir, "saved-t-0.*-stray", "t-1.*-stray")
}

func TestKeepStrays(t *testing.T) {
	c := testCluster(t, 1, nil)
	assigned, unknown := c.topic("t", 1, []int32{1}), c.topic("unknown", 2, []int32{1})
	c.mustProduce(c.on(1, assigned), AcksAll, "a")
	c.mustProduce(c.on(1, unknown), AcksAll, "b")
	c.nodes[1].halt()
	dir := c.nodes[1].dir
	if err := partitiondirs.KeepStrays(dir); err != nil {
		t.Fatal(err)
	}
	c.commit(metadata.RemoveTopicRecord{ID: unknown})
	for range 2 {
		c.start(1)
		c.mustProduce(c.on(1, assigned), AcksAll, "c")
		c.nodes[1].halt()
		wantRecordsIn(t, dir, "t-0", "unknown-0")
	}

	// It applies to one start only.
	c.commit(metadata.RemoveTopicRecord{ID: assigned})
	c.start(1)
	c.await("the deleted partition is removed", func() bool {
		left, _ := filepath.Glob(filepath.Join(dir, "t-0*"))
		return len(left) == 0
	})
	wantRecordsIn(t, dir, "unknown-0")
}

// A partition with another topic's id is kept, because its partition.metadata may merely be damaged.
func TestPartitionOfAnotherTopicIsSetAside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 2, nil)
		topic := c.topic("orders", 1, []int32{1, 2})
		a := c.mustProduce(c.on(1, topic), AcksAll, "a", "b")
		c.nodes[2].halt()
		dir := filepath.Join(c.nodes[2].dir, "orders-0")
		log := filepath.Join(dir, "00000000000000000000.log")
		records, err := os.ReadFile(log)
		if err != nil || len(records) == 0 {
			t.Fatalf("%d bytes of records, %v", len(records), err)
		}
		other := metadata.UUID{1: 64}
		if err := os.WriteFile(filepath.Join(dir, "partition.metadata"), fmt.Appendf(nil, "version: 0\ntopic_id: %s\n", base64.RawURLEncoding.EncodeToString(other[:])), 0o600); err != nil {
			t.Fatal(err)
		}
		c.start(2)
		c.awaitMark(2, topic, a.End)
		aside, err := filepath.Glob(dir + ".*-stray/00000000000000000000.log")
		if err != nil || len(aside) != 1 {
			t.Fatalf("set aside: %v, %v", aside, err)
		}
		if kept, err := os.ReadFile(aside[0]); err != nil || string(kept) != string(records) {
			t.Errorf("%d bytes were kept of %d, %v", len(kept), len(records), err)
		}
	})
}
