package controller

import (
	"encoding/binary"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// nextReplicaTag is the tagged field of a refused AddRaftVoter that holds the expected id, as
// eight big-endian bytes.
const nextReplicaTag = 10002

// anyReplicaTag is the empty tagged field of an AddRaftVoter that accepts a higher id than it names.
// The response has the id in nextReplicaTag.
const anyReplicaTag = 10024

// AnyReplicaFrom returns a request that reserves the first unused replica id from least on. Nodes
// that join together would otherwise all guess the same id.
func AnyReplicaFrom(node int32, least uint64) *kmsg.AddRaftVoterRequest {
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.SetVersion(1)
	req.VoterID, req.VoterDirectoryID = node, protocol.DirectoryID(least)
	req.UnknownTags.Set(anyReplicaTag, []byte{})
	return req
}

func hasTag(tags *kmsg.Tags, want uint32) (found bool) {
	tags.Each(func(tag uint32, _ []byte) { found = found || tag == want })
	return found
}

// reserveReplica reserves the replica id of an AddRaftVoter request. The id must be unused and is
// never reused (rule M1). The replica is not added here.
func (a *idAllocator) reserveReplica(req *kmsg.AddRaftVoterRequest) *kmsg.AddRaftVoterResponse {
	resp := kmsg.NewPtrAddRaftVoterResponse()
	id, next := ReplicaOf(req.VoterID, req.VoterDirectoryID), a.draft.delta.NextReplicaID()
	if hasTag(&req.UnknownTags, anyReplicaTag) {
		id = max(id, next)
		SetNextReplica(&resp.UnknownTags, id)
	}
	if id < next {
		resp.ErrorCode, resp.ErrorMessage = result(protocol.Errorf(protocol.DuplicateVoter, "replica id %d was used before, and ids are never reused; the next one is %d", id, next))
		SetNextReplica(&resp.UnknownTags, next)
		return resp
	}
	if id == math.MaxUint64 {
		resp.ErrorCode, resp.ErrorMessage = result(protocol.Errorf(protocol.InvalidRequest, "replica id %d is too large; the next one is %d", id, next))
		return resp
	}
	err := a.draft.stage(metadata.ReplicaIDRecord{Next: id + 1})
	resp.ErrorCode, resp.ErrorMessage = result(err)
	return resp
}

// ReplicaOf returns the replica of the metadata log that a Kafka request identifies by node and
// directory. If no directory is given, the replica id is the node id.
func ReplicaOf(node int32, directory [16]byte) uint64 {
	if replica, ok := protocol.ReplicaOfDirectory(directory); ok {
		return replica
	}
	return uint64(max(node, 0))
}

// SetNextReplica adds the expected id to a refusal.
func SetNextReplica(tags *kmsg.Tags, next uint64) {
	tags.Set(nextReplicaTag, binary.BigEndian.AppendUint64(nil, next))
}

// NextReplica returns the id set by SetNextReplica, or 0.
func NextReplica(tags *kmsg.Tags) (next uint64) {
	tags.Each(func(tag uint32, value []byte) {
		if tag == nextReplicaTag && len(value) == 8 {
			next = binary.BigEndian.Uint64(value)
		}
	})
	return next
}
