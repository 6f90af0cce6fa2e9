package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
)

// check is what an API requires of a client when authorization is on.
type check struct {
	// needs and note become a row of docs/operations/acls.md, which core's tests then verify
	// against a running broker.
	needs, note string
	guard       guard
}

// checks lists every API of a client listener. The broker that receives a request checks it before
// forwarding it; requests on the cluster listener are not checked.
var checks = map[kmsg.Key]check{
	kmsg.Produce:                      inHandler("write on topic", "in a transaction, also write on transactional-id"),
	kmsg.Fetch:                        inHandler("read on topic", "replicas fetch only on the cluster listener"),
	kmsg.ListOffsets:                  {"describe on topic", "", around(access.listOffsets)},
	kmsg.Metadata:                     inHandler("describe on topic", "lists only those topics; automatic creation is checked like CreateTopics"),
	kmsg.OffsetCommit:                 {"read on group and read on topic", "", around(access.offsetCommit)},
	kmsg.OffsetFetch:                  {"describe on group and describe on topic", "lists only those topics", around(access.offsetFetch)},
	kmsg.FindCoordinator:              inHandler("describe on group", "for a transaction, describe on transactional-id instead; for share state, cluster-action on cluster"),
	kmsg.JoinGroup:                    asMember(func(r *kmsg.JoinGroupRequest) string { return r.Group }),
	kmsg.Heartbeat:                    asMember(func(r *kmsg.HeartbeatRequest) string { return r.Group }),
	kmsg.LeaveGroup:                   asMember(func(r *kmsg.LeaveGroupRequest) string { return r.Group }),
	kmsg.SyncGroup:                    asMember(func(r *kmsg.SyncGroupRequest) string { return r.Group }),
	kmsg.DescribeGroups:               {"describe on group", "", around(access.describeGroups)},
	kmsg.ListGroups:                   {"describe on group or describe on cluster", "lists only those groups", around(access.listGroups)},
	kmsg.SASLHandshake:                public,
	kmsg.ApiVersions:                  public,
	kmsg.CreateTopics:                 {"create on topic or create on cluster", "returns the settings only with describe-configs on topic", around(access.createTopics)},
	kmsg.DeleteTopics:                 {"delete on topic or delete on cluster", "by id, also describe on topic", around(access.deleteTopics)},
	kmsg.DeleteRecords:                {"delete on topic", "", around(access.deleteRecords)},
	kmsg.InitProducerID:               {"write on transactional-id", "without one, write on any topic or idempotent-write on cluster", whole(access.initProducerID)},
	kmsg.OffsetForLeaderEpoch:         {"describe on topic or cluster-action on cluster", "", around(access.offsetForLeaderEpoch)},
	kmsg.AddPartitionsToTxn:           {"write on transactional-id and write on topic", "from v4, cluster-action on cluster instead", around(access.addPartitionsToTxn)},
	kmsg.AddOffsetsToTxn:              {"write on transactional-id and read on group", "", whole(access.addOffsetsToTxn)},
	kmsg.EndTxn:                       {"write on transactional-id", "", whole(access.endTxn)},
	kmsg.WriteTxnMarkers:              {"alter on cluster or cluster-action on cluster", "", whole(access.writeTxnMarkers)},
	kmsg.TxnOffsetCommit:              {"write on transactional-id and read on group and read on topic", "", around(access.txnOffsetCommit)},
	kmsg.DescribeACLs:                 onCluster(acl.Describe),
	kmsg.CreateACLs:                   onCluster(acl.Alter),
	kmsg.DeleteACLs:                   onCluster(acl.Alter),
	kmsg.DescribeConfigs:              {"describe-configs on topic", configsNote, around(access.describeConfigs)},
	kmsg.AlterConfigs:                 {"alter-configs on topic", configsNote, around(access.alterConfigs)},
	kmsg.AlterReplicaLogDirs:          onCluster(acl.Alter),
	kmsg.DescribeLogDirs:              onCluster(acl.Describe),
	kmsg.SASLAuthenticate:             public,
	kmsg.CreatePartitions:             {"alter on topic", "", around(access.createPartitions)},
	kmsg.DeleteGroups:                 {"delete on group", "", around(access.deleteGroups)},
	kmsg.ElectLeaders:                 onCluster(acl.Alter),
	kmsg.IncrementalAlterConfigs:      {"alter-configs on topic", configsNote, around(access.incrementalAlterConfigs)},
	kmsg.AlterPartitionAssignments:    onCluster(acl.Alter),
	kmsg.ListPartitionReassignments:   onCluster(acl.Describe),
	kmsg.OffsetDelete:                 {"delete on group and read on topic", "", around(access.offsetDelete)},
	kmsg.DescribeClientQuotas:         onCluster(acl.DescribeConfigs),
	kmsg.AlterClientQuotas:            onCluster(acl.AlterConfigs),
	kmsg.DescribeUserSCRAMCredentials: onCluster(acl.Describe),
	kmsg.AlterUserSCRAMCredentials:    onCluster(acl.Alter),
	kmsg.DescribeQuorum:               onCluster(acl.Describe),
	kmsg.UpdateFeatures:               onCluster(acl.Alter),
	kmsg.DescribeCluster:              inHandler("nothing", "returns authorized operations only with describe on cluster"),
	kmsg.DescribeProducers:            {"read on topic", "", around(access.describeProducers)},
	kmsg.UnregisterBroker:             onCluster(acl.Alter),
	kmsg.DescribeTransactions:         {"describe on transactional-id", "lists only topics with describe", around(access.describeTransactions)},
	kmsg.ListTransactions:             {"describe on transactional-id", "lists only those ids", around(access.listTransactions)},
	kmsg.ConsumerGroupHeartbeat:       {"read on group and describe on topic", "a regular expression matches only those topics", whole(access.consumerGroupHeartbeat)},
	kmsg.ConsumerGroupDescribe:        {"describe on group and describe on topic", "for every topic of the group", around(access.consumerGroupDescribe)},
	kmsg.GetTelemetrySubscriptions:    public,
	kmsg.PushTelemetry:                public,
	kmsg.ListConfigResources:          onCluster(acl.DescribeConfigs),
	kmsg.DescribeTopicPartitions:      inHandler("describe on topic", "lists only those topics"),
	kmsg.ShareGroupHeartbeat:          {"read on group and describe on topic", "", whole(access.shareGroupHeartbeat)},
	kmsg.ShareGroupDescribe:           {"describe on group and describe on topic", "for every topic of the group", around(access.shareGroupDescribe)},
	kmsg.ShareFetch:                   inHandler("read on group and read on topic", ""),
	kmsg.ShareAcknowledge:             inHandler("read on group and read on topic", ""),
	kmsg.DescribeShareGroupOffsets:    inHandler("describe on group and describe on topic", "lists only those topics"),
	kmsg.AlterShareGroupOffsets:       {"read on group and read on topic", "", around(access.alterShareGroupOffsets)},
	kmsg.DeleteShareGroupOffsets:      {"delete on group and read on topic", "", around(access.deleteShareGroupOffsets)},
	kmsg.AddRaftVoter:                 onCluster(acl.Alter),
	kmsg.RemoveRaftVoter:              onCluster(acl.Alter),
}

const configsNote = "on group for a group's settings, on cluster for all others"

var public = check{needs: "nothing", guard: unguarded}

// inHandler marks APIs whose handler must authorize the request itself, because it streams, pages
// or creates resources as it goes.
func inHandler(needs, note string) check { return check{needs, note, unguarded} }

func onCluster(o acl.Operation) check {
	return check{needs: o.String() + " on cluster", guard: whole(func(c access, _ kmsg.Request) error {
		return c.require(o, acl.TheCluster)
	})}
}

func asMember[Req kmsg.Request](groupOf func(Req) string) check {
	return check{needs: "read on group", guard: whole(func(c access, req Req) error {
		return c.require(acl.Read, groupNamed(groupOf(req)))
	})}
}
