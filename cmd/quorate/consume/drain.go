package consume

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
)

const (
	// drainPatience is how long a drain waits for a record before it checks whether any is left.
	drainPatience = 250 * time.Millisecond
	// drainCheckLimit bounds such a check, which delays rebalances.
	drainCheckLimit = 5 * time.Second
	// peekBytes is the size of a check's fetches. A broker returns at least one batch.
	peekBytes = 256 << 10
)

// drain decides when `consume --exit` has read everything that existed when it started.
//
// The record before a partition's end may never be delivered: it may be aborted, compacted away or deleted, or go to
// another member of the group. The client skips such offsets without saying so, so a drain that makes no progress
// looks at the rest of the partitions itself.
type drain struct {
	client     *kgo.Client // not the consumer, whose fetches would delay those of a check
	isolation  isolation
	group      string
	committed  map[adminclient.PartitionID]int64 // when the drain started
	spans      map[adminclient.PartitionID]span
	unfinished int
	progress   time.Time
}

func newDrain(client *kgo.Client, level isolation, group string, committed map[adminclient.PartitionID]int64, spans map[adminclient.PartitionID]span) *drain {
	d := &drain{client: client, isolation: level, group: group, committed: committed, spans: spans, progress: time.Now()}
	for _, s := range spans {
		if s.next < s.end {
			d.unfinished++
		}
	}
	return d
}

func (d *drain) done() bool { return d.unfinished == 0 }

// advance notes that nothing before next is left to read in a partition.
func (d *drain) advance(id adminclient.PartitionID, next int64) {
	s := d.spans[id]
	if s.next >= s.end || next <= s.next {
		return
	}
	s.next = min(next, s.end)
	if s.next == s.end {
		d.unfinished--
	}
	d.spans[id], d.progress = s, time.Now()
}

// moveTo notes that the consumer continues at next, which may be before records that it has read.
func (d *drain) moveTo(id adminclient.PartitionID, next int64) {
	s := d.spans[id]
	if s.next < s.end {
		d.unfinished--
	}
	s.next = min(next, s.end)
	if s.next < s.end {
		d.unfinished++
	}
	d.spans[id], d.progress = s, time.Now()
}

// read notes a record, and reports whether it is before the end.
func (d *drain) read(r *kgo.Record) bool {
	id := adminclient.PartitionID{Topic: r.Topic, Partition: r.Partition}
	d.advance(id, r.Offset+1)
	return r.Offset < d.spans[id].end
}

// check skips the offsets that the consumer will not deliver, if the drain has stalled. A check that fails is repeated
// later; the consumer meets the same errors, and reports the permanent ones.
func (d *drain) check(ctx context.Context) {
	if d.done() || time.Since(d.progress) < drainPatience {
		return
	}
	defer func() { d.progress = time.Now() }()
	ctx, cancel := context.WithTimeout(ctx, drainCheckLimit)
	defer cancel()
	adm := kadm.NewClient(d.client)
	if d.group != "" {
		committed, _ := adminclient.CommittedOffsets(ctx, adm, d.group)
		for id, at := range committed {
			if before, ok := d.committed[id]; !ok || at != before { // the old offset may be out of range
				d.advance(id, at)
			}
		}
	}
	var topics []string
	for id, s := range d.spans {
		if s.next < s.end && !slices.Contains(topics, id.Topic) {
			topics = append(topics, id.Topic)
		}
	}
	if len(topics) == 0 {
		return
	}
	starts, _ := adm.ListStartOffsets(ctx, topics...)
	details, _ := adm.ListTopics(ctx, topics...)
	for id := range d.spans {
		start, err := adminclient.ListedOffset(starts, id)
		if err != nil {
			continue
		}
		d.advance(id, start)
		if d.skipInvisible(ctx, details[id.Topic], id) {
			return // the drain is not at its end, so the other partitions can wait
		}
	}
}

// skipInvisible advances a partition to its next record, and reports whether there is one before the end.
func (d *drain) skipInvisible(ctx context.Context, topic kadm.TopicDetail, id adminclient.PartitionID) (found bool) {
	for s := d.spans[id]; s.next < s.end; s = d.spans[id] {
		fetched, next := d.peek(ctx, topic, id.Partition, s.next)
		if len(fetched.Records) > 0 {
			d.advance(id, fetched.Records[0].Offset)
			return fetched.Records[0].Offset < s.end
		}
		if fetched.Err != nil || next <= s.next {
			return false
		}
		d.advance(id, next)
	}
	return false
}

// peek fetches from a partition's leader once. It returns the offset after the batches that it got.
func (d *drain) peek(ctx context.Context, topic kadm.TopicDetail, partition int32, offset int64) (kgo.FetchPartition, int64) {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, peekBytes
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel = int8(d.isolation)
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic.Topic, TopicID: topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := req.RequestWith(ctx, d.client.Broker(int(topic.Partitions[partition].Leader)))
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return kgo.FetchPartition{Err: err}, offset
	}
	opts := kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: d.isolation.level(), Topic: topic.Topic, Partition: partition}
	return kgo.ProcessFetchPartition(opts, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
}

// commitEnds commits the offsets that a finished drain has skipped, so that the group has no lag. The consumer must
// have left the group. If other members remain, the offsets are theirs to commit.
func (d *drain) commitEnds(ctx context.Context) error {
	adm := kadm.NewClient(d.client)
	committed, err := adminclient.CommittedOffsets(ctx, adm, d.group)
	if err != nil {
		return err
	}
	behind := kadm.Offsets{}
	for id, s := range d.spans {
		at, ok := committed[id]
		outOfRange := at > s.next && at == d.committed[id] // the drain would have begun there otherwise
		if !ok || at < s.next || outOfRange {
			behind.AddOffset(id.Topic, id.Partition, s.next, -1)
		}
	}
	return commitIfIdle(ctx, adm, d.group, behind)
}

// commitIfIdle commits offsets from outside a group. It does nothing if the group has members, or is a share group.
func commitIfIdle(ctx context.Context, adm *kadm.Client, group string, offsets kadm.Offsets) error {
	if len(offsets) == 0 {
		return nil
	}
	results, err := adm.CommitOffsets(ctx, group, offsets)
	if err == nil {
		err = results.Error()
	}
	if err != nil && !clienterror.HasMembers(err) && !errors.Is(err, kerr.GroupIDNotFound) {
		return clienterror.Of("commit the offsets of group "+group, err)
	}
	return nil
}
