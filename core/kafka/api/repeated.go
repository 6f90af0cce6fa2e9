package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// dropRepeated merges the entries of a request that name the same thing, so that it is handled and
// answered once. See withoutAmbiguous for the requests that refuse such entries.
func dropRepeated(req kmsg.Request) {
	mergeQuestions(req)
	mergeChanges(req)
}

// mergeQuestions handles requests that change nothing. A name of a few bytes can produce a megabyte of
// response, so a request that repeats it often enough would exhaust memory. Duplicates are harmless if
// the response for a name is about as large as the name.
func mergeQuestions(req kmsg.Request) {
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		type reference struct {
			name string
			id   metadata.UUID
		}
		req.Topics = distinct(req.Topics, func(t *kmsg.MetadataRequestTopic) reference {
			if t.Topic == nil {
				return reference{id: t.TopicID}
			}
			return reference{name: *t.Topic}
		})
	case *kmsg.DescribeConfigsRequest:
		req.Resources = merged(req.Resources, func(r *kmsg.DescribeConfigsRequestResource) metadata.ConfigResource {
			return metadata.ResourceOf(metadata.ResourceType(r.ResourceType), r.ResourceName)
		}, func(first, again *kmsg.DescribeConfigsRequestResource) {
			all := len(first.ConfigNames) == 0 || len(again.ConfigNames) == 0
			first.ConfigNames = append(first.ConfigNames, again.ConfigNames...)
			if all {
				first.ConfigNames = nil
			}
		})
	case *kmsg.DescribeProducersRequest:
		req.Topics = mergedTopics(req.Topics, func(t *kmsg.DescribeProducersRequestTopic) (string, *[]int32) { return t.Topic, &t.Partitions }, itself)
	case *kmsg.DescribeTransactionsRequest:
		req.TransactionalIDs = distinct(req.TransactionalIDs, itself)
	case *kmsg.DescribeGroupsRequest:
		req.Groups = distinct(req.Groups, itself)
	case *kmsg.ConsumerGroupDescribeRequest:
		req.Groups = distinct(req.Groups, itself)
	case *kmsg.ShareGroupDescribeRequest:
		req.GroupIDs = distinct(req.GroupIDs, itself)
	case *kmsg.DescribeShareGroupOffsetsRequest:
		req.Groups = merged(req.Groups, func(g *kmsg.DescribeShareGroupOffsetsRequestGroup) string { return g.GroupID }, func(first, again *kmsg.DescribeShareGroupOffsetsRequestGroup) {
			all := first.Topics == nil || again.Topics == nil
			first.Topics = append(first.Topics, again.Topics...)
			if all {
				first.Topics = nil
			}
		})
	case *kmsg.DeleteShareGroupOffsetsRequest:
		req.Topics = distinct(req.Topics, func(t *kmsg.DeleteShareGroupOffsetsRequestTopic) string { return t.Topic })
	case *kmsg.OffsetFetchRequest:
		req.Groups = merged(req.Groups, func(g *kmsg.OffsetFetchRequestGroup) string { return g.Group }, func(first, again *kmsg.OffsetFetchRequestGroup) {
			all := first.Topics == nil || again.Topics == nil
			first.Topics = append(first.Topics, again.Topics...)
			if all {
				first.Topics = nil
			}
		})
	case *kmsg.ListPartitionReassignmentsRequest:
		req.Topics = mergedTopics(req.Topics, func(t *kmsg.ListPartitionReassignmentsRequestTopic) (string, *[]int32) { return t.Topic, &t.Partitions }, itself)
	case *kmsg.DescribeQuorumRequest:
		req.Topics = mergedTopics(req.Topics, func(t *kmsg.DescribeQuorumRequestTopic) (string, *[]kmsg.DescribeQuorumRequestTopicPartition) {
			return t.Topic, &t.Partitions
		}, func(p *kmsg.DescribeQuorumRequestTopicPartition) int32 { return p.Partition })
	}
}

// mergeChanges handles the requests for which Kafka acts on the last entry that names a thing.
func mergeChanges(req kmsg.Request) {
	switch req := req.(type) {
	case *kmsg.DeleteGroupsRequest:
		req.Groups = distinct(req.Groups, itself)
	case *kmsg.DeleteRecordsRequest:
		req.Topics = mergedTopics(req.Topics, func(t *kmsg.DeleteRecordsRequestTopic) (string, *[]kmsg.DeleteRecordsRequestTopicPartition) {
			return t.Topic, &t.Partitions
		}, func(p *kmsg.DeleteRecordsRequestTopicPartition) int32 { return p.Partition })
	case *kmsg.AddPartitionsToTxnRequest:
		req.Topics = mergedTopics(req.Topics, func(t *kmsg.AddPartitionsToTxnRequestTopic) (string, *[]int32) { return t.Topic, &t.Partitions }, itself)
	case *kmsg.WriteTxnMarkersRequest: // a marker takes more room in the log than its partition in the request
		for i := range req.Markers {
			m := &req.Markers[i]
			m.Topics = mergedTopics(m.Topics, func(t *kmsg.WriteTxnMarkersRequestMarkerTopic) (string, *[]int32) { return t.Topic, &t.Partitions }, itself)
		}
	case *kmsg.AlterReplicaLogDirsRequest:
		keepLastDirs(req)
	}
}

// keepLastDirs leaves each partition only in the last directory that names it.
func keepLastDirs(req *kmsg.AlterReplicaLogDirsRequest) {
	seen := map[partitionName]bool{}
	for i := range slices.Backward(req.Dirs) {
		dir := &req.Dirs[i]
		for j := range dir.Topics {
			t := &dir.Topics[j]
			t.Partitions = slices.DeleteFunc(t.Partitions, func(n int32) bool {
				again := seen[partitionName{t.Topic, n}]
				seen[partitionName{t.Topic, n}] = true
				return again
			})
		}
		dir.Topics = slices.DeleteFunc(dir.Topics, func(t kmsg.AlterReplicaLogDirsRequestDirTopic) bool { return len(t.Partitions) == 0 })
	}
}

// mergedTopics leaves one entry for each topic, with the last entry for each of its partitions.
func mergedTopics[T, P any](topics []T, fields func(*T) (name string, partitions *[]P), number func(*P) int32) []T {
	partitions := func(t *T) *[]P {
		_, list := fields(t)
		return list
	}
	topics = merged(topics, func(t *T) string {
		name, _ := fields(t)
		return name
	}, func(first, again *T) { *partitions(first) = append(*partitions(first), *partitions(again)...) })
	for i := range topics {
		list := partitions(&topics[i])
		*list = merged(*list, number, func(first, again *P) { *first = *again })
	}
	return topics
}

// distinct keeps the first element for each key, in place.
func distinct[T any, K comparable](list []T, key func(*T) K) []T {
	return merged(list, key, func(_, _ *T) {})
}

// merged is like distinct, but calls merge for each element that it drops.
func merged[T any, K comparable](list []T, key func(*T) K, merge func(first, again *T)) []T {
	if len(list) < 2 {
		return list
	}
	at := make(map[K]int, len(list))
	kept := list[:0]
	for i := range list {
		k := key(&list[i])
		if first, again := at[k]; again {
			merge(&kept[first], &list[i])
			continue
		}
		at[k] = len(kept)
		kept = append(kept, list[i])
	}
	return kept
}

func itself[T any](v *T) T { return *v }
