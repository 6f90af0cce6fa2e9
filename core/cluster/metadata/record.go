package metadata

import (
	"fmt"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/quota"
)

// Record is one change to the metadata, as it is decided, committed and replayed. This file defines
// most record types. Slices in a record belong to the image once the record has been replayed, and
// must not be changed.
type Record interface{ isRecord() }

// ClusterRecord names the cluster. It is the first record of a log.
type ClusterRecord struct {
	ID       string
	Founding string // empty: unchanged
}

// RegisterBrokerRecord registers a broker's process, replacing an earlier registration of the same
// id if there is one.
type RegisterBrokerRecord struct {
	ID          int32
	Epoch       int64 // at least Image.NextBrokerEpoch
	Incarnation UUID
	Rack        string
	Listeners   []Endpoint
	Cluster     Endpoint
	// Fenced is true and InControlledShutdown false except in snapshots.
	Fenced               bool
	InControlledShutdown bool
	Replica              uint64 // metadata log replica id; 0 if not reported
	FeatureLevel         int16  // the highest level that the broker supports; 0 if not reported
	Directory            UUID   // zero if not reported
	DiskEpoch            uint64 // see Broker.DiskEpoch
	Sidelined            string // empty except in snapshots
	Sidelinings          int32  // 0 except in snapshots
}

// BrokerChangeRecord changes a registration. Nil fields stay as they are.
type BrokerChangeRecord struct {
	ID                   int32
	Epoch                int64 // the broker's current epoch
	Fenced               *bool
	InControlledShutdown *bool
	Directory            UUID   // zero: unchanged
	DiskEpoch            uint64 // raises Broker.DiskEpoch
	Sidelined            *string
	Sidelinings          int32 // 0: unchanged
}

// UnregisterBrokerRecord removes a registration.
type UnregisterBrokerRecord struct {
	ID    int32
	Epoch int64 // the broker's current epoch
}

// BrokerEpochRecord sets Image.NextBrokerEpoch. It occurs in snapshots only,
// where the newest registration may be gone.
type BrokerEpochRecord struct{ Next int64 }

// ReplicaIDRecord reserves metadata log replica ids for a joining node, from Image.NextReplicaID up
// to the record's value.
type ReplicaIDRecord struct{ Next uint64 }

// FeatureLevelRecord raises the feature level.
type FeatureLevelRecord struct{ Level int16 }

// TopicRecord creates a topic without partitions. Name and ID must not be in use.
type TopicRecord struct {
	Name string
	ID   UUID
}

// PartitionRecord adds a topic's next partition.
type PartitionRecord struct {
	TopicID        UUID
	Partition      int32 // the number of partitions before it
	Replicas, ISR  []int32
	Leader         int32
	LeaderEpoch    int32 // zero except in snapshots
	PartitionEpoch int32 // zero except in snapshots
	// Adding and Removing are empty except in snapshots.
	Adding, Removing []int32
	UncleanEpoch     int32 // zero except in snapshots
	Slot             *Slot // nil except in snapshots
	ELR              []int32
	Birth            int64 // see Partition
}

// PartitionChangeRecord changes a partition: its partition epoch grows, and so does its leader
// epoch if the leader changes. Nil and empty fields stay as they are.
type PartitionChangeRecord struct {
	TopicID       UUID
	Partition     int32
	Leader        *int32
	ISR, Replicas []int32
	// Reassignment starts or changes a reassignment. An empty value ends it.
	Reassignment *Reassignment
	// Unclean says that Leader may lack committed records.
	Unclean bool
	// Slot moves the partition through a loglet. An empty value returns it to in-sync replicas.
	Slot *Slot
	// MinLeaderEpoch raises the leader epoch even if the leader stays.
	MinLeaderEpoch int32
	// ELR replaces the eligible leader replicas. Even without it, a replica that joins the
	// ISR or is removed leaves the ELR.
	ELR *Eligible
}

// Eligible lists a partition's eligible leader replicas.
type Eligible struct{ Replicas []int32 }

// Reassignment is the remaining work of a partition reassignment.
type Reassignment struct{ Adding, Removing []int32 }

// RemoveTopicRecord removes a topic with its partitions and configuration.
type RemoveTopicRecord struct{ ID UUID }

// ConfigRecord sets one value of a resource, or removes it if Value is nil.
type ConfigRecord struct {
	Resource ConfigResource
	Name     string
	Value    *string
}

// ProducerIDsRecord allocates the ids from Image.NextProducerID up to the record's value to a
// broker.
type ProducerIDsRecord struct {
	BrokerID       int32 // -1 in snapshots
	BrokerEpoch    int64
	NextProducerID int64
}

// ScramCredentialRecord sets a user's credential, or removes it if Credential is nil.
type ScramCredentialRecord struct {
	User       string
	Mechanism  ScramMechanism
	Credential *ScramCredential
}

// ACLRecord adds or removes a binding.
type ACLRecord struct {
	Binding acl.Binding
	Remove  bool
}

// ClientQuotaRecord sets one quota of an entity, or removes it if Rate is 0.
type ClientQuotaRecord struct {
	Entity quota.Entity
	Kind   quota.Kind
	Rate   float64
}

// SwitchRecord takes a step in a switch of backends, by replacing Image.Switch.
type SwitchRecord struct{ Switch }

// OffersRecord replaces a registered broker's offers.
type OffersRecord struct {
	Broker int32
	Offers []Offer
}

// LogletRecord creates or replaces a loglet. The partitions on it follow.
type LogletRecord struct{ Loglet }

// RemoveLogletRecord removes a loglet that has no partitions.
type RemoveLogletRecord struct{ ID consensus.GroupID }

// LogletIDRecord sets Image.NextLoglet. It occurs in snapshots only, where the newest loglet may be gone.
type LogletIDRecord struct{ Next consensus.GroupID }

func (ClusterRecord) isRecord()          {}
func (RegisterBrokerRecord) isRecord()   {}
func (BrokerChangeRecord) isRecord()     {}
func (UnregisterBrokerRecord) isRecord() {}
func (BrokerEpochRecord) isRecord()      {}
func (ReplicaIDRecord) isRecord()        {}
func (FeatureLevelRecord) isRecord()     {}
func (TopicRecord) isRecord()            {}
func (PartitionRecord) isRecord()        {}
func (PartitionChangeRecord) isRecord()  {}
func (RemoveTopicRecord) isRecord()      {}
func (ConfigRecord) isRecord()           {}
func (ProducerIDsRecord) isRecord()      {}
func (ScramCredentialRecord) isRecord()  {}
func (ACLRecord) isRecord()              {}
func (ClientQuotaRecord) isRecord()      {}
func (SwitchRecord) isRecord()           {}
func (OffersRecord) isRecord()           {}
func (LogletRecord) isRecord()           {}
func (RemoveLogletRecord) isRecord()     {}
func (LogletIDRecord) isRecord()         {}

// String returns the id in hex.
func (u UUID) String() string { return fmt.Sprintf("%x", u[:]) }
