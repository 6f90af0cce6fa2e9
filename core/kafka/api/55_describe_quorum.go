package api

import (
	"context"
	"maps"
	"math"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/protocol"
)

// metadataTopic is what Kafka calls the metadata log; it has one partition.
const metadataTopic = "__cluster_metadata"

// describeQuorum answers DescribeQuorum (key 55), v0 to v2, as the leader of the metadata log sees
// it. Terms are reported as leader epochs and indexes as offsets, so a log's end offset is its last
// index plus one. A replica is identified by its node and directory; a node that has lost its disk
// has two replicas during the replacement. Kafka's observers are the learners, followed by the
// running brokers that have no replica.
//
//	v1  when replicas were last heard from (KIP-836)
//	v2  error messages; replica endpoints (KIP-853), which are the plugins' peer addresses
func (a *quorumAPI) describeQuorum(ctx context.Context, s *Session, req *kmsg.DescribeQuorumRequest) (*kmsg.DescribeQuorumResponse, error) {
	resp, err := byLeader(ctx, a, s, req, func(ctx context.Context) (*kmsg.DescribeQuorumResponse, error) {
		return a.quorumHere(ctx, req)
	})
	if err != nil {
		resp = kmsg.NewPtrDescribeQuorumResponse()
		resp.ErrorCode, resp.ErrorMessage = verdict(a.log, "DescribeQuorum", quorumError(err))
	}
	a.quorum.Annotate(ctx, req, resp)
	return resp, nil
}

func (a *quorumAPI) quorumHere(ctx context.Context, req *kmsg.DescribeQuorumRequest) (*kmsg.DescribeQuorumResponse, error) {
	status, err := a.quorum.Status(ctx)
	if err != nil {
		return nil, err
	}
	members, err := a.quorum.Members(ctx)
	if err != nil {
		return nil, err
	}
	var observers []controller.Observer
	if !controller.AsksMembersOnly(req) {
		observers = a.quorum.Observers(members.Members)
	}
	resp := kmsg.NewPtrDescribeQuorumResponse()
	for _, t := range req.Topics {
		topic := kmsg.NewDescribeQuorumResponseTopic()
		topic.Topic = t.Topic
		for _, p := range t.Partitions {
			if t.Topic == metadataTopic && p.Partition == 0 {
				topic.Partitions = append(topic.Partitions, quorumPartition(status, members, observers, time.Now()))
				continue
			}
			unknown := kmsg.NewDescribeQuorumResponseTopicPartition()
			unknown.Partition, unknown.ErrorCode = p.Partition, int16(protocol.UnknownTopicOrPartition)
			unknown.ErrorMessage = new("only " + metadataTopic + "-0 is replicated by a quorum")
			topic.Partitions = append(topic.Partitions, unknown)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	resp.Nodes = quorumNodes(members)
	return resp, nil
}

func quorumPartition(s consensus.Status, members consensus.Membership, observers []controller.Observer, now time.Time) kmsg.DescribeQuorumResponseTopicPartition {
	out := kmsg.NewDescribeQuorumResponseTopicPartition()
	out.LeaderID, out.LeaderEpoch = -1, int32(min(s.Leadership.Term, math.MaxInt32)) // a ballot may be larger
	if leader, ok := memberOf(members, s.Leadership.Leader); ok {
		out.LeaderID = leader.BrokerID
	}
	out.HighWatermark = int64(s.CommitIndex) + 1
	for _, m := range members.Members {
		state := replicaState(m, s, now)
		if m.Role == consensus.Voter {
			out.CurrentVoters = append(out.CurrentVoters, state)
		} else {
			out.Observers = append(out.Observers, state)
		}
	}
	for _, o := range observers {
		if !o.Fenced {
			out.Observers = append(out.Observers, observerState(o, s))
		}
	}
	return out
}

// observerState returns what an observer's last heartbeat said.
func observerState(o controller.Observer, s consensus.Status) kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
	out := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
	out.ReplicaID, out.ReplicaDirectoryID, out.LogEndOffset = o.Broker, protocol.DirectoryID(o.Replica), -1
	if o.Heard.IsZero() {
		return out
	}
	out.LogEndOffset, out.LastFetchTimestamp = int64(o.Applied)+1, o.Heard.UnixMilli()
	if o.Applied >= s.CommitIndex {
		out.LastCaughtUpTimestamp = out.LastFetchTimestamp
	}
	return out
}

// replicaState returns the leader's view of a replica. The leader's own state is always known.
func replicaState(m consensus.Member, s consensus.Status, now time.Time) kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
	out := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
	out.ReplicaID, out.ReplicaDirectoryID, out.LogEndOffset = m.BrokerID, protocol.DirectoryID(m.ReplicaID), -1
	if m.ReplicaID == s.Leadership.Leader {
		out.LogEndOffset = int64(s.LastIndex) + 1
		out.LastFetchTimestamp, out.LastCaughtUpTimestamp = now.UnixMilli(), now.UnixMilli()
		return out
	}
	for _, p := range s.Peers {
		if p.ReplicaID != m.ReplicaID {
			continue
		}
		out.LogEndOffset = int64(p.Match) + 1
		if p.LastContact < 0 {
			continue // the leader has never heard from it
		}
		out.LastFetchTimestamp = now.Add(-p.LastContact).UnixMilli()
		if p.Match >= s.CommitIndex {
			out.LastCaughtUpTimestamp = out.LastFetchTimestamp
		}
	}
	return out
}

// quorumListener is the name under which responses report the plugins' listeners.
const quorumListener = "CONSENSUS"

// quorumNodes returns the nodes, each with the address of its newest replica.
func quorumNodes(members consensus.Membership) []kmsg.DescribeQuorumResponseNode {
	newest := map[int32]consensus.Member{}
	for _, m := range members.Members {
		if m.ReplicaID > newest[m.BrokerID].ReplicaID {
			newest[m.BrokerID] = m
		}
	}
	var out []kmsg.DescribeQuorumResponseNode
	for _, id := range slices.Sorted(maps.Keys(newest)) {
		m := newest[id]
		n := kmsg.NewDescribeQuorumResponseNode()
		n.NodeID = id
		host, port, err := net.SplitHostPort(m.Address)
		number, numberErr := strconv.ParseUint(port, 10, 16)
		if err == nil && numberErr == nil {
			l := kmsg.NewDescribeQuorumResponseNodeListener()
			l.Name, l.Host, l.Port = quorumListener, host, uint16(number)
			n.Listeners = append(n.Listeners, l)
		}
		out = append(out, n)
	}
	return out
}
