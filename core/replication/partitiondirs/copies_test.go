package partitiondirs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// A restore that skipped the broker's own partition would drop its records from the commit log.
func TestCopiesRefusesOwnPartitionWithDamagedTopicID(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "orders-0"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "orders-0", logfile.MetadataFile), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	if copies, err := Copies(disk.OS{}, dir); err != nil || len(copies) > 0 {
		t.Errorf("an operator's directory: got %v, %v; want it ignored", copies, err)
	}
	if err := writeCheckpoint(disk.OS{}, dir, HighWatermarks{{"orders", 0, metadata.UUID{1}}: 5}); err != nil {
		t.Fatal(err)
	}
	if _, err := Copies(disk.OS{}, dir); err == nil || !strings.Contains(err.Error(), "orders-0") {
		t.Errorf("the broker's own directory: got %v, want an error that names it", err)
	}
}
