package metadata

import (
	"cmp"
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/quota"
)

// firstBrokerEpoch is the epoch of a cluster's first registration. Kafka's protocol uses -1 for
// "unknown", and some clients use 0.
const firstBrokerEpoch = 1

// Empty returns the image of an empty log.
func Empty() *Image {
	return &Image{FeatureLevel: FirstFeatureLevel, NextBrokerEpoch: firstBrokerEpoch, acls: &acl.Set{}}
}

// Records returns records that reproduce this image, including all epochs and
// counters, when replayed on Empty. They omit Index, Term and Gate, which a
// snapshot's header holds. Equal images yield equal records.
func (i *Image) Records() []Record {
	if i.Switch.Highest == 0 {
		return i.content()
	}
	return append(i.content(), SwitchRecord{i.Switch}) // last, because it may freeze the image
}

// content returns the records that do not depend on which log holds them.
func (i *Image) content() []Record {
	var records []Record
	if i.ClusterID != "" {
		records = append(records, ClusterRecord{ID: i.ClusterID})
	}
	if i.FeatureLevel > FirstFeatureLevel {
		records = append(records, FeatureLevelRecord{Level: i.FeatureLevel})
	}
	if i.Founding != "" { // after the level that it needs
		records = append(records, ClusterRecord{ID: i.ClusterID, Founding: i.Founding})
	}
	records = i.appendBrokers(records)
	records = i.appendLoglets(records)
	records = i.appendTopics(records)
	records = i.appendTombstones(records)
	records = i.appendTiers(records)
	records = i.appendConfigs(records)
	records = i.appendSecurity(records)
	records = i.appendMirrors(records)
	if i.NextProducerID > 0 {
		records = append(records, ProducerIDsRecord{BrokerID: -1, BrokerEpoch: -1, NextProducerID: i.NextProducerID})
	}
	return records
}

func (i *Image) appendBrokers(records []Record) []Record {
	byEpoch := func(a, b *Broker) int { return cmp.Compare(a.Epoch, b.Epoch) }
	for _, b := range slices.SortedFunc(i.Brokers(), byEpoch) {
		records = append(records, RegisterBrokerRecord{
			ID: b.ID, Epoch: b.Epoch, Incarnation: b.Incarnation, Directory: b.Directory, Rack: b.Rack, Listeners: b.Listeners,
			Cluster: b.Cluster, Fenced: b.Fenced, InControlledShutdown: b.InControlledShutdown, Replica: b.Replica, FeatureLevel: b.FeatureLevel,
			DiskEpoch: b.DiskEpoch, Sidelined: b.Sidelined, Sidelinings: b.Sidelinings,
		})
		if len(b.Offers) > 0 {
			records = append(records, OffersRecord{Broker: b.ID, Offers: b.Offers})
		}
	}
	records = append(records, BrokerEpochRecord{Next: i.NextBrokerEpoch})
	if i.NextReplicaID > 0 {
		records = append(records, ReplicaIDRecord{Next: i.NextReplicaID})
	}
	return records
}

func (i *Image) appendLoglets(records []Record) []Record {
	for l := range i.Loglets() {
		rec := LogletRecord{*l}
		rec.Partitions = 0
		records = append(records, rec)
	}
	if i.nextLoglet > 0 {
		records = append(records, LogletIDRecord{Next: i.nextLoglet})
	}
	return records
}

func (i *Image) appendTopics(records []Record) []Record {
	byName := func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) }
	for _, t := range slices.SortedFunc(i.Topics(), byName) {
		records = append(records, TopicRecord{Name: t.Name, ID: t.ID})
		for n, p := range t.Partitions {
			records = append(records, PartitionRecord{
				TopicID: t.ID, Partition: int32(n), Replicas: p.Replicas, ISR: p.ISR, ELR: p.ELR, Birth: p.Birth,
				Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch,
				Adding: p.Adding, Removing: p.Removing, UncleanEpoch: p.UncleanEpoch, Slot: p.Slot,
			})
		}
	}
	return records
}

func (i *Image) appendConfigs(records []Record) []Record {
	order := func(a, b ConfigResource) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name))
	}
	all := i.allConfigs()
	for _, r := range slices.SortedFunc(maps.Keys(all), order) {
		for _, name := range slices.Sorted(maps.Keys(all[r])) {
			records = append(records, ConfigRecord{Resource: r, Name: name, Value: new(all[r][name])})
		}
	}
	return records
}

func (i *Image) appendSecurity(records []Record) []Record {
	for _, user := range i.ScramUsers() {
		for m, c := range i.users[user] {
			if c.current != nil {
				records = append(records, ScramCredentialRecord{User: user, Mechanism: ScramMechanism(m), Credential: c.current})
			}
		}
	}
	for _, b := range i.acls.Find(acl.AnyBinding()) {
		records = append(records, ACLRecord{Binding: b})
	}
	for _, e := range i.quotas.Entities() {
		for kind, rate := range i.quotas[e] {
			if rate > 0 {
				records = append(records, ClientQuotaRecord{Entity: e, Kind: quota.Kind(kind), Rate: rate})
			}
		}
	}
	return records
}
