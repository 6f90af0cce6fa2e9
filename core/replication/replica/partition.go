package replica

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// Partition is this broker's replica of a partition. It serves requests from its log, and leaves it to its
// replication to decide who leads and what is committed.
type Partition struct {
	localReplica
	reader   reader
	inSync   *inSyncReplicas
	onLoglet *onLoglet // nil unless a loglet decides; guarded by reconciler.turn
	ended    atomic.Pointer[endedEpoch]

	applied      applied   // guarded by reconciler.turn
	checkpointed int64     // the high watermark on disk; guarded by checkpointer.mu
	synced       syncTimes // for metrics
	markers      markerRetention
	warnedOf     *int64                     // where a future timestamp was last found; owned by logOwner.Review
	meter        atomic.Pointer[topicMeter] // nil until the first traffic
}

func newPartition(h *host, key partitionKey, a assignment) *Partition {
	dir := filepath.Join(h.cfg.DataDir, fmt.Sprintf("%s-%d", a.topic.Name, key.partition))
	p := &Partition{key: key, topic: a.topic.Name, host: h, dir: dir}
	r := &p.localReplica
	r.logger = slog.New((*partitionHandler)(r))
	r.discarder.replica = r
	r.dispute.replica = r
	p.inSync = newInSyncReplicas(r)
	return p
}

// State returns the partition's current state.
func (p *Partition) State() PartitionState {
	s := PartitionState{
		LeaderID:      metadata.NoLeader,
		LeaderEpoch:   -1,
		HighWatermark: p.highWatermark.Load(),
		Start:         p.start(),
		End:           p.log.End(),
		Durable:       p.log.Durable(),
	}
	if l := p.leadership.Load(); l != nil {
		s.Leader, s.LeaderID, s.LeaderEpoch, s.PartitionEpoch = l.mine && !l.withheld, l.leader, l.epoch, l.partitionEpoch
		s.Replicas, s.ISR = l.replicas, l.isr
	}
	return s
}

// leadingForConsumer is like leading, for the epoch that a consumer names.
func (p *Partition) leadingForConsumer(currentEpoch int32) (*leadership, error) {
	l := p.leadership.Load()
	return p.checkLeader(l, l.forConsumer(currentEpoch))
}

// leading returns the leadership if this broker leads in currentEpoch; -1 matches any epoch.
func (p *Partition) leading(currentEpoch int32) (*leadership, error) {
	return p.checkLeader(p.leadership.Load(), currentEpoch)
}
