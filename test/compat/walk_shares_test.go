//go:build integration

package compat

import (
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/must"
)

func (w *walk) changeShareGroup() {
	group := w.group(true)
	oneOf(w, w.resetShare, w.resetShare, w.forgetShareTopic, w.chooseShareStart)(group)
}

func (w *walk) chooseShareStart(group string) {
	setting := "share.auto.offset.reset=" + oneOf(w, "earliest", "latest", "latest")
	w.both("set "+group+" "+setting, func(s *side) string {
		s.groups[group].set(setting)
		return "NONE"
	})
	w.awaitPublished()
}

func (w *walk) resetShare(group string) {
	topic, partition := w.partition()
	partition %= max(w.partitions[topic], 1) // on Kafka, even a refused reset makes the topic known to the group
	offset := w.offsetIn(topic, partition)
	w.both(fmt.Sprintf("reset %s in %s-%d to %d", group, topic, partition, offset), func(s *side) string {
		return s.groups[group].alterOffset(topic, partition, offset)
	})
}

func (w *walk) forgetShareTopic(group string) {
	topic := w.topic()
	w.both(fmt.Sprintf("delete the progress of %s in %s", group, topic), func(s *side) string { return s.groups[group].deleteOffsets(topic) })
}

// readShare subscribes to a topic, takes all that one partition has for the group, and usually leaves.
func (w *walk) readShare() {
	topic, partition := w.partition()
	group, last, stays := w.group(true), oneOf(w, accept, accept, release, reject), w.IntN(4) == 0
	if w.both(fmt.Sprintf("subscribe %s to %s", group, topic), func(s *side) string {
		return s.groups[group].subscribe(topic, s.topicIDs[topic], w.partitions[topic])
	}) != "NONE" {
		return
	}
	if partition < w.partitions[topic] {
		w.drainShare(group, topic, partition, last)
	}
	if !stays {
		w.leave(group)
	}
}

// subscribe waits until the member has all partitions of the topic.
func (g *groupProbe) subscribe(topic string, id [16]byte, partitions int32) (result string) {
	g.until("an assignment", func() bool {
		resp := g.heartbeat(max(g.generation, 0), topic)
		result = code(resp.ErrorCode)
		if resp.ErrorCode != 0 {
			return true
		}
		g.protocol, g.member, g.generation = "share", g.id, resp.MemberEpoch
		return partitions == 0 || resp.Assignment != nil && slices.ContainsFunc(resp.Assignment.TopicPartitions, func(t kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition) bool {
			return t.TopicID == id && len(t.Partitions) == int(partitions)
		})
	})
	return result
}

// drainShare compares the records that a group receives. An empty fetch does not show that none is left, so it appends
// records until both brokers have delivered the newest one, and compares only those that were there before. The last of
// these gets the given acknowledgement, and all others are accepted.
func (w *walk) drainShare(group, topic string, partition int32, last int8) {
	kafka := w.sides[0]
	start, end, held := kafka.start(topic, partition), kafka.end(topic, partition), map[*side]deliveries{}
	for newest, done := end, 0; done < len(w.sides); newest++ {
		must.NoError(w.t, w.sides[0].ctx.Err())
		w.write(topic, partition, 1)
		done = 0
		for _, s := range w.sides {
			got, reached := s.groups[group].acquireUpTo(s.topicIDs[topic], partition, newest)
			held[s] = append(held[s], got...)
			if reached {
				done++
			}
		}
	}
	w.both(fmt.Sprintf("read %s in %s-%d, ending with type %d", group, topic, partition, last), func(s *side) string {
		var older deliveries
		var ranges []ackRange
		slices.SortFunc(held[s], func(a, b delivery) int { return a.offset - b.offset })
		for _, d := range held[s] {
			offset, how := int64(d.offset), accept
			trimmed := s == kafka && offset < start // Kafka may deliver the whole batch that holds the log start
			if offset < end && !trimmed {
				older = append(older, d)
			}
			if offset == end-1 {
				how = last
			}
			ranges = append(ranges, acks(offset, offset, how))
		}
		return older.String() + " " + s.groups[group].closeSession(s.topicIDs[topic], partition, ranges)
	})
}

// acquireUpTo fetches until it has reached an offset, or a fetch is empty.
func (g *groupProbe) acquireUpTo(topic [16]byte, partition int32, newest int64) (got deliveries, reached bool) {
	for !reached {
		acquired := g.acquireFrom(topic, partition, 500)
		if len(acquired) == 0 {
			break
		}
		for _, r := range acquired {
			for offset := r.FirstOffset; offset <= r.LastOffset; offset++ {
				got, reached = append(got, delivery{offset: int(offset), count: int(r.DeliveryCount)}), reached || offset == newest
			}
		}
	}
	return got, reached
}

func (g *groupProbe) closeSession(topic [16]byte, partition int32, ranges []ackRange) string {
	defer g.reconnect()
	resp := ask[*kmsg.ShareAcknowledgeResponse](g.probe, &kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: &g.name, MemberID: &g.id, ShareSessionEpoch: -1,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{Partition: partition, AcknowledgementBatches: ranges}}}},
	})
	if resp.ErrorCode != 0 {
		return "request " + code(resp.ErrorCode)
	}
	return code(resp.Topics[0].Partitions[0].ErrorCode)
}

// reconnect waits until the broker has closed the connection. Until then, Kafka's leader keeps its copy of the group's
// progress, even if that is reset or deleted.
func (g *groupProbe) reconnect() {
	must.NoError(g.t, g.conn.(*net.TCPConn).CloseWrite())
	_, err := io.Copy(io.Discard, g.conn)
	must.NoError(g.t, err)
	g.conn, g.epoch = g.dial(g.brokers[0]), 0
}
