package replica

import (
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/loglet"
)

// Manager holds every partition that this broker has a replica of. It assembles and runs the package's parts, none of
// which refers back to it.
type Manager struct {
	*host
	partitions *partitionTable
	logs       *partitionLogs
	reconciler *reconciler
	fetches    *fetchService
	following  *following
}

// NewManager returns a manager without partitions; it starts nothing and touches
// no file. cfg must be valid.
//
// brokerEpoch is the epoch of this broker's registration, negative while there is none; images
// are ignored until one contains that registration. If brokerEpoch is nil, every image is
// treated as current. The metrics are registered with reg unless it is nil.
func NewManager(cfg Config, images metadata.Images, peers Peers, isr ISRChanger, brokerEpoch func() int64, log *slog.Logger, reg prometheus.Registerer) *Manager {
	b := &localBroker{cfg: cfg, images: images, brokerEpoch: brokerEpoch, log: log.With("component", "replica"), disk: newDiskFailure(), vitals: unwatched{}}
	if brokerEpoch == nil {
		b.brokerEpoch = func() int64 { return -1 }
	}
	partitions := newPartitionTable(images, b.disk)
	b.space = newDiskSpace(b, partitions, reg)
	b.cfg.limitedFS = b.space.own.FS()
	logs := newPartitionLogs(b, partitions, reg)
	h := &host{
		localBroker: b,
		files:       logs.files,
		dir:         logs.dir,
		aside:       logs.dir.Aside(),
		risks:       logs.dir.LossRisks(),
		checkpoints: &checkpointer{cfg: &b.cfg, partitions: partitions, dir: logs.dir},
		repairs:     newRepairs(logs, reg),
		isr:         newISRUpdater(b, isr, partitions),
		joining:     newPartitionSet[*inSyncReplicas](),
		listeners:   listeners{},
		encoding:    newRecompression(),
		metrics:     newMetrics(partitions, reg),
	}
	fs := newFollowing(b, peers, partitions, h.metrics)
	return &Manager{
		host:       h,
		partitions: partitions,
		logs:       logs,
		reconciler: newReconciler(h, logs, fs, brokerEpoch == nil),
		fetches:    newFetchService(partitions, &h.quotas, h.metrics),
		following:  fs,
	}
}

// OnLeadership registers f to be called when this broker starts a leader epoch for a partition of the
// topic, or stops leading it. The calls for one partition are in order. f must not block or use the
// partition. Register it before the first image.
func (m *Manager) OnLeadership(topicName string, f func(partition int32, leader bool, epoch int32)) {
	m.listeners[topicName] = append(m.listeners[topicName], f)
}

// UseLoglets lets partitions join the loglets of a set, which Run then runs. Call it before the first image.
func (m *Manager) UseLoglets(set *loglet.Set) {
	m.loglets = set
	set.UseSpace(loglet.Space{Gauge: m.space.own, Peers: &m.space.peers})
	set.UseAside(m.aside)
}

// Partition returns this broker's replica. The error is UNKNOWN_TOPIC_ID,
// UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER if the partition has no
// open replica here, or KAFKA_STORAGE_ERROR if the disk failed.
func (m *Manager) Partition(topicID metadata.UUID, partition int32) (*Partition, error) {
	return m.partitions.find(topicID, partition)
}

// StartDeferredSync starts any sync or proposal that AppendOptions.DeferSync has deferred.
func (m *Manager) StartDeferredSync() { m.startDeferredSync() }
