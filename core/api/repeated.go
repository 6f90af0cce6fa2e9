package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/metadata"
)

// dropRepeated removes duplicate names from a request. A name of a few bytes can produce a megabyte
// of response, so a request that repeats it often enough would exhaust memory. Kafka also drops
// duplicate topics from Metadata requests.
//
// Duplicates are harmless if the response for a name is about as large as the name.
func dropRepeated(req kmsg.Request) {
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		req.Topics = distinct(req.Topics, func(t *kmsg.MetadataRequestTopic) string {
			if t.Topic == nil {
				return "id " + string(t.TopicID[:]) // names contain no spaces
			}
			return *t.Topic
		})
	case *kmsg.DescribeConfigsRequest:
		req.Resources = distinct(req.Resources, func(r *kmsg.DescribeConfigsRequestResource) metadata.ConfigResource {
			return metadata.ResourceOf(metadata.ResourceType(r.ResourceType), r.ResourceName)
		})
	case *kmsg.DescribeProducersRequest:
		req.Topics = distinct(req.Topics, func(t *kmsg.DescribeProducersRequestTopic) string { return t.Topic })
		for i := range req.Topics {
			t := &req.Topics[i]
			t.Partitions = distinct(t.Partitions, func(p *int32) int32 { return *p })
		}
	case *kmsg.WriteTxnMarkersRequest: // a marker takes more room in the log than its partition in the request
		for i := range req.Markers {
			m := &req.Markers[i]
			m.Topics = distinct(m.Topics, func(t *kmsg.WriteTxnMarkersRequestMarkerTopic) string { return t.Topic })
			for j := range m.Topics {
				m.Topics[j].Partitions = distinct(m.Topics[j].Partitions, func(p *int32) int32 { return *p })
			}
		}
	case *kmsg.DescribeTransactionsRequest:
		req.TransactionalIDs = distinct(req.TransactionalIDs, func(id *string) string { return *id })
	case *kmsg.DescribeGroupsRequest:
		req.Groups = distinct(req.Groups, func(id *string) string { return *id })
	case *kmsg.ConsumerGroupDescribeRequest:
		req.Groups = distinct(req.Groups, func(id *string) string { return *id })
	case *kmsg.OffsetFetchRequest:
		req.Groups = distinct(req.Groups, func(g *kmsg.OffsetFetchRequestGroup) string { return g.Group })
	case *kmsg.ListPartitionReassignmentsRequest:
		req.Topics = distinct(req.Topics, func(t *kmsg.ListPartitionReassignmentsRequestTopic) string { return t.Topic })
	case *kmsg.DescribeQuorumRequest:
		req.Topics = distinct(req.Topics, func(t *kmsg.DescribeQuorumRequestTopic) string { return t.Topic })
		for i := range req.Topics {
			t := &req.Topics[i]
			t.Partitions = distinct(t.Partitions, func(p *kmsg.DescribeQuorumRequestTopicPartition) int32 { return p.Partition })
		}
	}
}

// distinct keeps the first element for each key, in place.
func distinct[T any, K comparable](list []T, key func(*T) K) []T {
	if len(list) < 2 {
		return list
	}
	seen := make(map[K]struct{}, len(list))
	kept := list[:0]
	for i := range list {
		k := key(&list[i])
		if _, again := seen[k]; again {
			continue
		}
		seen[k] = struct{}{}
		kept = append(kept, list[i])
	}
	return kept
}
