package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/coordinator/txn"
	"github.com/quorate/quorate/protocol"
)

// stateTopicOf returns the topic of the coordinator that a producer's or a member's request is for, or "". Clients
// remember that coordinator until it refuses them.
func stateTopicOf(req kmsg.Request) string {
	switch req := req.(type) {
	case *kmsg.JoinGroupRequest, *kmsg.SyncGroupRequest, *kmsg.HeartbeatRequest, *kmsg.LeaveGroupRequest,
		*kmsg.ConsumerGroupHeartbeatRequest, *kmsg.ShareGroupHeartbeatRequest,
		*kmsg.OffsetCommitRequest, *kmsg.OffsetFetchRequest, *kmsg.TxnOffsetCommitRequest:
		return group.OffsetsTopic
	case *kmsg.AddPartitionsToTxnRequest, *kmsg.AddOffsetsToTxnRequest, *kmsg.EndTxnRequest:
		return txn.StateTopic
	case *kmsg.InitProducerIDRequest:
		if req.TransactionalID != nil {
			return txn.StateTopic
		}
	}
	return ""
}

const notCoordinatorCode = int16(protocol.NotCoordinator)

// notCoordinator refuses a request that has a stateTopicOf.
func notCoordinator(req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.OffsetCommitRequest:
		return refuseOffsetCommit(req)
	case *kmsg.TxnOffsetCommitRequest:
		return refuseTxnOffsetCommit(req)
	case *kmsg.OffsetFetchRequest:
		return refuseOffsetFetch(req)
	case *kmsg.AddPartitionsToTxnRequest:
		return refuseAddPartitions(req)
	}
	return refuse(req, notCoordinatorCode, protocol.MessageOf(errLost))
}

func refuseOffsetCommit(req *kmsg.OffsetCommitRequest) kmsg.Response {
	resp := kmsg.NewPtrOffsetCommitResponse()
	for _, t := range req.Topics {
		out := kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: notCoordinatorCode})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func refuseTxnOffsetCommit(req *kmsg.TxnOffsetCommitRequest) kmsg.Response {
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	for _, t := range req.Topics {
		out := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: notCoordinatorCode})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// refuseOffsetFetch fills in the fields of all versions: v1 has errors only in its partitions, and v8 only in its groups.
func refuseOffsetFetch(req *kmsg.OffsetFetchRequest) kmsg.Response {
	resp := &kmsg.OffsetFetchResponse{ErrorCode: notCoordinatorCode}
	for _, g := range req.Groups {
		resp.Groups = append(resp.Groups, kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: notCoordinatorCode})
	}
	for _, t := range req.Topics {
		out := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, noOffset(p, notCoordinatorCode))
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func refuseAddPartitions(req *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	resp := &kmsg.AddPartitionsToTxnResponse{ErrorCode: notCoordinatorCode}
	for _, t := range req.Topics {
		out := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: p, ErrorCode: notCoordinatorCode})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}
