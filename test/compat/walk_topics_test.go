//go:build integration

package compat

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol/record"
)

const walkTimeoutMillis = 60_000

func (w *walk) changeTopic() {
	if topic := w.topic(); w.partitions[topic] == 0 && w.IntN(5) > 0 {
		w.createTopic(topic)
	} else {
		oneOf(w, w.createTopic, w.growTopic, w.growTopic, w.growTopic, w.deleteTopic)(topic)
	}
}

func (w *walk) createTopic(topic string) {
	count := 1 + w.Int32N(2)
	if w.both(fmt.Sprintf("create %s with %d", topic, count), func(s *side) string {
		created := ask[*kmsg.CreateTopicsResponse](s.probe, &kmsg.CreateTopicsRequest{
			Version: 7, TimeoutMillis: walkTimeoutMillis, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: count, ReplicationFactor: 1}},
		}).Topics[0]
		if created.ErrorCode == 0 {
			s.topicIDs[topic] = created.TopicID
		}
		return code(created.ErrorCode)
	}) == "NONE" {
		w.awaitPartitions(topic, count)
	}
}

func (w *walk) growTopic(topic string) {
	count := min(w.partitions[topic]+oneOf[int32](w, 0, 1, 1, 2), 5)
	if w.both(fmt.Sprintf("grow %s to %d", topic, count), func(s *side) string {
		return code(ask[*kmsg.CreatePartitionsResponse](s.probe, &kmsg.CreatePartitionsRequest{
			Version: 3, TimeoutMillis: walkTimeoutMillis, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: count}},
		}).Topics[0].ErrorCode)
	}) == "NONE" {
		w.awaitPartitions(topic, count)
	}
}

func (w *walk) deleteTopic(topic string) {
	w.both("delete "+topic, func(s *side) string {
		return code(ask[*kmsg.DeleteTopicsResponse](s.probe, &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: walkTimeoutMillis, TopicNames: []string{topic}}).Topics[0].ErrorCode)
	})
	w.awaitPartitions(topic, 0)
	for _, s := range w.sides {
		for _, g := range s.groups {
			s.until("the end of the topic's offsets", func() bool {
				return !strings.Contains(g.committed(nil), topic) && !strings.Contains(g.committed(allOf(topic)), "UNSTABLE")
			})
		}
	}
}

func (w *walk) awaitPartitions(topic string, count int32) {
	w.partitions[topic] = count
	w.awaitPublished()
	for _, s := range w.sides {
		for p := range count {
			s.until("a leader", func() bool { return s.end(topic, p) >= 0 })
		}
		s.until("the end of the partitions", func() bool { return s.end(topic, count) < 0 })
	}
}

// awaitPublished waits until all parts of each broker know the changes so far. Kafka publishes one change after the other,
// so that is the case once a later one shows.
func (w *walk) awaitPublished() {
	for _, s := range w.sides {
		s.set(fmt.Sprint("share.record.lock.duration.ms=", 1000+len(w.history)))
	}
}

// end returns a partition's end offset, or -1.
func (s *side) end(topic string, partition int32) int64 { return s.listOffset(topic, partition, -1) }

func (s *side) start(topic string, partition int32) int64 { return s.listOffset(topic, partition, -2) }

func (s *side) listOffset(topic string, partition int32, timestamp int64) int64 {
	return ask[*kmsg.ListOffsetsResponse](s.probe, &kmsg.ListOffsetsRequest{Version: 7, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, CurrentLeaderEpoch: -1, Timestamp: timestamp}}},
	}}).Topics[0].Partitions[0].Offset
}

// offsetIn returns an offset up to a partition's end.
func (w *walk) offsetIn(topic string, partition int32) int64 {
	return int64(w.Float64() * float64(w.sides[0].end(topic, partition)+1))
}

func (w *walk) produce() {
	topic, partition := w.partition()
	w.write(topic, partition, 1+w.IntN(4))
}

func (w *walk) write(topic string, partition int32, count int) {
	batch := record.NewBuilder()
	for range count {
		batch.Add(time.Now().UnixMilli(), nil, []byte("job"))
	}
	w.both(fmt.Sprintf("produce %d to %s-%d", count, topic, partition), func(s *side) string {
		p := ask[*kmsg.ProduceResponse](s.probe, &kmsg.ProduceRequest{Version: 11, Acks: -1, TimeoutMillis: walkTimeoutMillis, Topics: []kmsg.ProduceRequestTopic{
			{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch.Bytes()}}},
		}}).Topics[0].Partitions[0]
		return fmt.Sprint(code(p.ErrorCode), " ", p.BaseOffset)
	})
}

func (w *walk) trim() {
	topic, partition := w.partition()
	before := w.offsetIn(topic, partition) + oneOf[int64](w, -1, 0, 0, 1)
	w.both(fmt.Sprintf("trim %s-%d before %d", topic, partition, before), func(s *side) string {
		p := ask[*kmsg.DeleteRecordsResponse](s.probe, &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: walkTimeoutMillis, Topics: []kmsg.DeleteRecordsRequestTopic{
			{Topic: topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: partition, Offset: before}}},
		}}).Topics[0].Partitions[0]
		return fmt.Sprint(code(p.ErrorCode), " ", p.LowWatermark)
	})
}
