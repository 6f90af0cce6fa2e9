package broker

import (
	"context"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/coordinator/share"
	"github.com/quorate/quorate/core/coordinator/share/deadletter"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/replication/replica"
)

// buildShares connects the partitions that this broker leads to the coordinators of share groups.
func (b *Broker) buildShares() {
	replicas := func(topic metadata.UUID, partition int32) (share.Partition, error) {
		p, err := b.replicas.Partition(topic, partition)
		if err != nil {
			return nil, err
		}
		return p, nil
	}
	store := share.Router{Self: b.cfg.BrokerID, Local: b.groups, Peers: b.pool, Coordinator: b.coordinatorOf}
	sessions := b.images.Current().BrokerConfig(b.cfg.BrokerID, b.cfg.Static).Int64("group.share.max.share.sessions")
	cfg := share.Config{Settings: b.shareSettings, MaxSessions: int(sessions), DeadLetters: b.buildDeadLetters(), Clock: b.cfg.clock}
	b.shares = share.New(cfg, replicas, store, b.log, b.registry)
	b.shareEnds = share.Ends{Self: b.cfg.BrokerID, Replicas: replicas, Peers: b.pool, Leader: b.leaderOf}
	interbroker.Handle(b.calls, statestore.Call, b.groups.ShareProgress)
	interbroker.Handle(b.calls, share.EndsCall, b.shareEnds.Local)
	interbroker.Handle(b.calls, share.ResumeCall, b.shares.Resume)
}

func (b *Broker) buildDeadLetters() *deadletter.Writer {
	inbox := deadletter.Inbox{Image: b.images.Current, Replicas: b.replicas}
	interbroker.Handle(b.calls, deadletter.Call, inbox.Append)
	return deadletter.NewWriter(deadletter.Config{
		Self: b.cfg.BrokerID, Static: b.cfg.Static, Inbox: inbox, Peers: b.pool, Leader: b.leaderOf, Clock: b.cfg.clock,
		MaxRequestBytes: max(b.cfg.Server.MaxRequestBytes, maxClusterRequestBytes),
		CreateTopic:     func(ctx context.Context, name string) error { return b.apis.CreateDeadLetterTopic(ctx, name) },
		CatchUp: func(ctx context.Context) error {
			index, _, err := b.consensus.ReadIndex(ctx, consensus.Metadata)
			if err != nil {
				return err
			}
			return b.images.AwaitIndex(ctx, index)
		},
	}, b.log, b.registry)
}

func (b *Broker) shareReminder() share.Reminder {
	return share.Reminder{Self: b.cfg.BrokerID, Local: b.shares, Peers: b.pool, Waiting: b.groups.WaitingDeadLetters, Leader: b.leaderOf, Log: b.log}
}

func (b *Broker) shareSettings(id string) share.Settings {
	img := b.images.Current()
	config := img.GroupConfig(id, img.BrokerConfig(b.cfg.BrokerID, b.cfg.Static))
	value := func(name string) string {
		v, _ := config.Value(name)
		return v
	}
	s := share.Settings{
		LockDuration: config.Millis("share.record.lock.duration.ms"), DeliveryLimit: int16(config.Int64("share.delivery.count.limit")),
		MaxLocks: config.Int64("share.partition.max.record.locks"), Renew: value("share.renew.acknowledge.enable") == "true",
		DeadLetters: config.DeadLetterTopic() != "",
	}
	if config.ReadsCommitted() {
		s.Isolation = replica.ReadCommitted
	}
	s.Earliest, s.Age, _ = settings.ParseOffsetReset(value("share.auto.offset.reset")) // checked when it was set
	return s
}

func (b *Broker) coordinatorOf(id string) (broker, partition int32) {
	topic, ok := b.images.Current().Topic(group.OffsetsTopic)
	if !ok {
		return metadata.NoLeader, -1
	}
	partition = b.groups.PartitionFor(id)
	return b.leaderOf(statestore.Key{Topic: topic.ID, Partition: partition}), partition
}

func (b *Broker) leaderOf(key statestore.Key) int32 {
	p := b.images.Current().Partition(key.Topic, key.Partition)
	if p == nil {
		return metadata.NoLeader
	}
	leader, _ := b.replicas.Leader(key.Topic, key.Partition, p)
	return leader
}
