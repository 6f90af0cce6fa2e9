package metadata

import (
	"fmt"
	"math"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/quorate/quorate/core/cluster/metadata/metadatapb"
)

// DecodeRecords reads what EncodeRecords wrote. It refuses anything unknown, including fields: a partly
// understood record would make this replica diverge from its peers. The records own their memory. It skips the
// checksum that Image.Seal has added; Delta.Apply checks that.
func DecodeRecords(data []byte) ([]Record, error) {
	_, data = unseal(data)
	if len(data) > MaxBatchBytes {
		return nil, fmt.Errorf("decode metadata records: %d bytes, the limit is %d", len(data), MaxBatchBytes)
	}
	batch := &metadatapb.RecordBatch{}
	if err := proto.Unmarshal(data, batch); err != nil {
		return nil, fmt.Errorf("decode metadata records: %w", err)
	}
	if err := refuseUnknown(batch.ProtoReflect()); err != nil {
		return nil, fmt.Errorf("decode metadata records: %w", err)
	}
	records := make([]Record, len(batch.GetRecords()))
	for i, r := range batch.GetRecords() {
		rec, err := decodeRecord(r)
		if err != nil {
			return nil, fmt.Errorf("decode metadata record %d: %w", i, err)
		}
		records[i] = rec
	}
	return records, nil
}

// refuseUnknown looks for unknown fields in m and its nested messages.
func refuseUnknown(m protoreflect.Message) (err error) {
	if len(m.GetUnknown()) > 0 {
		return fmt.Errorf("%s has fields that this version does not know: %w", m.Descriptor().Name(), ErrNewer)
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil:
		case f.IsList():
			for i := range v.List().Len() {
				if err = refuseUnknown(v.List().Get(i).Message()); err != nil {
					return false
				}
			}
		default:
			err = refuseUnknown(v.Message())
		}
		return err == nil
	})
	return err
}

func decodeRecord(r *metadatapb.Record) (Record, error) {
	switch k := r.GetKind().(type) {
	case *metadatapb.Record_Cluster:
		return ClusterRecord{ID: k.Cluster.GetId(), Founding: k.Cluster.GetFounding()}, nil
	case *metadatapb.Record_RegisterBroker:
		return decodeRegisterBroker(k.RegisterBroker)
	case *metadatapb.Record_BrokerChange:
		c := k.BrokerChange
		directory, err := decodeOptionalUUID(c.GetDirectory())
		return BrokerChangeRecord{
			ID: c.GetId(), Epoch: c.GetEpoch(), Fenced: c.Fenced, InControlledShutdown: c.InControlledShutdown, DiskEpoch: c.GetStamp(), Directory: directory,
			Sidelined: c.Sidelined, Sidelinings: c.GetSidelinings(),
		}, err
	case *metadatapb.Record_UnregisterBroker:
		return UnregisterBrokerRecord{ID: k.UnregisterBroker.GetId(), Epoch: k.UnregisterBroker.GetEpoch()}, nil
	case *metadatapb.Record_BrokerEpoch:
		return BrokerEpochRecord{Next: k.BrokerEpoch.GetNext()}, nil
	case *metadatapb.Record_ReplicaId:
		return ReplicaIDRecord{Next: k.ReplicaId.GetNext()}, nil
	case *metadatapb.Record_FeatureLevel:
		level, err := decodeLevel(k.FeatureLevel.GetLevel())
		return FeatureLevelRecord{Level: level}, err
	case *metadatapb.Record_ProducerIds:
		p := k.ProducerIds
		return ProducerIDsRecord{BrokerID: p.GetBrokerId(), BrokerEpoch: p.GetBrokerEpoch(), NextProducerID: p.GetNextProducerId()}, nil
	case *metadatapb.Record_ScramCredential:
		return decodeScramCredential(k.ScramCredential)
	case *metadatapb.Record_Acl:
		return decodeACL(k.Acl)
	case *metadatapb.Record_ClientQuota:
		return decodeClientQuota(k.ClientQuota)
	case *metadatapb.Record_Switch:
		return decodeSwitch(k.Switch)
	default:
		return decodeTopicRecord(r)
	}
}

func decodeTopicRecord(r *metadatapb.Record) (Record, error) {
	switch k := r.GetKind().(type) {
	case *metadatapb.Record_Topic:
		id, err := decodeUUID(k.Topic.GetId())
		return TopicRecord{Name: k.Topic.GetName(), ID: id}, err
	case *metadatapb.Record_Partition:
		p := k.Partition
		id, err := decodeUUID(p.GetTopicId())
		return PartitionRecord{
			TopicID: id, Partition: p.GetPartition(), Replicas: p.GetReplicas(), ISR: p.GetIsr(), ELR: p.GetElr(), Birth: p.GetBirth(),
			Leader: p.GetLeader(), LeaderEpoch: p.GetLeaderEpoch(), PartitionEpoch: p.GetPartitionEpoch(),
			Adding: p.GetReassignment().GetAdding(), Removing: p.GetReassignment().GetRemoving(), UncleanEpoch: p.GetUncleanEpoch(),
			Slot: decodeSlot(p.GetSlot()),
		}, err
	case *metadatapb.Record_PartitionChange:
		c := k.PartitionChange
		id, err := decodeUUID(c.GetTopicId())
		return PartitionChangeRecord{
			TopicID: id, Partition: c.GetPartition(), Leader: c.Leader, ISR: c.GetIsr(), Replicas: c.GetReplicas(),
			Reassignment: decodeReassignment(c.GetReassignment()), Unclean: c.GetUnclean(),
			Slot: decodeSlot(c.GetSlot()), MinLeaderEpoch: c.GetMinLeaderEpoch(), ELR: decodeEligible(c.GetElr()),
		}, err
	case *metadatapb.Record_RemoveTopic:
		id, err := decodeUUID(k.RemoveTopic.GetId())
		return RemoveTopicRecord{ID: id}, err
	case *metadatapb.Record_Config:
		c := k.Config
		if t := c.GetResourceType(); t != int32(TopicResource) && t != int32(BrokerResource) && t != int32(ClientMetricsResource) && t != int32(GroupResource) {
			return nil, fmt.Errorf("unknown resource type %d", t)
		}
		resource := ConfigResource{Type: ResourceType(c.GetResourceType()), Name: c.GetResourceName()}
		return ConfigRecord{Resource: resource, Name: c.GetName(), Value: c.Value}, nil
	case *metadatapb.Record_Tier:
		return decodeTier(k.Tier)
	case *metadatapb.Record_TierEra:
		return TierEraRecord{Era: k.TierEra.GetEra()}, nil
	case *metadatapb.Record_TierPurge:
		id, err := decodeUUID(k.TierPurge.GetTopicId())
		return TierPurgeRecord{Topic: id, Done: k.TierPurge.GetDone()}, err
	case *metadatapb.Record_Mirror:
		return decodeMirror(k.Mirror), nil
	case *metadatapb.Record_MirrorTopic:
		return decodeMirrorTopic(k.MirrorTopic)
	case *metadatapb.Record_MirrorPosition:
		return decodeMirrorPosition(k.MirrorPosition)
	case *metadatapb.Record_MirrorMark:
		return decodeMirrorMark(k.MirrorMark), nil
	case *metadatapb.Record_Tombstone:
		return decodeTombstone(k.Tombstone)
	default:
		return decodeLogletRecord(r)
	}
}

func decodeRegisterBroker(r *metadatapb.RegisterBroker) (Record, error) {
	incarnation, err := decodeUUID(r.GetIncarnation())
	if err != nil {
		return nil, err
	}
	level, err := decodeLevel(r.GetFeatureLevel())
	if err != nil {
		return nil, err
	}
	rec := RegisterBrokerRecord{
		ID: r.GetId(), Epoch: r.GetEpoch(), Incarnation: incarnation, Rack: r.GetRack(),
		Cluster: decodeEndpoint(r.GetCluster()), Fenced: r.GetFenced(), InControlledShutdown: r.GetInControlledShutdown(),
		Replica: r.GetReplica(), FeatureLevel: level, DiskEpoch: r.GetStamp(), Sidelined: r.GetSidelined(), Sidelinings: r.GetSidelinings(),
	}
	for _, e := range r.GetListeners() {
		rec.Listeners = append(rec.Listeners, decodeEndpoint(e))
	}
	rec.Directory, err = decodeOptionalUUID(r.GetDirectory())
	return rec, err
}

func decodeOptionalUUID(b []byte) (UUID, error) {
	if len(b) == 0 {
		return UUID{}, nil
	}
	return decodeUUID(b)
}

func decodeLevel(level int32) (int16, error) {
	if level < 0 || level > math.MaxInt16 {
		return 0, fmt.Errorf("feature level %d is out of range", level)
	}
	return int16(level), nil
}

func decodeReassignment(r *metadatapb.Reassignment) *Reassignment {
	if r == nil {
		return nil
	}
	return &Reassignment{Adding: r.GetAdding(), Removing: r.GetRemoving()}
}

func decodeEligible(e *metadatapb.Eligible) *Eligible {
	if e == nil {
		return nil
	}
	return &Eligible{Replicas: e.GetReplicas()}
}

func decodeEndpoint(e *metadatapb.Endpoint) Endpoint {
	return Endpoint{Name: e.GetName(), Host: e.GetHost(), Port: e.GetPort(), Security: e.GetSecurity()}
}

func decodeUUID(b []byte) (id UUID, err error) {
	if len(b) != len(id) {
		return id, fmt.Errorf("id has %d bytes, want 16", len(b))
	}
	return UUID(b), nil
}
