// Package repair finds damage in a broker's partition logs, and replaces it from the other replicas.
//
// The logs notice damage whenever they read, and rewrite their own files. This package makes them read (a paced
// scrubber, and [Orders] from operators), and connects a damaged log with its other replicas ([Repairer]). It works by
// offsets and leader epochs, so it is the same for every kind of replication. Its one file, scrub-progress, is a hint.
//
// It also deletes the replicas that were moved away, once it knows that they are not the last good copies.
package repair

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"log/slog"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// ID identifies a partition.
type ID struct {
	Topic     metadata.UUID `json:"topic"`
	Partition int32         `json:"partition"`
}

func (id ID) compare(other ID) int {
	return cmp.Or(bytes.Compare(id.Topic[:], other.Topic[:]), cmp.Compare(id.Partition, other.Partition))
}

// Replica is the state of a local replica at one moment.
type Replica struct {
	ID    ID
	Topic string
	Log   *log.Log
	Owner Owner

	Committed    int64   // the high watermark
	Brokers      []int32 // of all replicas
	InSync       []int32
	Leads        bool
	LeaderEpoch  int32
	UncleanEpoch int32 // see metadata.Partition
	Compacted    bool
	Tiered       log.Source // reads the object store; nil unless the partition is tiered
}

// Owner is the partition that a log belongs to.
type Owner interface {
	// Resign asks for the leadership of an epoch to pass to a replica in sync.
	Resign(ctx context.Context, epoch, successor int32) error
	// SetAside durably keeps a copy of a file that is about to be replaced, or the file itself if there is no room.
	SetAside(file, reason string) error
	// LinkAside is like SetAside, but always keeps the file itself.
	LinkAside(file, reason string) error
	// Rewritten says that reads may have other results now.
	Rewritten()
	// Failed reports a failed write.
	Failed(doing string, err error)
}

// Broker is what a Service needs of its broker.
type Broker interface {
	// IDs yields the local replicas in any order.
	IDs() iter.Seq[ID]
	// Replica returns false unless the replica is open and in use.
	Replica(ID) (Replica, bool)
	// Assigned reports whether the metadata gives this broker the replica, which may still be opening.
	Assigned(ID) bool
	// InSync returns the in-sync replicas of any partition, or that its topic is known to be deleted.
	InSync(ID) (brokers []int32, deleted bool)
	// Pace returns the current settings of the scrubber.
	Pace() Pace
	// MayStore reports whether scrub-progress may be written. It may not once the disk has failed.
	MayStore() bool
	// Call makes a call on another broker.
	Call(ctx context.Context, broker int32, lane, name string, args, result any) (bulk []byte, err error)
}

// Config configures a Service.
type Config struct {
	BrokerID int32
	FS       disk.FS
	DataDir  string
	Aside    *quarantine.Store
	Files    *filecache.Cache // may be nil
}

// shared is what all parts of a Service share. It never changes.
type shared struct {
	cfg     Config
	broker  Broker
	log     *slog.Logger
	metrics metrics
}

// Service holds the parts that find and repair damage.
type Service struct {
	Repairer *Repairer
	Orders   *Orders
	scrubber *scrubber
}

// New starts nothing. The metrics are registered with reg unless it is nil.
func New(cfg Config, broker Broker, logger *slog.Logger, reg prometheus.Registerer) *Service {
	sh := &shared{cfg, broker, logger, newMetrics()}
	spares := &spareKeeper{shared: sh, inquiries: map[string]*inquiry{}, open: map[string]Replica{}}
	r := &Repairer{shared: sh, spares: spares, cases: map[ID]*repairCase{}, kick: make(chan struct{}, 1)}
	if reg != nil {
		sh.metrics.register(reg, r)
	}
	return &Service{r, &Orders{shared: sh, repairer: r, queue: make(chan *order, maxRunning)}, &scrubber{shared: sh, repairer: r}}
}

// Run works until ctx ends. Call it once the logs are open.
func (s *Service) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { s.Repairer.run(ctx) })
	wg.Go(func() { s.Orders.run(ctx) })
	wg.Go(func() { s.Repairer.spares.run(ctx) })
	s.scrubber.run(ctx)
	wg.Wait()
}
