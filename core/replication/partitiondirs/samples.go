package partitiondirs

import (
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
)

// Samples holds samples of a broker's copies, by directory.
type Samples map[string][]log.Sample

// Take sets the fingerprints from a stopped broker's copies, including the records that only its commit log has. It changes
// nothing on the disk.
func (s Samples) Take(cfg Config, copies []Copy) error {
	if len(s) == 0 {
		return nil
	}
	inUse := InUse(copies)
	_ = wal.Peek(cfg.FS, cfg.Commit, func(o wal.Owner, batches []byte) { // Histories has reported a failure
		if c := inUse[PartitionID{o.TopicID, o.Partition}]; c != nil {
			takeSamples(s[c.Dir], batches)
		}
	})
	for dir, samples := range s {
		if err := log.ReadSamples(cfg.FS, filepath.Join(cfg.DataDir, dir), samples); err != nil {
			return fmt.Errorf("read the batches of %s: %w", dir, err)
		}
	}
	return nil
}

func takeSamples(samples []log.Sample, batches []byte) {
	for b, err := range record.Split(batches) {
		if err != nil {
			return
		}
		for i := range samples {
			samples[i].Take(b)
		}
	}
}
