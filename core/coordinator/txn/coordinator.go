package txn

import (
	"context"
	"log/slog"
	"sync"
	"time"
	"unicode/utf16"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/logratelimit"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// StateTopic is the internal topic that transactions are kept in. Its partition count
// determines where a transactional id lives, and never changes.
const StateTopic = settings.TransactionsTopic

// Peers sends requests to other brokers; interbroker.Pool implements it.
type Peers interface {
	Request(ctx context.Context, broker int32, lane string, req kmsg.Request) (kmsg.Response, error)
}

// MarkerWriter writes markers into the partitions that this broker leads; Markers implements it.
type MarkerWriter interface {
	Write(ctx context.Context, req *kmsg.WriteTxnMarkersRequest) *kmsg.WriteTxnMarkersResponse
}

// Coordinator serves the transactional ids whose partition this broker leads.
type Coordinator struct {
	cfg     Config
	images  metadata.Images
	peers   Peers
	markers MarkerWriter
	newID   func(context.Context) (int64, error)
	ids     *producerIDs // the source of newID
	shards  *coordinator.Shards[*machine]
	log     *slog.Logger
	quiet   logratelimit.Limiter
	metrics *metrics

	exhausted func(id string) bool // may be nil
	refusals  refusals
	finishing sync.WaitGroup
}

// New returns a coordinator on this broker's partitions of __transaction_state. It starts nothing;
// call it before the first metadata image is published. cfg must be valid; reg may be nil.
func New(cfg Config, images metadata.Images, m *replica.Manager, peers Peers, markers MarkerWriter, controller Controller, log *slog.Logger, reg prometheus.Registerer) *Coordinator {
	ids := newProducerIDs(allocator(cfg.BrokerID, images, controller))
	c := newCoordinator(cfg, images, coordinator.Replicas(images, m, StateTopic), peers, markers, ids.take, log, newMetrics(reg))
	c.ids = ids
	c.exhausted = c.exhaustedOn(m)
	return c
}

func newCoordinator(cfg Config, images metadata.Images, source coordinator.Source, peers Peers, markers MarkerWriter, newID func(context.Context) (int64, error), log *slog.Logger, ms *metrics) *Coordinator {
	log = log.With("component", "txn")
	c := &Coordinator{cfg: cfg, images: images, peers: peers, markers: markers, newID: newID, log: log, metrics: ms}
	c.shards = coordinator.NewShards(cfg.Shard, source, func(timers *coordinator.Timers) *machine {
		m := newMachine(cfg, timers, c.finish, log, ms)
		m.exhausted = c.exhausted
		return m
	}, log)
	return c
}

// Run serves until ctx ends; it answers all pending requests before it returns.
func (c *Coordinator) Run(ctx context.Context) error {
	err := c.shards.Run(ctx)
	c.finishing.Wait()
	return err
}

// PartitionFor returns the partition of __transaction_state that a transactional id lives on, or
// -1 if there is no such topic yet.
func (c *Coordinator) PartitionFor(id string) int32 {
	t, ok := c.images.Current().Topic(StateTopic)
	if !ok || len(t.Partitions) == 0 {
		return -1
	}
	var h int32 // Java's String.hashCode
	for _, u := range utf16.Encode([]rune(id)) {
		h = 31*h + int32(u)
	}
	return (h & 0x7fffffff) % int32(len(t.Partitions))
}

// on calls run on the state machine of the id's partition.
func on[R any](ctx context.Context, c *Coordinator, id string, run func(m *machine, t *coordinator.Turn, r coordinator.Reply[R])) (R, error) {
	partition := c.PartitionFor(id)
	if partition < 0 {
		var nothing R
		return nothing, protocol.Errorf(protocol.CoordinatorNotAvailable, "there is no topic %s yet", StateTopic)
	}
	return coordinator.Do(ctx, c.shards, partition, id, run)
}

// ask wraps on for requests that may need a fresh producer id, or wait for the end of the producer's
// last transaction. Every error is either retriable or final.
func (c *Coordinator) ask(ctx context.Context, id string, run func(m *machine, t *coordinator.Turn, fresh int64, r reply)) answer {
	waiting, cancel := context.WithTimeout(ctx, c.cfg.EndWait)
	defer cancel()
	fresh := int64(none)
	for {
		a, err := on(ctx, c, id, func(m *machine, t *coordinator.Turn, r reply) { run(m, t, fresh, r) })
		if err == nil && a.needsID {
			if fresh, err = c.newID(ctx); err == nil {
				continue
			}
			if log, ok := c.quiet.Allow(c.log, "producer id"); ok {
				log.Warn("cannot allocate a producer id", "transactional_id", id, "error", err)
			}
			return answer{code: protocol.CoordinatorLoadInProgress}
		}
		switch {
		case err != nil:
			return answer{code: c.codeOf(err)}
		case a.wait == nil:
			return a
		}
		select {
		case <-a.wait:
		case <-waiting.Done():
			return a
		}
	}
}

// codeOf returns the error code for a request that could not be decided.
func (c *Coordinator) codeOf(err error) protocol.ErrorCode {
	switch code := protocol.CodeOf(err); code {
	case protocol.RequestTimedOut: // our own timeout, or the connection is gone
		return protocol.CoordinatorNotAvailable
	case protocol.UnknownServerError:
		c.log.Error("transaction request failed", "error", err)
		return protocol.CoordinatorNotAvailable
	default:
		return code
	}
}

// OldestStep is coordinator.Shards.OldestStep.
func (c *Coordinator) OldestStep() time.Duration { return c.shards.OldestStep() }
