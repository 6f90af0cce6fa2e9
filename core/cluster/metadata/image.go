package metadata

import (
	"iter"
	"maps"
	"slices"
	"strconv"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/cluster/quota"
)

// UUID is a topic id, a directory id or a broker's incarnation.
type UUID [16]byte

// NoLeader is the leader of a partition that has none.
const NoLeader int32 = -1

// Image is the cluster's metadata at one index of the metadata log. It is never
// changed once published; readers keep it as long as they like.
type Image struct {
	// Index and Term identify the last entry that was applied, void and internal entries included.
	Index, Term uint64
	// Gate is the envelope state; it belongs to the replicated state.
	Gate consensus.Gate
	// Checksum covers the entries that led to the image, and Lineage names their log. Both are zero until an entry has
	// carried a checksum.
	Checksum logchecksum.Sum
	Lineage  logchecksum.Lineage

	ClusterID string
	// Founding is random, and tells clusters with the same id apart. It is empty until the controller has recorded it.
	Founding string
	// FeatureLevel determines what may be written to the metadata log.
	FeatureLevel int16
	// Switch says which consensus backend's log may change the image.
	Switch Switch

	brokers    map[int32]*Broker
	topics     trie.Map[UUID, *Topic]
	names      trie.Map[topicName, *Topic]
	users      map[string]scramUser
	acls       *acl.Set
	quotas     quota.Table
	loglets    map[consensus.GroupID]*Loglet
	nextLoglet consensus.GroupID // 0 if there has never been one
	// Topics' overrides are kept apart, so that listing the other resources does not visit them.
	topicConfigs, groupConfigs, otherConfigs configs
	// witnessed holds the tombstones from below tombstoneLevel. No snapshot has them, so they differ between nodes.
	tombstones, witnessed *tombstones
	mirrors               mirrors
	tiers                 tiers
	files                 files

	// NextProducerID is the first unallocated producer id.
	NextProducerID int64
	// NextBrokerEpoch is the epoch that the next registration gets.
	NextBrokerEpoch int64
	// NextReplicaID is the first unused id for a metadata log replica, as far as registrations show.
	// Ids are never reused (rule M1).
	NextReplicaID uint64
}

// configs holds the values that were explicitly set for each resource.
type configs = trie.Map[ConfigResource, map[string]string]

// Broker is a registered broker.
type Broker struct {
	ID          int32
	Epoch       int64 // increases with every registration in the cluster
	Incarnation UUID  // identifies the broker's process
	Rack        string
	Listeners   []Endpoint // for clients
	Cluster     Endpoint   // for brokers
	// Fenced brokers lead nothing and are not shown to clients.
	Fenced               bool
	InControlledShutdown bool
	// Replica is the broker's replica of the metadata log, or 0 if not reported. A broker that lost its
	// disk, or only that log, comes back with a new one.
	Replica uint64
	// Directory identifies its data directory, or is zero if not reported.
	Directory UUID
	// FeatureLevel is the highest level that the broker's version supports, or 0 if not reported.
	FeatureLevel int16
	// Offers are the backends that it can run for topics.
	Offers []Offer
	// DiskEpoch is the highest value known of a counter that the broker keeps beside its partitions. A disk with a
	// lower one is an older copy.
	DiskEpoch uint64
	// Sidelined is why the broker leads only what no other broker can, or empty. Sidelinings counts how often that
	// has happened lately. A new registration resets both.
	Sidelined   string
	Sidelinings int32
}

// SameDirectory reports whether the broker is known to have this data directory, and so its partitions.
func (b *Broker) SameDirectory(id UUID) bool { return id != UUID{} && id == b.Directory }

// Endpoint is a listener as clients or brokers dial it.
type Endpoint struct {
	Name     string // listener name, such as "clients"
	Host     string
	Port     int32
	Security string // PLAINTEXT or SSL
}

// Topic is a topic. Its Partitions are dense: the index is the partition.
type Topic struct {
	Name       string
	ID         UUID
	Partitions []*Partition
}

// Partition describes a partition's replicas and leader.
type Partition struct {
	Replicas, ISR  []int32
	Leader         int32 // NoLeader if there is none
	LeaderEpoch    int32 // grows with every change of leader, even to no leader
	PartitionEpoch int32 // grows with every change
	// UncleanEpoch is the leader epoch started by the last unclean election, or 0 if there was
	// none. Committed records of earlier epochs may have been lost.
	UncleanEpoch int32
	// Adding and Removing are the replicas that the current reassignment adds and removes (KIP-455).
	// Both are among Replicas, and are empty if no reassignment is in progress.
	Adding, Removing []int32
	// Slot is nil unless the partition is on a loglet or joining one.
	Slot *Slot
	// ELR lists the eligible leader replicas (KIP-966). They have left the ISR, but nothing has been committed
	// since: the high watermark stands still while there are any.
	ELR []int32
	// Birth tells the partition from earlier ones with the same topic id and number, which a restore has removed or
	// emptied. It is taken from Image.NextBrokerEpoch, which every restore raises. It is 0 for a partition that was
	// created with its topic, or before feature level 6.
	Birth int64
}

// Candidates returns the replicas that were given every committed record: the ISR and the ELR.
func (p *Partition) Candidates() []int32 { return slices.Concat(p.ISR, p.ELR) }

// ConfigResource identifies the owner of a configuration.
type ConfigResource struct {
	Type ResourceType
	Name string // topic name, broker id, or "" for all brokers
}

// ResourceOf returns the resource that a client names, normalised: 1 and 01 are the same broker.
func ResourceOf(kind ResourceType, name string) ConfigResource {
	if id, err := strconv.ParseInt(name, 10, 32); err == nil && kind == BrokerResource {
		name = strconv.Itoa(int(id))
	}
	return ConfigResource{Type: kind, Name: name}
}

// ResourceType is Kafka's resource type.
type ResourceType int8

// The resource types that have configurations, numbered as on the wire.
const (
	TopicResource  ResourceType = 2
	BrokerResource ResourceType = 4
	// ClientMetricsResource is a telemetry subscription (KIP-714).
	ClientMetricsResource ResourceType = 16
	// GroupResource is a group of any kind.
	GroupResource ResourceType = 32
)

// Broker returns a registered broker, fenced or not.
func (i *Image) Broker(id int32) (*Broker, bool) {
	b, ok := i.brokers[id]
	return b, ok
}

// Brokers yields every registered broker, in no particular order.
func (i *Image) Brokers() iter.Seq[*Broker] {
	return func(yield func(*Broker) bool) {
		for _, b := range i.brokers {
			if !yield(b) {
				return
			}
		}
	}
}

// Topic returns a topic by name.
func (i *Image) Topic(name string) (*Topic, bool) {
	return trie.Get(i.names, topicName(name))
}

// CollidingTopic returns a topic whose name collides with name; see TopicNamesCollide.
func (i *Image) CollidingTopic(name string) (*Topic, bool) {
	for _, t := range trie.SameHash(i.names, topicName(name)) {
		if TopicNamesCollide(name, t.Name) {
			return t, true
		}
	}
	return nil, false
}

// TopicByID returns a topic by id.
func (i *Image) TopicByID(id UUID) (*Topic, bool) {
	return trie.Get(i.topics, id)
}

// Topics yields every topic, in no particular order.
func (i *Image) Topics() iter.Seq[*Topic] {
	return trie.Values(i.topics)
}

// Partition returns a partition, or nil.
func (i *Image) Partition(id UUID, partition int32) *Partition {
	t, ok := trie.Get(i.topics, id)
	if !ok || partition < 0 || int(partition) >= len(t.Partitions) {
		return nil
	}
	return t.Partitions[partition]
}

// LeaderFor returns a partition's leader and leader epoch; ok is false if there is no such
// partition. It is used to answer a produce or fetch sent to the wrong broker.
func (i *Image) LeaderFor(topic string, partition int32) (leader, epoch int32, ok bool) {
	t, found := i.Topic(topic)
	if !found || partition < 0 || int(partition) >= len(t.Partitions) {
		return NoLeader, -1, false
	}
	p := t.Partitions[partition]
	return p.Leader, p.LeaderEpoch, true
}

// Config returns only the values that were explicitly set for a resource. The map
// must not be changed.
func (i *Image) Config(r ConfigResource) map[string]string {
	values, _ := trie.Get(*i.configsOf(r.Type), r)
	return values
}

// configsOf returns the field that holds resources of a type.
func (i *Image) configsOf(t ResourceType) *configs {
	switch t {
	case TopicResource:
		return &i.topicConfigs
	case GroupResource:
		return &i.groupConfigs
	}
	return &i.otherConfigs
}

// allConfigs returns the values of every resource.
func (i *Image) allConfigs() map[ConfigResource]map[string]string {
	all := maps.Collect(trie.All(i.topicConfigs))
	maps.Insert(all, trie.All(i.groupConfigs))
	maps.Insert(all, trie.All(i.otherConfigs))
	return all
}

// ConfigNames returns the names of the resources of a type that have values set, sorted.
func (i *Image) ConfigNames(t ResourceType) []string {
	var names []string
	for r := range trie.All(*i.configsOf(t)) {
		if r.Type == t {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	return names
}

// ACLs returns the cluster's ACLs. The set must not be changed. Images share it until an ACL changes.
func (i *Image) ACLs() *acl.Set { return i.acls }

// Quotas returns the client quotas. The table must not be changed.
func (i *Image) Quotas() quota.Table { return i.quotas }
