package replica

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/replication/replica/housekeeping"
	"github.com/quorate/quorate/core/replication/replica/repair"
	"github.com/quorate/quorate/core/storage/aside"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/pagecache"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol"
)

// Manager holds every partition that this broker has a replica of.
type Manager struct {
	cfg         Config
	images      metadata.Images
	peers       Peers
	isr         ISRChanger
	brokerEpoch func() int64
	log         *slog.Logger
	metrics     *metrics
	meters      meters
	files       *filecache.Cache
	pages       *pagecache.Manager    // nil if it is turned off
	registerer  prometheus.Registerer // may be nil

	// turn is held while the partitions are reconciled with an image. It is a channel rather than a
	// mutex because logs are opened under it.
	turn          chan struct{}
	adopted       bool          // an image has contained this broker's registration; guarded by turn
	ready         chan struct{} // closed once adopted and open
	closed        bool          // guarded by turn
	listeners     map[string][]func(partition int32, leader bool, epoch int32)
	checkpointing sync.Mutex              // taken after a partition's mutex
	checkpointed  *partitionMap           // the partitions in the last checkpoint; guarded by checkpointing
	marks         map[checkpointKey]int64 // from the last run, until the logs are open; guarded by turn
	tenancy       *tenancy                // nil until the first image; guarded by turn
	newcomers     *newcomers
	assignments   assignments // guarded by turn

	partitions  atomic.Pointer[partitionMap]
	opened      atomic.Bool                   // the logs of the first image are open
	committer   atomic.Pointer[wal.Committer] // nil until the first image
	aside       *aside.Store
	housekeeper *housekeeping.Keeper
	repairs     Repairs
	following   *following
	doubts      *doubts
	leaderless  *leaderless
	quotas      quotas
	encoding    recompression
	isrChanges  *partitionSet[*leaderRole]
	delayed     *partitionSet[*leaderRole] // see isr.Decision.Delayed
	recalls     recalls
	loglets     *loglet.Set                    // nil if the broker offers no backend
	joining     *partitionSet[*inSyncReplicas] // see runJoins

	broken  chan error // the first disk failure
	storage atomic.Bool
}

type partitionMap = trie.Map[partitionKey, *Partition]

// NewManager returns a manager without partitions; it starts nothing and touches
// no file. cfg must be valid.
//
// brokerEpoch is the epoch of this broker's registration, negative while there is none; images
// are ignored until one contains that registration. If brokerEpoch is nil, every image is
// treated as current. The metrics are registered with reg unless it is nil.
func NewManager(cfg Config, images metadata.Images, peers Peers, isr ISRChanger, brokerEpoch func() int64, log *slog.Logger, reg prometheus.Registerer) *Manager {
	m := &Manager{
		cfg:         cfg,
		images:      images,
		peers:       peers,
		isr:         isr,
		brokerEpoch: brokerEpoch,
		log:         log.With("component", "replica"),
		turn:        make(chan struct{}, 1),
		recalls:     recalls{by: map[int32]chan struct{}{}},
		ready:       make(chan struct{}),
		listeners:   map[string][]func(int32, bool, int32){},
		following:   newFollowing(),
		encoding:    newRecompression(),
		isrChanges:  newPartitionSet[*leaderRole](),
		delayed:     newPartitionSet[*leaderRole](),
		joining:     newPartitionSet[*inSyncReplicas](),
		broken:      make(chan error, 1),
		registerer:  reg,
		files:       filecache.New(cfg.maxOpenFiles()),
	}
	m.pages = pagecache.New(cfg.PageCache, cfg.fs(), pagecache.Paths{Unchanged: cfg.commit().ReferenceFile(), CommitLog: cfg.commit().Dir}, m.log)
	if brokerEpoch == nil {
		m.adopted = true
		m.brokerEpoch = func() int64 { return -1 }
	}
	m.aside = aside.New(cfg.fs(), cfg.DataDir, m.log)
	m.newcomers = newNewcomers(cfg.fs(), cfg.DataDir)
	m.assignments = newAssignments(&m.cfg)
	m.partitions.Store(&partitionMap{})
	m.doubts, m.leaderless = newDoubts(&m.cfg, &m.partitions), newLeaderless(m)
	m.metrics = newMetrics(m, reg)
	m.repairs.Service = repair.New(repair.Config{BrokerID: cfg.BrokerID, FS: cfg.fs(), DataDir: cfg.DataDir}, repairHost{m}, m.log, reg)
	m.housekeeper = housekeeping.New(housekeeping.Config{
		FS: cfg.fs(), DataDir: cfg.DataDir, Files: m.files, Logs: m.allChores,
		SyncParallel: cfg.SyncParallel, RetentionInterval: cfg.RetentionInterval, Cleaner: cfg.cleanerSettings(metadata.Empty()),
	}, reg)
	return m
}

// OnLeadership registers f to be called when this broker starts a leader epoch for a partition of the
// topic, or stops leading it. The calls for one partition are in order. f must not block or use the
// partition. Register it before the first image.
func (m *Manager) OnLeadership(topicName string, f func(partition int32, leader bool, epoch int32)) {
	m.listeners[topicName] = append(m.listeners[topicName], f)
}

// UseLoglets lets partitions join the loglets of a set, which Run then runs. Call it before the first image.
func (m *Manager) UseLoglets(set *loglet.Set) { m.loglets = set }

// Partition returns this broker's replica. The error is UNKNOWN_TOPIC_ID,
// UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER if the partition has no
// open replica here, or KAFKA_STORAGE_ERROR if the disk failed.
func (m *Manager) Partition(topicID metadata.UUID, partition int32) (*Partition, error) {
	if p, ok := m.partitions.Load().Get(partitionKey{topicID, partition}); ok {
		return p, nil
	}
	img := m.images.Current()
	topic, ok := img.TopicByID(topicID)
	switch {
	case !ok:
		return nil, protocol.Errorf(protocol.UnknownTopicID, "no topic has the id %s", topicID)
	case img.Partition(topicID, partition) == nil:
		return nil, protocol.Errorf(protocol.UnknownTopicOrPartition, "topic %s has no partition %d", topic.Name, partition)
	case m.storage.Load():
		return nil, protocol.Errorf(protocol.KafkaStorageError, "the disk of this broker has failed")
	}
	return nil, protocol.Errorf(protocol.NotLeaderOrFollower, "%s-%d has no replica on this broker", topic.Name, partition)
}

// StartDeferredSync starts any sync or proposal that AppendOptions.DeferSync has deferred.
func (m *Manager) StartDeferredSync() {
	if c := m.committer.Load(); c != nil {
		c.StartDeferredSync()
	}
	if m.loglets != nil {
		m.loglets.Flush()
	}
}

// fail makes Run return err. Only the first error is kept.
func (m *Manager) fail(err error) {
	m.storage.Store(true)
	select {
	case m.broken <- err:
	default:
	}
}

// take acquires turn. The caller releases it with give.
func (m *Manager) take() { m.turn <- struct{}{} }

func (m *Manager) give() { <-m.turn }

// awaitFailure returns the first disk failure.
func (m *Manager) awaitFailure(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case err := <-m.broken:
		return err
	}
}
