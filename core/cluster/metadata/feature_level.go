package metadata

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// A feature level determines what may be written to the metadata log. A version of quorate refuses
// record kinds and fields that it does not know, so a cluster stays at the level that all its nodes
// support until an operator raises it.
//
// A new kind or field gets an entry in neededLevel and, unless the newest level has not
// been released yet, a new LatestFeatureLevel.
const (
	// FirstFeatureLevel is the level of a log that does not name one.
	FirstFeatureLevel int16 = 1
	// LatestFeatureLevel is the highest level that this version supports.
	LatestFeatureLevel int16 = 9
	// UncleanElectionLevel is the first level at which PartitionChangeRecord.Unclean may be set.
	UncleanElectionLevel int16 = 2
	// TransactionsLevel is the first level at which brokers write transaction markers for each other.
	TransactionsLevel int16 = 2
	// ConsumerGroupsLevel is the first level at which a group's partitions may be assigned by its
	// coordinator (KIP-848): older brokers do not know the records of such groups.
	ConsumerGroupsLevel int16 = 2
	// FollowerReadsLevel is the first level at which every broker serves consumers as a follower.
	FollowerReadsLevel int16 = 2
	// SecurityLevel is the first level with SCRAM credentials, ACLs and client quotas.
	SecurityLevel int16 = 3
	// ClientMetricsLevel is the first level with configurations of ClientMetricsResource.
	ClientMetricsLevel int16 = 3
	// SwitchLevel is the first level at which the consensus backend can be switched while the cluster runs.
	SwitchLevel int16 = 4
	// ObserversLevel is the first level with brokers that have no replica of the metadata log.
	ObserversLevel int16 = 4
	// LogletsLevel is the first level at which a consensus backend may replicate topics.
	LogletsLevel int16 = 5
	// DelegationLevel is the first level at which brokers serve each other's consoles and cluster metrics.
	DelegationLevel int16 = 5
	// ShareGroupsLevel is the first level with share groups and with settings per group.
	ShareGroupsLevel int16 = 5
	// DiskSafetyLevel is the first level at which the cluster recognizes empty, foreign and outdated disks, and
	// elections compare the replicas' logs.
	DiskSafetyLevel int16 = 6
	// SidelineLevel is the first level at which the controller sidelines brokers that cannot do their work.
	SidelineLevel int16 = 6
	// ChecksumLevel is the first level at which the entries and snapshots of all logs carry a running checksum.
	ChecksumLevel int16 = 6
	// EarlyFetchLevel is the first level at which a follower may fetch again before it has a response.
	EarlyFetchLevel int16 = 6
)

// FeatureName is the name of the feature level in Kafka's protocol.
const FeatureName = "quorate.version"

// ErrNewer is wrapped in the error for records that a newer version of Quorate wrote.
var ErrNewer = errors.New("start this node with a newer version of quorate")

// neededLevel is the only list of additions since the first level. It maps each record kind (a
// field of Record) and each record field, by its name in records.proto, to the level it requires.
var neededLevel = map[protoreflect.FullName]int16{
	"quorate.metadata.v1.Record.feature_level":             2,
	"quorate.metadata.v1.RegisterBroker.feature_level":     2,
	"quorate.metadata.v1.Partition.unclean_epoch":          UncleanElectionLevel,
	"quorate.metadata.v1.PartitionChange.unclean":          UncleanElectionLevel,
	"quorate.metadata.v1.Record.scram_credential":          SecurityLevel,
	"quorate.metadata.v1.Record.acl":                       SecurityLevel,
	"quorate.metadata.v1.Record.client_quota":              SecurityLevel,
	"quorate.metadata.v1.Record.switch":                    SwitchLevel,
	"quorate.metadata.v1.Record.offers":                    LogletsLevel,
	"quorate.metadata.v1.Record.loglet":                    LogletsLevel,
	"quorate.metadata.v1.Record.remove_loglet":             LogletsLevel,
	"quorate.metadata.v1.Record.loglet_id":                 LogletsLevel,
	"quorate.metadata.v1.Slot.loglet":                      LogletsLevel,
	"quorate.metadata.v1.Slot.stage":                       LogletsLevel,
	"quorate.metadata.v1.Slot.number":                      LogletsLevel,
	"quorate.metadata.v1.Slot.offset":                      LogletsLevel,
	"quorate.metadata.v1.Partition.slot":                   LogletsLevel,
	"quorate.metadata.v1.PartitionChange.slot":             LogletsLevel,
	"quorate.metadata.v1.PartitionChange.min_leader_epoch": LogletsLevel,
	"quorate.metadata.v1.RegisterBroker.stamp":             DiskSafetyLevel,
	"quorate.metadata.v1.BrokerChange.stamp":               DiskSafetyLevel,
	"quorate.metadata.v1.RegisterBroker.sidelined":         SidelineLevel,
	"quorate.metadata.v1.RegisterBroker.sidelinings":       SidelineLevel,
	"quorate.metadata.v1.BrokerChange.sidelined":           SidelineLevel,
	"quorate.metadata.v1.BrokerChange.sidelinings":         SidelineLevel,
	"quorate.metadata.v1.Cluster.founding":                 DiskSafetyLevel,
	"quorate.metadata.v1.RegisterBroker.directory":         DiskSafetyLevel,
	"quorate.metadata.v1.BrokerChange.directory":           DiskSafetyLevel,
	"quorate.metadata.v1.Partition.elr":                    DiskSafetyLevel,
	"quorate.metadata.v1.Partition.birth":                  DiskSafetyLevel,
	"quorate.metadata.v1.PartitionChange.elr":              DiskSafetyLevel,
	"quorate.metadata.v1.Eligible.replicas":                DiskSafetyLevel,
	"quorate.metadata.v1.Record.tier":                      TieringLevel,
	"quorate.metadata.v1.Record.tier_era":                  TieringLevel,
	"quorate.metadata.v1.Record.tier_purge":                TieringLevel,
	"quorate.metadata.v1.Record.mirror":                    MirrorLevel,
	"quorate.metadata.v1.Record.mirror_topic":              MirrorLevel,
	"quorate.metadata.v1.Record.mirror_position":           MirrorLevel,
	"quorate.metadata.v1.Record.mirror_mark":               MirrorLevel,
	"quorate.metadata.v1.Record.tombstone":                 DiskSafetyLevel,
	"quorate.metadata.v1.Offers.Offer.plugin":              PluginNamesLevel,
}

// NeededFeatureLevel returns the lowest level at which rec may be written.
func NeededFeatureLevel(rec Record) (int16, error) {
	switch c, _ := rec.(ConfigRecord); c.Resource.Type { // new values of an old field
	case ClientMetricsResource:
		return ClientMetricsLevel, nil
	case GroupResource:
		if c.namesDeadLetterTopic() {
			return DeadLettersLevel, nil
		}
		return ShareGroupsLevel, nil
	}
	if a, ok := rec.(ACLRecord); ok && a.Binding.NamesSubnet() {
		return SubnetLevel, nil
	}
	r, err := encodeRecord(rec)
	if err != nil {
		return 0, err
	}
	if r.GetMirror().GetSource() == RestoreSource {
		return BackupLevel, nil
	}
	if r.GetMirrorMark().GetKind() == EndsMark {
		return PromotedEndsLevel, nil
	}
	return neededBy(r.ProtoReflect()), nil
}

// neededBy examines every field that is set in m and its nested messages.
func neededBy(m protoreflect.Message) int16 {
	level := FirstFeatureLevel
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		level = max(level, neededLevel[f.FullName()])
		switch {
		case f.Message() == nil:
		case f.IsList():
			for i := range v.List().Len() {
				level = max(level, neededBy(v.List().Get(i).Message()))
			}
		default:
			level = max(level, neededBy(v.Message()))
		}
		return true
	})
	return level
}

func (d *Delta) replayFeatureLevel(rec FeatureLevelRecord) error {
	if rec.Level > LatestFeatureLevel {
		return fmt.Errorf("the cluster is at feature level %d, and this version of quorate supports at most %d: %w", rec.Level, LatestFeatureLevel, ErrNewer)
	}
	if rec.Level <= d.next.FeatureLevel {
		return fmt.Errorf("replay feature level: %d is not above the current level %d", rec.Level, d.next.FeatureLevel)
	}
	d.next.FeatureLevel = rec.Level
	return nil
}

// FeatureLevel is Image.FeatureLevel.
func (d *Delta) FeatureLevel() int16 { return d.next.FeatureLevel }
