package partitiondirs

import (
	"log/slog"
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/test/must"
)

// idleRemover leaves the directories for the test to find.
type idleRemover struct{}

func (idleRemover) Remove(string)    {}
func (idleRemover) RemoveLeftovers() {}

func TestStartupScan(t *testing.T) {
	const inPlace, deleted, setAside = "orders-0", "*-delete", "orders-0.*-stray"
	id := ordersKey.TopicID
	tests := []struct {
		name            string
		records         []metadata.Record
		onDisk          metadata.UUID
		own, keepStrays bool
		want            string // where the records end up
	}{
		{name: "assigned", records: ordersOn(thisBroker, 0), onDisk: id, own: true, want: inPlace},
		{name: "assigned, with another topic id", records: ordersOn(thisBroker, 0), onDisk: metadata.UUID{2}, want: setAside},
		{name: "deleted", records: deletionOf(id), onDisk: id, own: true, want: deleted},
		{name: "deleted, but not the broker's own", records: deletionOf(id), onDisk: id, want: inPlace},
		{name: "deleted, but strays are kept", records: deletionOf(id), onDisk: id, own: true, keepStrays: true, want: inPlace},
		{name: "unknown", onDisk: id, own: true, want: setAside},
		{name: "unknown, and not the broker's own", onDisk: id, want: inPlace},
		{name: "assigned elsewhere without a move", records: ordersOn(2, 0), onDisk: id, own: true, want: setAside},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir, img := t.TempDir(), imageOf(t, tt.records...)
			partitionOnDisk(t, dir, inPlace, &tt.onDisk)
			if tt.own {
				must.NoError(t, writeCheckpoint(disk.OS{}, dir, HighWatermarks{ordersKey: 0}))
			}
			if tt.keepStrays {
				must.NoError(t, KeepStrays(dir))
			}
			assigned := map[PartitionID]Assignment{}
			if p := img.Partition(id, 0); p != nil && p.Leader == thisBroker {
				assigned[ordersKey.id()] = Assignment{Topic: ordersKey.Topic, Partition: p}
			}
			cfg := Config{BrokerID: thisBroker, DataDir: dir, FS: disk.OS{}, Commit: CommitConfig(dir, wal.DefaultCommitConfig())}
			cfg.Commit.SegmentBytes, cfg.Commit.QueueBytes = 64<<10, 1<<20
			d := New(cfg, slices.Values([]OpenLog{}), idleRemover{}, slog.New(slog.DiscardHandler), nil)
			must.NoError(t, d.Prepare(img, assigned))
			must.NoError(t, d.Committer().Close())
			if found, _ := filepath.Glob(filepath.Join(dir, tt.want, "*.log")); len(found) != 1 {
				names, _ := cfg.FS.ReadDir(dir)
				t.Errorf("got %v, want the segment in %s", names, tt.want)
			}
		})
	}
}
