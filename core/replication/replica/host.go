package replica

import (
	"log/slog"

	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/replication/replica/tiering"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// localBroker is what every part of the package knows about the broker that it runs in.
type localBroker struct {
	cfg         Config
	images      metadata.Images
	brokerEpoch func() int64 // negative while the broker is not registered
	log         *slog.Logger
	disk        *diskFailure
	vitals      Vitals
	space       *diskSpace
}

// host holds what the partitions of a broker share. Its fields are set before the first image.
type host struct {
	*localBroker

	files       *filecache.Cache
	dir         *partitiondirs.Dir
	aside       *quarantine.Store
	risks       *partitiondirs.LossRisks
	checkpoints *checkpointer
	repairs     *Repairs
	tiers       *tiering.Service // nil without UseTiering

	isr       *isrUpdater
	joining   *partitionSet[*inSyncReplicas] // the joiner's queue
	loglets   *loglet.Set                    // nil if the broker offers no backend
	quotas    quotas
	listeners listeners
	handover  handover

	encoding recompression
	metrics  *metrics
	meters   meters

	commitTimes commitTimes
	// leaderSteps times what acknowledgements wait for: appends, and reads for followers. Consumers' reads do not count,
	// because those of old records are slow on any broker.
	leaderSteps grayfailure.Steps
}

func (h *host) startDeferredSync() {
	if c := h.dir.Committer(); c != nil {
		c.StartDeferredSync()
	}
	if h.loglets != nil {
		h.loglets.Flush()
	}
}

// listeners holds the callbacks of Manager.OnLeadership, by topic.
type listeners map[string][]func(partition int32, leader bool, epoch int32)

func (ls listeners) tell(topic string, partition int32, leader bool, epoch int32) {
	for _, f := range ls[topic] {
		f(partition, leader, epoch)
	}
}
