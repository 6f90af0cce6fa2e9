package quarantine

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/test/must"
)

func TestBackendLogsWithoutRecords(t *testing.T) {
	const before = ".before-1799174857457171390"
	for file, want := range map[string]int{
		"etcd-raft" + before + "/0001.wal":                     1,
		"pg@topics/current" + before + "/data/META.json":       1,
		"etcd-raft@topics/current" + before + "/data/0001.wal": 0,
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, backendsDir, file)
		must.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("x"), 0o600))
		store := New(disk.OS{}, dir, slog.New(slog.DiscardHandler))
		metrics := make(chan prometheus.Metric, 2)
		store.Collect(metrics)
		var alarming dto.Metric
		must.NoError(t, (<-metrics).Write(&alarming))
		if got := int(alarming.GetGauge().GetValue()); got != 1-want {
			t.Errorf("%s: quorate_aside_entries is %d, want %d", file, got, 1-want)
		}
		entries, err := store.List()
		if sum := adminrpc.Summarize(entries); err != nil || sum.Entries != 1 || sum.NoRecords != want {
			t.Errorf("%s: got %+v, %v; want %d without records", file, sum, err, want)
		}
	}
}
