package replica

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
)

func TestFailedDiskIsFinal(t *testing.T) {
	c := testCluster(t, 1, nil)
	topic := c.topic("orders", 1, []int32{1})
	p, n := c.on(1, topic), c.nodes[1]
	a, err := produce(p, AcksAll, "a")
	if err != nil {
		t.Fatal(err)
	}
	disk := errors.New("input/output error")
	p.fail(disk)
	n.dead.Store(true)
	if err := <-n.done; !errors.Is(err, disk) {
		t.Errorf("Run: %v, want %v", err, disk)
	}
	_, err = produce(p, AcksLeader, "b")
	wantCode(t, err, protocol.KafkaStorageError)
	_, err = p.Read(readAt(0))
	wantCode(t, err, protocol.KafkaStorageError)
	_, err = p.ReadLocal(0, 1)
	wantCode(t, err, protocol.KafkaStorageError)
	wantCode(t, p.AwaitAcks(t.Context(), a, AcksAll), protocol.KafkaStorageError)
}

// TestFailedCommitIsNeverAcknowledged breaks the commit log's disk while an append is pending.
// Run is not called: it would retire every partition on the failure, and NOT_LEADER_OR_FOLLOWER
// would then hide what the storage does.
func TestFailedCommitIsNeverAcknowledged(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		other, fsys := p.sibling(), p.m.cfg.FS.(*faultFS)
		p.write(batchOf("before"))
		release := fsys.hold()
		defer release()
		a, err := produce(p.Partition, AcksAll, "a")
		p.must(err)
		disk := errors.New("input/output error")
		fsys.breakDisk(disk)
		release()
		p.chores.Sync(t.Context())

		// The failure is permanent, even if the disk recovers and the sync is tried again.
		fsys.breakDisk(nil)
		p.chores.Sync(t.Context())
		for _, acks := range []int16{AcksAll, AcksLeader} {
			wantCode(t, p.AwaitAcks(t.Context(), a, acks), protocol.KafkaStorageError)
			for _, partition := range []fixture{p, other} {
				_, err = produce(partition.Partition, acks, "b")
				wantCode(t, err, protocol.KafkaStorageError)
			}
		}
		if err := other.log.Err(); !errors.Is(err, disk) || other.log.Durable() != 0 {
			t.Errorf("the other partition's log: error %v, durable %d; want %v and 0", err, other.log.Durable(), disk)
		}
		if p.State().HighWatermark != 1 || p.log.Durable() != 1 {
			t.Errorf("high watermark %d, durable %d; want 1", p.State().HighWatermark, p.log.Durable())
		}
	})
}

func TestFailedCommitStopsTheManager(t *testing.T) {
	fsys := &faultFS{}
	c := testCluster(t, 1, func(cfg *Config) { cfg.FS = fsys })
	p, n := c.on(1, c.topic("orders", 1, []int32{1})), c.nodes[1]
	c.mustProduce(p, AcksAll, "before")
	release := fsys.hold()
	defer release()
	a, err := produce(p, AcksAll, "a")
	if err != nil {
		t.Fatal(err)
	}
	disk := errors.New("input/output error")
	fsys.breakDisk(disk)
	release()
	n.dead.Store(true)
	if err := <-n.done; !errors.Is(err, disk) || !errors.Is(err, log.ErrFailed) {
		t.Errorf("Run: %v, want %v", err, disk)
	}
	if err := p.AwaitAcks(t.Context(), a, AcksLeader); err == nil || p.State().HighWatermark != 1 {
		t.Errorf("got %v and high watermark %d, want an error and 1", err, p.State().HighWatermark)
	}
}

// TestFailedReconfigurationIsFinal takes the log's files away before a stricter topic
// setting has them synced.
func TestFailedReconfigurationIsFinal(t *testing.T) {
	m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1}, ISR: []int32{1}}, "durability.sync", "os")
	if _, err := produce(p, AcksLeader, "a"); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(p.dir); err != nil {
		t.Fatal(err)
	}
	old := imgs.Current()
	r := metadata.ConfigResource{Type: metadata.TopicResource, Name: "orders"}
	imgs.replay(t, metadata.ConfigRecord{Resource: r, Name: "durability.sync", Value: new("always")})
	m.OnImage(old, imgs.Current())
	if err := p.failure.Load(); err == nil || !errors.Is(*err, log.ErrFailed) {
		t.Error("the partition has not failed")
	}
}

func TestLogErrors(t *testing.T) {
	_, p, _ := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1}, ISR: []int32{1}})
	refused := protocol.Errorf(protocol.OutOfOrderSequenceNumber, "sequence 3 after 1")
	wantCode(t, p.logError("append to", fmt.Errorf("append: %w", refused)), protocol.OutOfOrderSequenceNumber)
	if p.failure.Load() != nil {
		t.Fatal("a refused append counts as a failed disk")
	}
	wantCode(t, p.logError("append to", errors.New("no space left on device")), protocol.KafkaStorageError)
	if p.failure.Load() == nil {
		t.Error("a failed write does not count as a failed disk")
	}
}

// A follower outside the ISR does not apply retention.
func TestFollowerRetention(t *testing.T) {
	m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1}},
		"segment.bytes", "100", "retention.bytes", "1")
	for range 3 {
		if _, err := produce(p, AcksLeader, "of a batch that fills its segment, and more than that"); err != nil {
			t.Fatal(err)
		}
	}
	p.chores.Sync(t.Context())
	for _, tt := range []struct {
		isr  []int32
		want int64
	}{{[]int32{2}, 0}, {[]int32{1, 2}, 3}} {
		imgs.replay(t, metadata.PartitionChangeRecord{TopicID: p.key.topic, Leader: new(int32(2)), ISR: tt.isr})
		m.OnImage(nil, imgs.Current())
		p.chores.Retain(t.Context())
		if got := p.State().Start; got != tt.want {
			t.Errorf("with ISR %v the log starts at %d, want %d", tt.isr, got, tt.want)
		}
	}
}

func TestRetentionKeepsWhatIsNotCommitted(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		for range 10 {
			p.write(batchOf("two records", "in a batch that fills its segment"))
		}
		p.inSync.leader.followerFetched(p.leadership.Load(), replicaAt(2, 10), time.Now())
		p.chores.Retain(t.Context())
		p.wantOffsets(10, 10, 20)
	}, "segment.bytes", "100", "retention.bytes", "1")
}

func TestLogDir(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		p.write(batchOf("a"))
		p.sibling()
		dir, err := p.m.LogDir()
		want := []LogSize{{"orders", 0, int64(len(batchOf("a"))), 0}, {"orders", 1, 0, 0}}
		if err != nil || !slices.Equal(dir.Logs, want) || dir.Usable < 1<<20 || dir.Usable > dir.Total {
			t.Errorf("got %+v, %v; want logs %v on a disk with free space", dir, err, want)
		}
		p.fail(errors.New("input/output error"))
		_, err = p.m.LogDir()
		wantCode(t, err, protocol.KafkaStorageError)
	})
	if got := (&Manager{host: &host{localBroker: &localBroker{cfg: Config{DataDir: "data"}}}}).LogDirPath(); !filepath.IsAbs(got) {
		t.Errorf("path %q is not absolute", got)
	}
}

func TestOpenFilesDefaultToHalfTheLimit(t *testing.T) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	for set, want := range map[int]int{7: 7, 0: int(min(limit.Cur/2, math.MaxInt32))} {
		if got := (Config{MaxOpenFiles: set}).maxOpenFiles(); got != want {
			t.Errorf("set to %d: got %d, want %d", set, got, want)
		}
	}
}

func TestFailedFlushFailsThePartition(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		_, err := produce(p.Partition, AcksLeader, "a")
		p.must(err)
		p.must(os.RemoveAll(p.dir))
		p.chores.Sync(t.Context())
		_, err = p.Read(readAt(0))
		wantCode(t, err, protocol.KafkaStorageError)
	}, "durability.sync", "os")
}

func TestRetentionAndCheckpointsRunPeriodically(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		p.background(p.m.logs.runHousekeeping)
		p.background(p.m.checkpoints.run)
		for end := int64(1); end <= 2; end++ {
			p.write(batchOf("from 1970"))
			pass(p.m.cfg.RetentionInterval + time.Second) // longer than CheckpointInterval
			p.wantOffsets(end, end, end)
			if marks, err := partitiondirs.ReadCheckpoint(p.m.cfg.fs(), p.m.cfg.DataDir); err != nil || marks[p.dirKey()] != end {
				t.Errorf("the checkpoint has %v, %v; want %d", marks, err, end)
			}
		}
	})
}

func TestFailureToDeleteSegmentsFailsThePartition(t *testing.T) {
	for name, remove := range map[string]func(fixture){
		"retention": func(p fixture) { p.chores.Retain(p.t.Context()) },
		"DeleteRecords": func(p fixture) {
			_, err := p.DeleteRecords(t.Context(), 1)
			p.must(err)
			p.background(p.m.logs.runHousekeeping)
		},
	} {
		t.Run(name, func(t *testing.T) {
			asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
				p.write(batchOf("a"), batchOf("b"))
				synctest.Wait()
				p.m.cfg.FS.(*faultFS).removeErr = syscall.EIO
				remove(p)
				_, err := p.Read(readAt(2))
				wantCode(t, err, protocol.KafkaStorageError)
			}, "segment.bytes", "100")
		})
	}
}

func TestTopicNameMustBeADirectoryName(t *testing.T) {
	for name, want := range map[string]protocol.ErrorCode{".hidden": protocol.None, "..": protocol.KafkaStorageError, "a/b": protocol.KafkaStorageError} {
		asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
			id := metadata.UUID{2}
			p.publish(metadata.TopicRecord{Name: name, ID: id}, metadata.PartitionRecord{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
			_, err := p.m.Partition(id, 0)
			wantCode(t, err, want)
		})
	}
}

// Saving costs in proportion to all logs, so it is reserved for a log that has something to recover.
func TestOpeningLogsSavesTheRecoveryPoints(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		var saves atomic.Int32
		p.write(batchOf("a"))
		synctest.Wait()
		p.m.cfg.FS.(*faultFS).renaming = func(to string) {
			if filepath.Base(to) == "checkpoint" {
				saves.Add(1)
			}
		}
		p.sibling()
		if saves.Load() != 0 {
			t.Error("the recovery points were saved for an empty log")
		}
		p.must(p.m.reconciler.close())
		saves.Store(0)
		m := NewManager(p.m.cfg, p.images, nil, nil, nil, p.m.log, nil)
		defer func() { p.must(m.reconciler.close()) }()
		m.OnImage(nil, p.images.Current())
		if saves.Load() != 2 { // opening the commit log saves them too
			t.Errorf("the recovery points were saved %d times at startup, want 2", saves.Load())
		}
	})
}
