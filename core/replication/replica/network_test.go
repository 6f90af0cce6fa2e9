package replica

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// isolate cuts a broker off from the others in both directions, or reconnects it.
func (c *cluster) isolate(id int32, cut bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for other := range c.nodes {
		c.cut[[2]int32{id, other}], c.cut[[2]int32{other, id}] = cut, cut
	}
}

func (c *cluster) reachable(from, to *node) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !from.dead.Load() && !to.dead.Load() && !c.cut[[2]int32{from.id, to.id}]
}

var errCut = errors.New("no route to broker")

// peersOf is the Peers of one node.
type peersOf struct{ *node }

func (peersOf) Pace(int32) interbroker.Pace { return interbroker.Pace{} }

func (peersOf) StartFetch(context.Context, int32, string, *kmsg.FetchRequest, []byte) (interbroker.StartedFetch, error) {
	panic("an early fetch from a leader nearby")
}

// Fetch reuses buffer for the records, as a real connection does.
func (p peersOf) Fetch(ctx context.Context, broker int32, _ string, fetch *kmsg.FetchRequest, buffer []byte) (*kmsg.FetchResponse, []byte, error) {
	to := p.c.nodes[broker]
	if !p.c.reachable(p.node, to) {
		return nil, nil, errCut
	}
	p.c.fetching.Add(1)
	defer p.c.fetching.Add(-1)
	session, whole := p.sessionOf(to, fetch)
	if session == nil {
		resp := kmsg.NewPtrFetchResponse()
		resp.ErrorCode = int16(protocol.FetchSessionIDNotFound)
		return resp, buffer, nil
	}
	resp := session.serve(ctx, to.manager(), fetch, whole)
	if most := p.c.carries.Load(); most > 0 && int64(len(moveRecords(resp, nil))) > most {
		<-ctx.Done()
		return nil, nil, fmt.Errorf("%w: %w", errCut, ctx.Err())
	}
	if ctx.Err() != nil || !p.c.reachable(p.node, to) {
		return nil, nil, errCut
	}
	return resp, moveRecords(resp, buffer), nil
}

// moveRecords puts the records of a response into a buffer.
func moveRecords(resp *kmsg.FetchResponse, buffer []byte) []byte {
	for i := range buffer[:cap(buffer)] {
		buffer[:cap(buffer)][i] = 0xdd // exposes any use after reuse
	}
	size := 0
	for _, t := range resp.Topics {
		for _, part := range t.Partitions {
			size += len(part.RecordBatches)
		}
	}
	buffer = slices.Grow(buffer[:0], size)
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			part := &resp.Topics[i].Partitions[j]
			start := len(buffer)
			buffer = append(buffer, part.RecordBatches...)
			part.RecordBatches = buffer[start:len(buffer):len(buffer)]
		}
	}
	return buffer
}

// partOf is what the API makes of one partition of a follower's fetch.
func partOf(req *kmsg.FetchRequest, topic metadata.UUID, p *kmsg.FetchRequestTopicPartition) FetchPart {
	r := ReadRequest{
		Offset: p.FetchOffset, MaxBytes: int(p.PartitionMaxBytes),
		CurrentLeaderEpoch: p.CurrentLeaderEpoch, LastFetchedEpoch: p.LastFetchedEpoch,
		Replica: &Follower{ID: req.ReplicaState.ID, Epoch: req.ReplicaState.Epoch}, LogStart: p.LogStartOffset,
	}
	r.DurableEnd, r.KnownMark, r.PartitionEpoch = followerTag(p)
	return FetchPart{topic, p.Partition, r}
}

// answerOf is what the API makes of a result.
func answerOf(partition int32, r FetchResult) kmsg.FetchResponseTopicPartition {
	part := kmsg.NewFetchResponseTopicPartition()
	part.Partition, part.ErrorCode = partition, int16(protocol.CodeOf(r.Err))
	var err error
	if part.RecordBatches, err = readAll(r.Records); err != nil {
		part.ErrorCode = int16(protocol.NotLeaderOrFollower) // truncated or stopped since; the API ends the connection
	}
	part.HighWatermark, part.LogStartOffset = r.HighWatermark, r.LogStart
	if r.Diverging != nil {
		part.DivergingEpoch.Epoch, part.DivergingEpoch.EndOffset = r.Diverging.Epoch, r.Diverging.EndOffset
	}
	return part
}

// followerTag decodes the tagged field of a follower's fetch.
func followerTag(p *kmsg.FetchRequestTopicPartition) (durable, known int64, partitionEpoch int32) {
	durable, known, partitionEpoch = -1, -1, -1
	p.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == protocol.FollowerTag {
			durable, known = int64(binary.BigEndian.Uint64(value)), int64(binary.BigEndian.Uint64(value[8:]))
			partitionEpoch = int32(binary.BigEndian.Uint32(value[16:]))
		}
	})
	return durable, known, partitionEpoch
}

// isrOf is the ISRChanger of one node: the controller's side of AlterPartition.
type isrOf struct{ *node }

func (i isrOf) Do(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	alter, ok := req.(*kmsg.AlterPartitionRequest)
	if !ok {
		return nil, fmt.Errorf("unexpected request %T", req)
	}
	if i.dead.Load() || !i.c.reachable(i.node, i.node) {
		return nil, errCut
	}
	i.c.publishing.Lock()
	defer i.c.publishing.Unlock()
	resp := kmsg.NewPtrAlterPartitionResponse()
	for _, t := range alter.Topics {
		out := kmsg.NewAlterPartitionResponseTopic()
		out.TopidID = t.TopicID
		for _, p := range t.Partitions {
			part := kmsg.NewAlterPartitionResponseTopicPartition()
			part.Partition, part.ErrorCode = p.Partition, int16(i.c.alter(i.id, t.TopicID, p))
			out.Partitions = append(out.Partitions, part)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

// alter checks a change of the ISR as the controller does, and commits it.
func (c *cluster) alter(from int32, topic metadata.UUID, req kmsg.AlterPartitionRequestTopicPartition) protocol.ErrorCode {
	img := c.image.Load()
	p := img.Partition(topic, req.Partition)
	switch {
	case p == nil:
		return protocol.UnknownTopicID
	case p.Leader != from || p.LeaderEpoch != req.LeaderEpoch:
		return protocol.FencedLeaderEpoch
	case p.PartitionEpoch != req.PartitionEpoch:
		return protocol.InvalidUpdateVersion
	}
	var isr []int32
	for _, member := range req.NewEpochISR {
		b, ok := img.Broker(member.BrokerID)
		if !ok || b.Fenced || member.BrokerEpoch >= 0 && member.BrokerEpoch != b.Epoch {
			return protocol.IneligibleReplica
		}
		isr = append(isr, member.BrokerID)
	}
	c.commitLocked(metadata.PartitionChangeRecord{TopicID: topic, Partition: req.Partition, ISR: isr})
	return protocol.None
}
