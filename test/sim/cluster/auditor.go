package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/metadata"
)

// auditor sees each metadata change at the instant that it commits, and checks the disks of the
// in-sync replicas. It finds a replica that could lose records even if it is never elected.
type auditor struct {
	c      *cluster
	mirror *consensustest.Fake // a copy of the metadata log that no fault affects

	mu     sync.Mutex
	copied int
}

// catchUp copies newly committed entries to the mirror.
func (a *auditor) catchUp() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, e := range a.c.quorum.Entries()[a.copied:] {
		a.mirror.Cluster().AppendRaw(e)
		a.copied++
	}
}

func (a *auditor) run(ctx context.Context) {
	loader := metadata.NewLoader(a.mirror, consensus.Metadata, metadata.DefaultLoaderConfig(), slog.New(slog.DiscardHandler))
	loader.OnImage("auditor", a.audit)
	if err := loader.Run(ctx); err != nil {
		a.c.history.abort(fmt.Errorf("load the metadata log: %w", err))
	}
}

func (a *auditor) audit(before, after *metadata.Image) {
	t, ok := after.Topic(topic)
	if !ok {
		return
	}
	for p := range int32(partitions) {
		was, is := before.Partition(t.ID, p), after.Partition(t.ID, p)
		if was == nil || was.PartitionEpoch == is.PartitionEpoch {
			continue
		}
		a.c.trace.add("metadata", p, "partition %d has leader %d in epoch %d, ISR %v, replicas %v", p, is.Leader, is.LeaderEpoch, is.ISR, is.Replicas)
		a.c.history.led(p, is.LeaderEpoch, is.Leader)
		for _, m := range a.c.machines {
			if id := int32(m.host); slices.Contains(was.ISR, id) || slices.Contains(is.ISR, id) {
				a.auditReplica(m, p)
			}
		}
	}
}

func (a *auditor) auditReplica(m *machine, p int32) {
	if !m.recovered.Load() {
		return // its files may be torn
	}
	log, err := m.drive.entries(filepath.Join(dataDir, fmt.Sprintf("%s-%d", topic, p)))
	if err != nil {
		a.c.history.violate(inSyncIsComplete, p, "partition %d is unreadable on %v: %v", p, m, err)
	}
	if offset, lost, ok := a.c.history.firstMissing(p, log); ok {
		a.c.history.violate(inSyncIsComplete, p, "%v is in the ISR of partition %d without %q at offset %d", m, p, lost.value, offset)
	}
}
