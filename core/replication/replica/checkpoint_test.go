package replica

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/disk"
)

func TestHighWatermarkSurvivesARestart(t *testing.T) {
	c := testCluster(t, 1, nil)
	topic := c.topic("orders", 1, []int32{1})
	c.mustProduce(c.on(1, topic), AcksAll, "a", "b")
	c.nodes[1].halt()
	marks, err := partitiondirs.ReadCheckpoint(disk.OS{}, c.nodes[1].dir)
	if got := marks[partitiondirs.Key{Topic: "orders", TopicID: topic}]; err != nil || got != 2 {
		t.Errorf("checkpoint says %d, %v; want 2", got, err)
	}
	c.fence(1)
	c.start(1)
	if got := c.on(1, topic).State().HighWatermark; got != 2 {
		t.Errorf("high watermark is %d, want 2", got)
	}
}

// The checkpoint is written only after a change.
func TestUnchangedCheckpointIsNotWritten(t *testing.T) {
	c := testCluster(t, 1, func(cfg *Config) { cfg.CheckpointInterval = time.Hour })
	topic := c.topic("orders", 1, []int32{1})
	c.mustProduce(c.on(1, topic), AcksAll, "a")
	m := c.nodes[1].m
	path := filepath.Join(m.cfg.DataDir, checkpointFile)
	written := func() bool {
		t.Helper()
		_ = os.Remove(path) // it may not exist yet
		if err := m.checkpoints.write(); err != nil {
			t.Fatal(err)
		}
		_, err := os.Stat(path)
		return err == nil
	}
	if !written() {
		t.Error("the first checkpoint was not written")
	}
	if written() {
		t.Error("an unchanged checkpoint was rewritten")
	}
	c.mustProduce(c.on(1, topic), AcksAll, "b")
	if !written() {
		t.Error("no checkpoint was written after the high watermark moved")
	}
	c.topic("payments", 2, []int32{1})
	if !written() {
		t.Error("no checkpoint was written after a partition was added")
	}
}

func TestFailedCheckpointIsWrittenAgain(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		p.must(p.m.checkpoints.write())
		p.write(batchOf("a"))
		path := filepath.Join(p.m.cfg.DataDir, checkpointFile)
		p.must(os.Remove(path))
		p.must(os.Mkdir(path, 0o700))
		if p.m.checkpoints.write() == nil {
			t.Fatal("a checkpoint has replaced a directory")
		}
		p.must(os.Remove(path))
		p.must(p.m.checkpoints.write())
		if marks, err := partitiondirs.ReadCheckpoint(p.m.cfg.fs(), p.m.cfg.DataDir); err != nil || marks[p.dirKey()] != 1 {
			t.Errorf("the checkpoint has %v, %v; want 1", marks, err)
		}
	})
}

// A recreated topic starts at high watermark 0, even if the broker crashes before its next checkpoint.
func TestHighWatermarkOfADeletedTopicIsNotInherited(t *testing.T) {
	c := testCluster(t, 2, func(cfg *Config) { cfg.ReplicaLagTimeMax, cfg.CheckpointInterval = time.Hour, time.Hour })
	old := c.topic("orders", 1, []int32{1, 2})
	c.mustProduce(c.on(1, old), AcksAll, "a", "b", "c", "d")
	if err := c.nodes[1].m.checkpoints.write(); err != nil {
		t.Fatal(err)
	}
	before, err := os.ReadFile(filepath.Join(c.nodes[1].dir, checkpointFile))
	if err != nil {
		t.Fatal(err)
	}
	c.commit(metadata.RemoveTopicRecord{ID: old})
	c.isolate(2, true)
	topic := c.topic("orders", 2, []int32{1, 2})
	c.mustProduce(c.on(1, topic), AcksLeader, "x", "y") // not committed: broker 2 does not have them
	c.nodes[1].halt()
	if err := os.WriteFile(filepath.Join(c.nodes[1].dir, checkpointFile), before, 0o600); err != nil {
		t.Fatal(err)
	}
	c.start(1)
	if s := c.on(1, topic).State(); s.HighWatermark != 0 || s.End != 2 {
		t.Errorf("high watermark is %d of %d, want 0 of 2", s.HighWatermark, s.End)
	}
}

func TestMetrics(t *testing.T) {
	reg := prometheus.NewRegistry()
	m, _, _ := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1}}, "min.insync.replicas", "2")
	newMetrics(m.partitions, reg)
	want := `
# HELP quorate_replica_leaders Partitions led here.
# TYPE quorate_replica_leaders gauge
quorate_replica_leaders 1
# HELP quorate_replica_under_min_isr_partitions Partitions led here that refuse acks=all.
# TYPE quorate_replica_under_min_isr_partitions gauge
quorate_replica_under_min_isr_partitions 1
# HELP quorate_replica_under_replicated_partitions Partitions led here with replicas out of sync.
# TYPE quorate_replica_under_replicated_partitions gauge
quorate_replica_under_replicated_partitions 1
`
	err := testutil.GatherAndCompare(reg, strings.NewReader(want), "quorate_replica_leaders", "quorate_replica_under_min_isr_partitions", "quorate_replica_under_replicated_partitions")
	if err != nil {
		t.Error(err)
	}
}

func TestConfigValidate(t *testing.T) {
	valid := DefaultConfig()
	valid.DataDir = "data"
	tests := []struct {
		name    string
		change  func(*Config)
		wantErr string
	}{
		{name: "defaults", change: func(*Config) {}},
		{name: "no directory", change: func(c *Config) { c.DataDir = "" }, wantErr: "data directory is empty"},
		{name: "maximum back-off below the minimum", change: func(c *Config) { c.BackoffMax = 1 }, wantErr: "below the minimum"},
		{name: "no sync parallelism", change: func(c *Config) { c.SyncParallel = 0 }, wantErr: "sync parallelism is 0"},
		{name: "no lag", change: func(c *Config) { c.ReplicaLagTimeMax = 0 }, wantErr: "replica lag time is 0s"},
		{name: "log", change: func(c *Config) { c.Log.SegmentBytes = 0 }, wantErr: "segment bytes"},
		{name: "commit log", change: func(c *Config) { c.Commit.QueueBytes = 0 }, wantErr: "commit log"},
		{name: "constant back-off", change: func(c *Config) { c.BackoffMax = c.BackoffMin }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := valid
			tt.change(&c)
			err := c.Validate()
			if (err == nil) != (tt.wantErr == "") || err != nil && !strings.Contains(err.Error(), tt.wantErr) {
				t.Errorf("error is %v, want %q", err, tt.wantErr)
			}
		})
	}
}
