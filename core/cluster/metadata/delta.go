package metadata

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/cluster/quota"
)

// Delta is an image being changed. The base image is never touched: each map
// and each topic is copied before its first change.
//
// The loader replays committed records on it to get the next image; the
// controller replays records that it has decided but not committed, so that the
// next decision sees them. Both run Replay and only Replay.
//
// A Delta belongs to one goroutine.
type Delta struct {
	next  Image
	owned owned
}

// owned records which parts of next have been copied.
type owned struct {
	brokers, users, acls, quotas, loglets bool
	topic                                 map[UUID]bool
}

// NewDelta returns a delta on base with no changes.
func NewDelta(base *Image) *Delta {
	return &Delta{next: *base}
}

// Image returns the resulting image at the given log position. The delta remains usable; later
// changes make new copies.
func (d *Delta) Image(index, term uint64, gate consensus.Gate) *Image {
	d.next.Index, d.next.Term, d.next.Gate = index, term, gate
	d.owned = owned{}
	return new(d.next)
}

// Snapshot is like Image, but keeps the log position of the base.
func (d *Delta) Snapshot() *Image { return d.Image(d.next.Index, d.next.Term, d.next.Gate) }

// Replay applies one record. It returns an error only if the record cannot
// follow the ones before it: the log is corrupt or a writer is broken, so the
// caller stops the broker instead of skipping the record. The delta is unusable
// after an error.
func (d *Delta) Replay(rec Record) error {
	if step, ok := rec.(SwitchRecord); ok {
		return d.replaySwitch(step)
	}
	if d.next.Switch.Frozen() {
		return fmt.Errorf("replay %T: the metadata is frozen for a switch of backends", rec)
	}
	switch rec := rec.(type) {
	case ClusterRecord:
		return d.replayCluster(rec)
	case RegisterBrokerRecord:
		return d.replayRegisterBroker(rec)
	case BrokerChangeRecord:
		return d.replayBrokerChange(rec)
	case UnregisterBrokerRecord:
		return d.replayUnregisterBroker(rec)
	case BrokerEpochRecord:
		return d.replayBrokerEpoch(rec)
	case ReplicaIDRecord:
		return d.replayReplicaID(rec)
	case FeatureLevelRecord:
		return d.replayFeatureLevel(rec)
	case TopicRecord:
		return d.replayTopic(rec)
	case PartitionRecord:
		return d.replayPartition(rec)
	case PartitionChangeRecord:
		return d.replayPartitionChange(rec)
	case RemoveTopicRecord:
		return d.replayRemoveTopic(rec)
	case TombstoneRecord:
		return d.replayTombstone(rec)
	case TierRecord:
		return d.replayTier(rec)
	case TierEraRecord:
		return d.replayTierEra(rec)
	case TierPurgeRecord:
		return d.replayTierPurge(rec)
	case ConfigRecord:
		return d.replayConfig(rec)
	case ProducerIDsRecord:
		return d.replayProducerIDs(rec)
	case ScramCredentialRecord:
		return d.replayScramCredential(rec)
	case ACLRecord:
		return d.replayACL(rec)
	case ClientQuotaRecord:
		return d.replayClientQuota(rec)
	case OffersRecord:
		return d.replayOffers(rec)
	case LogletRecord:
		return d.replayLoglet(rec)
	case RemoveLogletRecord:
		return d.replayRemoveLoglet(rec)
	case LogletIDRecord:
		return d.replayLogletID(rec)
	case mirrorChange:
		return rec.replay(&d.next)
	default:
		return fmt.Errorf("replay: unknown record %T", rec)
	}
}

// ReplayAll applies records in order, up to the first error.
func (d *Delta) ReplayAll(records []Record) error {
	for _, rec := range records {
		if err := d.Replay(rec); err != nil {
			return err
		}
	}
	return nil
}

// mutableBrokers returns the broker map, cloning it on first write.
func (d *Delta) mutableBrokers() map[int32]*Broker {
	if !d.owned.brokers {
		d.next.brokers, d.owned.brokers = clone(d.next.brokers), true
	}
	return d.next.brokers
}

// mutableTopic returns a topic, cloning it on first write, or nil if it does not exist.
func (d *Delta) mutableTopic(id UUID) *Topic {
	t, ok := d.next.TopicByID(id)
	if !ok || d.owned.topic[id] {
		return t
	}
	t = &Topic{Name: t.Name, ID: t.ID, Partitions: slices.Clone(t.Partitions)}
	d.putTopic(t)
	return t
}

// putTopic stores a topic that the delta owns.
func (d *Delta) putTopic(t *Topic) {
	d.next.topics, d.next.names = trie.With(d.next.topics, t.ID, t), trie.With(d.next.names, topicName(t.Name), t)
	if d.owned.topic == nil {
		d.owned.topic = map[UUID]bool{}
	}
	d.owned.topic[t.ID] = true
}

// putConfig replaces a resource's values.
func (d *Delta) putConfig(r ConfigResource, values map[string]string) {
	all := d.next.configsOf(r.Type)
	if len(values) == 0 {
		*all = trie.Without(*all, r)
	} else {
		*all = trie.With(*all, r, values)
	}
}

// clone is like maps.Clone but never returns nil.
func clone[K comparable, V any](m map[K]V) map[K]V {
	if m == nil {
		return map[K]V{}
	}
	return maps.Clone(m)
}

// ClusterID returns the cluster's id, or "".
func (d *Delta) ClusterID() string { return d.next.ClusterID }

// NextBrokerEpoch returns the epoch that the next registration gets.
func (d *Delta) NextBrokerEpoch() int64 { return d.next.NextBrokerEpoch }

// NextReplicaID is Image.NextReplicaID.
func (d *Delta) NextReplicaID() uint64 { return d.next.NextReplicaID }

// NextProducerID returns the first unallocated producer id.
func (d *Delta) NextProducerID() int64 { return d.next.NextProducerID }

// Broker is Image.Broker.
func (d *Delta) Broker(id int32) (*Broker, bool) { return d.next.Broker(id) }

// Brokers is Image.Brokers.
func (d *Delta) Brokers() iter.Seq[*Broker] { return d.next.Brokers() }

// Topic is Image.Topic.
func (d *Delta) Topic(name string) (*Topic, bool) { return d.next.Topic(name) }

// TopicByID is Image.TopicByID.
func (d *Delta) TopicByID(id UUID) (*Topic, bool) { return d.next.TopicByID(id) }

// Topics is Image.Topics.
func (d *Delta) Topics() iter.Seq[*Topic] { return d.next.Topics() }

// CollidingTopic is Image.CollidingTopic.
func (d *Delta) CollidingTopic(name string) (*Topic, bool) { return d.next.CollidingTopic(name) }

// Partition is Image.Partition.
func (d *Delta) Partition(id UUID, partition int32) *Partition {
	return d.next.Partition(id, partition)
}

// Config is Image.Config.
func (d *Delta) Config(r ConfigResource) map[string]string { return d.next.Config(r) }

// TopicConfig is Image.TopicConfig.
func (d *Delta) TopicConfig(topic string, broker BrokerConfig) TopicConfig {
	return d.next.TopicConfig(topic, broker)
}

// BrokerConfig is Image.BrokerConfig.
func (d *Delta) BrokerConfig(id int32, static Static) BrokerConfig {
	return d.next.BrokerConfig(id, static)
}

// ACLs is Image.ACLs.
func (d *Delta) ACLs() *acl.Set { return d.next.ACLs() }

// Quotas is Image.Quotas.
func (d *Delta) Quotas() quota.Table { return d.next.Quotas() }
