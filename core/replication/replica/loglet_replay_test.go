package replica

import (
	"log/slog"
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/quarantine"
	"github.com/quorate/quorate/test/must"
)

var stoppedCopy = partitiondirs.Copy{Dir: "orders-0", Topic: "orders", TopicID: metadata.UUID{1}}

// stoppedBroker returns the config of a broker that has the records a, b and c of epoch 1 in orders-0, and no checkpoint.
func stoppedBroker(t *testing.T) Config {
	t.Helper()
	cfg := DefaultConfig()
	cfg.DataDir = t.TempDir()
	withStoppedLog(t, cfg, func(l *log.Log) {
		must.NoError(t, salvage(l, slices.Concat(leaderBatch(0, 1, "a"), leaderBatch(1, 1, "b"), leaderBatch(2, 1, "c")), 0, nil))
	})
	return cfg
}

func withStoppedLog(t *testing.T, cfg Config, use func(*log.Log)) {
	t.Helper()
	d, err := newStoppedLogs(cfg, slog.New(slog.DiscardHandler)).openLog(&stoppedCopy)
	must.NoError(t, err)
	use(d.log)
	must.NoError(t, d.log.Close())
}

func TestReplayOnAStoppedBroker(t *testing.T) {
	for name, tt := range map[string]struct {
		batches [][]byte
		end     int64
		aside   []string
	}{
		"the backend continues the log": {batches: [][]byte{leaderBatch(2, 1, "c"), leaderBatch(3, 2, "d")}, end: 4},
		"a later epoch replaces a tail": {batches: [][]byte{leaderBatch(1, 2, "x")}, end: 2, aside: []string{"orders[1 2]"}},
		"a store has repeated an epoch": {batches: [][]byte{leaderBatch(2, 1, "x"), leaderBatch(3, 1, "y")}, end: 3},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, silent := stoppedBroker(t), slog.New(slog.DiscardHandler)
			read := func(sink partitiondirs.Sink) error {
				for _, b := range tt.batches {
					must.NoError(t, sink(stoppedCopy.TopicID, 0, b))
				}
				return nil
			}
			replaced, err := ReplayLoglets(cfg, silent, Replay{Read: read})
			must.NoError(t, err)
			if len(replaced) != len(tt.aside) {
				t.Errorf("the replay reports %+v, want %q", replaced, tt.aside)
			}
			wantAside(t, &Manager{host: &host{aside: quarantine.New(disk.OS{}, cfg.DataDir, silent)}}, tt.aside...)
			withStoppedLog(t, cfg, func(l *log.Log) {
				if l.End() != tt.end {
					t.Errorf("the log ends at %d, want %d", l.End(), tt.end)
				}
			})
		})
	}
}

func TestRepeatedDeletionSetsDisputedRecordsAside(t *testing.T) {
	for disputed, want := range map[bool]int{false: 0, true: 1} {
		cfg, deletion := stoppedBroker(t), partitiondirs.Deletion{Copy: stoppedCopy, Before: 2}
		deletion.Doubtful = disputed
		must.NoError(t, RepeatDeletions(cfg, slog.New(slog.DiscardHandler), []partitiondirs.Deletion{deletion}))
		entries, err := filepath.Glob(filepath.Join(cfg.DataDir, "*-aside"))
		must.NoError(t, err)
		withStoppedLog(t, cfg, func(l *log.Log) {
			if l.Start() != 2 || len(entries) != want {
				t.Errorf("disputed %t: the log starts at %d, and %v are set aside", disputed, l.Start(), entries)
			}
		})
	}
}
