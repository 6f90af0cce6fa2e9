package replica

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/test/must"
)

// A restore's dry run replays nothing, and must still see the records that a power cut has taken from the segments.
func TestSamplesIncludeTheCommitLog(t *testing.T) {
	m, p, _ := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1}, ISR: []int32{1}})
	for _, value := range []string{"a", "b"} {
		_, err := produce(p, AcksAll, value)
		must.NoError(t, err)
	}
	must.NoError(t, p.log.Sync(t.Context(), 2))
	last, err := p.log.Read(1, 2, 1, true)
	must.NoError(t, err)

	crashed := t.TempDir()
	must.NoError(t, os.CopyFS(crashed, os.DirFS(m.cfg.DataDir)))
	must.NoError(t, os.Truncate(logfile.Name(filepath.Join(crashed, "orders-0"), 0, logfile.LogSuffix), 0))
	stopped := testConfig(1, crashed)
	copies, err := partitiondirs.Histories(stopped.DirConfig(), slog.New(slog.DiscardHandler))
	must.NoError(t, err)
	samples := partitiondirs.Samples{"orders-0": {{Offset: 1}}}
	must.NoError(t, samples.Take(stopped.DirConfig(), copies))
	if got, want := samples["orders-0"][0].Fingerprint, log.FingerprintOf(last); !got.Equals(want) {
		t.Errorf("got the fingerprint %d, want %d", got, want)
	}
}
