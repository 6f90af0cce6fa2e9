package replica

import (
	"log/slog"
	"time"

	"github.com/quorate/quorate/core/metadata"
)

// Partition is this broker's replica of a partition. It serves requests and applies metadata; its parts
// own the replication and background work.
//
// Producers and consumers do not wait for its mutex to append or read. They load the leadership and the
// high watermark, and the log orders appends and refuses those from an old epoch.
type Partition struct {
	localReplica

	leader   leaderRole   // tracks followers, advances the high watermark and proposes ISR changes
	follower followerRole // copies the leader's log and reports what is durable

	applied      applied   // guarded by Manager.turn
	checkpointed int64     // the high watermark on disk; guarded by Manager.checkpointing
	synced       syncTimes // for metrics
	markers      markerRetention
}

func (m *Manager) newPartition(key partitionKey, a assignment) *Partition {
	p := &Partition{localReplica: localReplica{key: key, topic: a.topic.Name, m: m, dir: m.partitionDir(a.topic.Name, key.partition)}}
	r := &p.localReplica
	r.logger = slog.New((*partitionHandler)(r))
	p.leader, p.follower = leaderRole{localReplica: r}, followerRole{localReplica: r}
	return p
}

// State returns the partition's current state.
func (p *Partition) State() PartitionState {
	s := PartitionState{
		LeaderID:      metadata.NoLeader,
		LeaderEpoch:   -1,
		HighWatermark: p.highWatermark.Load(),
		Start:         p.log.Start(),
		End:           p.log.End(),
		Durable:       p.log.Durable(),
	}
	if l := p.leadership.Load(); l != nil {
		s.Leader, s.LeaderID, s.LeaderEpoch, s.PartitionEpoch = l.mine, l.leader, l.epoch, l.partitionEpoch
		s.Replicas, s.ISR = l.replicas, l.isr
	}
	return s
}

// retire makes the partition refuse requests and wakes its waiters.
func (p *Partition) retire() {
	p.mu.Lock()
	p.leader.track(p.leadership.Swap(nil), nil, time.Time{})
	p.mu.Unlock()
	p.wakeAll()
}
