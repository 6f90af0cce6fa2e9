package group

import (
	"context"
	"log/slog"
	"sync"
	"time"
	"unicode/utf16"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// OffsetsTopic is the internal topic that groups and offsets are kept in. Its partition count
// determines where a group lives, and never changes.
const OffsetsTopic = settings.OffsetsTopic

// Images provides the metadata.
type Images = metadata.Images

// ClientInfo identifies the sender of a request, as DescribeGroups shows it.
type ClientInfo struct {
	ID        string // client.id
	Host      string // the address, without port
	Principal string // User:alice
}

// Coordinator serves the groups whose partition this broker leads.
type Coordinator struct {
	cfg     Config
	images  Images
	leaders Leaders
	shards  *coordinator.Shards[*machine]
	log     *slog.Logger
	deleted chan struct{} // capacity 1; signals a deleted topic
}

// New returns a coordinator on this broker's partitions of __consumer_offsets. It
// starts nothing; call it before the first metadata image is published. cfg must
// be valid.
func New(cfg Config, images Images, m *replica.Manager, leaders Leaders, log *slog.Logger) *Coordinator {
	return newCoordinator(cfg, images, coordinator.Replicas(images, m, OffsetsTopic), leaders, log)
}

func newCoordinator(cfg Config, images Images, source coordinator.Source, leaders Leaders, log *slog.Logger) *Coordinator {
	log = log.With("component", "group")
	return &Coordinator{
		cfg:     cfg,
		images:  images,
		leaders: leaders,
		log:     log,
		deleted: make(chan struct{}, 1),
		shards: coordinator.NewShards(cfg.Shard, source, func(timers *coordinator.Timers) *machine {
			return newMachine(cfg, images, timers, log)
		}, log),
	}
}

// Run serves until ctx ends; it answers all pending requests before it returns.
func (c *Coordinator) Run(ctx context.Context) error {
	var sweeping sync.WaitGroup
	sweeping.Go(func() { c.sweepDeleted(ctx) })
	err := c.shards.Run(ctx)
	sweeping.Wait()
	return err
}

// OnImage drops the offsets of topics that were deleted. It does not block.
func (c *Coordinator) OnImage(old, next *metadata.Image) {
	if old == nil || !anyDeleted(old, next) {
		return
	}
	select {
	case c.deleted <- struct{}{}:
	default: // the sweep already pending covers this one too
	}
}

func anyDeleted(old, next *metadata.Image) bool {
	for _, after := range next.ChangedTopics(old) {
		if after == nil {
			return true
		}
	}
	return false
}

// sweepDeleted has every shard look for orphaned offsets whenever a topic is
// deleted.
func (c *Coordinator) sweepDeleted(ctx context.Context) {
	for {
		select {
		case <-c.deleted:
		case <-ctx.Done():
			return
		}
		for _, p := range c.shards.Partitions() {
			c.shards.Submit(p, coordinator.Event[*machine]{
				Run:    func(m *machine, t *coordinator.Turn) { m.sweep.Set(t.Now) },
				Refuse: func(error) {}, // the periodic sweep catches up
			})
		}
	}
}

// PartitionFor returns the partition of __consumer_offsets that a group lives
// on, or -1 if there is no such topic yet.
func (c *Coordinator) PartitionFor(group string) int32 {
	t, ok := c.images.Current().Topic(OffsetsTopic)
	if !ok || len(t.Partitions) == 0 {
		return -1
	}
	return partitionFor(group, int32(len(t.Partitions)))
}

// partitionFor matches Kafka: the hash of a Java string, without its sign.
func partitionFor(group string, partitions int32) int32 {
	var h int32
	for _, u := range utf16.Encode([]rune(group)) {
		h = 31*h + int32(u)
	}
	return (h & 0x7fffffff) % partitions
}

// on calls run on the shard of a group's partition.
func on[R any](ctx context.Context, c *Coordinator, group string, run func(m *machine, t *coordinator.Turn, r coordinator.Reply[R])) (R, error) {
	partition := c.PartitionFor(group)
	if partition < 0 {
		var none R
		return none, protocol.Errorf(protocol.CoordinatorNotAvailable, "there is no topic %s yet", OffsetsTopic)
	}
	return coordinator.Do(ctx, c.shards, partition, group, run)
}

// codeOf returns the error code for a request that could not be decided.
func (c *Coordinator) codeOf(err error) protocol.ErrorCode {
	code := groupCode(err)
	if code == protocol.RequestTimedOut { // our own timeout, or the connection is gone
		return protocol.CoordinatorNotAvailable
	}
	if code == protocol.UnknownServerError {
		c.log.Error("group request failed", "error", err)
	}
	return code
}

// allowsSession reports whether a session timeout is within bounds.
func (c *Coordinator) allowsSession(millis int32) bool {
	session := time.Duration(millis) * time.Millisecond
	return session >= c.cfg.MinSessionTimeout && session <= c.cfg.MaxSessionTimeout
}

// groupCode returns the error code for a failed write of the group.
func groupCode(err error) protocol.ErrorCode {
	switch code := protocol.CodeOf(err); code {
	case protocol.MessageTooLarge, protocol.RecordListTooLarge: // the client cannot be told to send less
		return protocol.UnknownServerError
	default:
		return code
	}
}

func nullable(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// OldestStep is coordinator.Shards.OldestStep.
func (c *Coordinator) OldestStep() time.Duration { return c.shards.OldestStep() }
