//go:build integration

package compat

import (
	"context"
	wire "encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// probe is a member that speaks the protocol by hand, on a connection of its own to a target with one node.
type probe struct {
	*scene
	conn  net.Conn
	id    string
	epoch int32 // of the share session's next request
}

// probe connects once the group has a coordinator. Kafka wants a member's id to be a UUID.
func (s *scene) probe(letter string) *probe {
	w := &probe{scene: s, conn: s.dial(s.brokers[0]), id: strings.Repeat(letter, 21) + "A"}
	must.NoError(s.t, lab.Await(s.ctx, "a coordinator", func(context.Context) (bool, string) {
		found := ask[*kmsg.FindCoordinatorResponse](w, &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: s.name})
		c := code(ask[*kmsg.ShareGroupDescribeResponse](w, &kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{s.name}}).Groups[0].ErrorCode)
		return found.ErrorCode == 0 && (c == "NONE" || c == "GROUP_ID_NOT_FOUND"), c
	}))
	return w
}

// ask sends a request in exactly its version.
func ask[R kmsg.Response](w *probe, req kmsg.Request) R {
	w.t.Helper()
	_, err := w.conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("probe")).AppendRequest(nil, req, 1))
	must.NoError(w.t, err)
	var size uint32
	must.NoError(w.t, wire.Read(w.conn, wire.BigEndian, &size))
	frame := make([]byte, size)
	_, err = io.ReadFull(w.conn, frame)
	must.NoError(w.t, err)
	resp, header := req.ResponseKind(), 4
	if resp.IsFlexible() && req.Key() != kmsg.ApiVersions.Int16() {
		header++
	}
	must.NoError(w.t, resp.ReadFrom(frame[header:]))
	return resp.(R)
}

func code(c int16) string { return protocol.ErrorCode(c).String() }

func (w *probe) heartbeat(epoch int32, topics ...string) *kmsg.ShareGroupHeartbeatResponse {
	return ask[*kmsg.ShareGroupHeartbeatResponse](w, &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: w.name, MemberID: w.id, MemberEpoch: epoch, SubscribedTopicNames: topics})
}

// enter joins the group, waits for the topic to be assigned, and returns the member's epoch.
func (w *probe) enter() (epoch int32) {
	must.NoError(w.t, lab.Await(w.ctx, "an assignment", func(context.Context) (bool, string) {
		resp := w.heartbeat(epoch, w.name)
		epoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0, code(resp.ErrorCode)
	}))
	return epoch
}

type ackRange = kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch

// The types of acknowledgement.
const (
	gap int8 = iota
	accept
	release
	reject
	renew
)

func acks(first, last int64, types ...int8) ackRange {
	return ackRange{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

// fetch sends a ShareFetch for up to five records, after change has edited it. It returns the errors and the acquired ranges.
func (w *probe) fetch(change func(*kmsg.ShareFetchRequest), ranges ...ackRange) string {
	var part kmsg.ShareFetchRequestTopicPartition
	for _, r := range ranges {
		part.AcknowledgementBatches = append(part.AcknowledgementBatches, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch(r))
	}
	req := &kmsg.ShareFetchRequest{
		Version: 2, GroupID: &w.name, MemberID: &w.id, ShareSessionEpoch: w.epoch, ShareAcquireMode: 1,
		MaxWaitMillis: 200, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 5, BatchSize: 5,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: w.topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{part}}},
	}
	if change != nil {
		change(req)
	}
	resp := ask[*kmsg.ShareFetchResponse](w, req)
	if resp.ErrorCode != 0 {
		return "request " + code(resp.ErrorCode)
	}
	w.epoch++
	var words []string
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if p.ErrorCode != 0 {
				words = append(words, "partition "+code(p.ErrorCode))
			}
			if p.AcknowledgeErrorCode != 0 {
				words = append(words, "acknowledgement "+code(p.AcknowledgeErrorCode))
			}
			var got deliveries
			for _, r := range p.AcquiredRecords {
				for offset := r.FirstOffset; offset <= r.LastOffset; offset++ {
					got = append(got, delivery{offset: int(offset), count: int(r.DeliveryCount)})
				}
			}
			words = append(words, got.String())
		}
	}
	return strings.TrimSpace(strings.Join(words, " "))
}

// acquireFrom fetches whole batches from a partition once, and returns the ranges as the broker lists them.
func (w *probe) acquireFrom(topic [16]byte, partition, batchSize int32) []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord {
	resp := ask[*kmsg.ShareFetchResponse](w, &kmsg.ShareFetchRequest{
		Version: 2, GroupID: &w.name, MemberID: &w.id, ShareSessionEpoch: w.epoch,
		MaxWaitMillis: 50, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: batchSize,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: partition}}}},
	})
	w.epoch++
	if resp.ErrorCode != 0 {
		w.t.Fatalf("ShareFetch on %s: %s", w.target.name, code(resp.ErrorCode))
	}
	if len(resp.Topics) == 0 {
		return nil
	}
	return resp.Topics[0].Partitions[0].AcquiredRecords
}

// acquire notes the first fetch that has a result.
func (w *probe) acquire(step string) {
	got := ""
	for got == "" && w.ctx.Err() == nil {
		got = w.fetch(nil)
	}
	w.note(step, got)
}

// acknowledge sends a ShareAcknowledge, and returns its error.
func (w *probe) acknowledge(renews bool, ranges ...ackRange) string {
	resp := ask[*kmsg.ShareAcknowledgeResponse](w, &kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: &w.name, MemberID: &w.id, ShareSessionEpoch: w.epoch, IsRenewAck: renews,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: w.topicID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{AcknowledgementBatches: ranges}}}},
	})
	if resp.ErrorCode != 0 {
		return "request " + code(resp.ErrorCode)
	}
	w.epoch++
	return code(resp.Topics[0].Partitions[0].ErrorCode)
}

// offsets describes the group's offsets in the given topics, or in all.
func (w *probe) offsets(topics ...string) string {
	asked := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: w.name}
	for _, topic := range topics {
		asked.Topics = append(asked.Topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: topic, Partitions: []int32{0}})
	}
	g := ask[*kmsg.DescribeShareGroupOffsetsResponse](w, &kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{asked}}).Groups[0]
	words := []string{code(g.ErrorCode)}
	for _, topic := range g.Topics {
		for _, p := range topic.Partitions {
			words = append(words, fmt.Sprintf("%s start %d lag %d epoch %d", code(p.ErrorCode), p.StartOffset, p.Lag, p.LeaderEpoch))
		}
	}
	return strings.Join(words, ", ")
}

func (w *probe) alterOffset(topic string, partition int32, offset int64) string {
	resp := ask[*kmsg.AlterShareGroupOffsetsResponse](w, &kmsg.AlterShareGroupOffsetsRequest{GroupID: w.name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: partition, StartOffset: offset}}},
	}})
	if resp.ErrorCode != 0 {
		return "request " + code(resp.ErrorCode)
	}
	return code(resp.Topics[0].Partitions[0].ErrorCode)
}

func (w *probe) deleteOffsets(topic string) string {
	resp := ask[*kmsg.DeleteShareGroupOffsetsResponse](w, &kmsg.DeleteShareGroupOffsetsRequest{GroupID: w.name, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}})
	if resp.ErrorCode != 0 {
		return "request " + code(resp.ErrorCode)
	}
	return code(resp.Topics[0].ErrorCode)
}
