package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// shareRoutes keeps a session with each leader of a member's partitions.
type shareRoutes struct {
	member   *shareMember
	assigned *shareAssignment // what open was made for
	open     []*shareSession
	routed   time.Time
	complete bool                // every partition has a leader
	ids      map[string][16]byte // of the topics, as first seen
}

func newShareRoutes(m *shareMember) *shareRoutes {
	return &shareRoutes{member: m, ids: map[string][16]byte{}}
}

// checkTopic returns an error if a topic cannot be read any longer. That includes a new topic with the same name, in which
// the group would begin wherever its setting says.
func (r *shareRoutes) checkTopic(name string, t *kmsg.MetadataResponseTopic) error {
	if err := kerr.ErrorForCode(t.ErrorCode); isTransient(err) {
		return nil
	} else if err != nil {
		return clienterror.Of("consume "+name, err)
	}
	if r.ids[name] = cmp.Or(r.ids[name], t.TopicID); r.ids[name] != t.TopicID {
		return clienterror.New("consume "+name+": the topic was deleted and created again", kerr.UnknownTopicID)
	}
	return nil
}

// sessions returns the sessions to fetch from. After any change or failure, all of them start over, which costs nothing
// because a worker holds no records between its rounds.
func (r *shareRoutes) sessions(ctx context.Context) ([]*shareSession, error) {
	assigned := r.member.assigned.Load()
	intact := r.complete && !slices.ContainsFunc(r.open, func(s *shareSession) bool { return s.failed })
	if assigned == nil || assigned == r.assigned && (intact || time.Since(r.routed) < idleRound) {
		return r.open, nil
	}
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range r.member.topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, r.member.client)
	if err != nil {
		return r.open, fatal(ctx, clienterror.Of("consume", err))
	}
	r.assigned, r.routed, r.complete = assigned, time.Now(), true
	leaders := map[int32]*shareSession{}
	for _, t := range resp.Topics {
		name := *cmp.Or(t.Topic, new(""))
		if err := r.checkTopic(name, &t); err != nil {
			return nil, err
		}
		for _, id := range partitionsOf(assigned, t.TopicID) {
			at := slices.IndexFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Partition == id })
			if at < 0 || t.Partitions[at].Leader < 0 {
				r.complete = false
				continue
			}
			leader := t.Partitions[at].Leader
			if leaders[leader] == nil {
				leaders[leader] = &shareSession{member: r.member, broker: r.member.client.Broker(int(leader)), topics: map[[16]byte]sessionTopic{}}
			}
			topics := leaders[leader].topics
			topics[t.TopicID] = sessionTopic{name, append(topics[t.TopicID].partitions, id)}
		}
	}
	r.open = slices.Collect(maps.Values(leaders))
	r.complete = r.complete && len(leaders) > 0
	return r.open, nil
}

func partitionsOf(assigned *shareAssignment, topic [16]byte) []int32 {
	for _, t := range assigned.TopicPartitions {
		if t.TopicID == topic {
			return t.Partitions
		}
	}
	return nil
}

// shareSession is a member's share session with one broker.
type shareSession struct {
	member *shareMember
	broker *kgo.Broker
	topics map[[16]byte]sessionTopic // by id
	epoch  int32                     // 0 opens the session, and replaces an earlier one
	lock   time.Duration             // how long the broker locks records
	failed bool                      // the leaders may have changed
}

type sessionTopic struct {
	name       string
	partitions []int32
}

// delivery is what a member has acquired in one partition.
type delivery struct {
	topic     [16]byte
	partition int32
	acquired  []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
	records   []*kgo.Record
}

const (
	shareFetchBytes = 50 << 20
	exactRecords    = 1 // the acquire mode that does not round up to whole batches (KIP-1206)
	ackGap          = 0 // there is no record at the offset
	ackAccept       = 1
	ackRenew        = 4
)

// fetch acquires at most limit records. An error is final, and may come with the records of other partitions.
func (s *shareSession) fetch(ctx context.Context, limit int, wait time.Duration) (held []delivery, final error) {
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &s.member.group, &s.member.id, s.epoch
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(wait.Milliseconds()), 1, shareFetchBytes
	req.MaxRecords, req.BatchSize, req.ShareAcquireMode = int32(limit), int32(limit), exactRecords
	if s.epoch == 0 {
		for id, t := range s.topics {
			topic := kmsg.ShareFetchRequestTopic{TopicID: id}
			for _, p := range t.partitions {
				topic.Partitions = append(topic.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p})
			}
			req.Topics = append(req.Topics, topic)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, s.member.timeout+wait)
	defer cancel()
	resp, err := req.RequestWith(ctx, s.broker)
	if err != nil {
		_ = s.advance(err)
		return nil, nil // the broker is down, or no longer in the cluster
	}
	if err := s.advance(clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage)); err != nil && !isTransient(err) && !isSessionLost(err) {
		return nil, clienterror.Of("consume", err)
	}
	s.lock = time.Duration(resp.AcquisitionLockTimeoutMillis) * time.Millisecond
	for _, t := range resp.Topics {
		name := s.topics[t.TopicID].name
		for _, p := range t.Partitions {
			d, err := decode(t.TopicID, name, p)
			switch {
			case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.UnknownTopicID), err != nil && isTransient(err) && len(p.AcquiredRecords) == 0:
				s.failed = true // the metadata tells a deleted topic from a broker that is behind
			case err != nil:
				final = clienterror.Of(fmt.Sprintf("consume %s-%d", name, p.Partition), err)
			case len(d.acquired) > 0:
				held = append(held, d)
			}
		}
	}
	return held, final
}

func isSessionLost(err error) bool {
	return errors.Is(err, kerr.ShareSessionNotFound) || errors.Is(err, kerr.InvalidShareSessionEpoch)
}

// advance notes the outcome of a request, and returns err.
func (s *shareSession) advance(err error) error {
	s.epoch = max(s.epoch+1, 1)
	if err != nil { // after an overflow, epochs continue at 1
		s.epoch, s.failed = 0, true
	}
	return err
}

// decode returns the acquired records. The response has whole batches, with records that other members hold.
func decode(id [16]byte, topic string, p kmsg.ShareFetchResponseTopicPartition) (delivery, error) {
	d := delivery{topic: id, partition: p.Partition, acquired: p.AcquiredRecords}
	if p.ErrorCode != 0 || len(d.acquired) == 0 {
		return d, clienterror.ExplainCode(p.ErrorCode, p.ErrorMessage)
	}
	opts := kgo.ProcessFetchPartitionOpts{Offset: d.acquired[0].FirstOffset, Topic: topic, Partition: p.Partition}
	fetched, _ := kgo.ProcessFetchPartition(opts, &kmsg.FetchResponseTopicPartition{Partition: p.Partition, RecordBatches: p.Records}, kgo.DefaultDecompressor(), nil)
	d.records = slices.DeleteFunc(fetched.Records, func(r *kgo.Record) bool {
		return !slices.ContainsFunc(d.acquired, func(a kmsg.ShareFetchResponseTopicPartitionAcquiredRecord) bool {
			return a.FirstOffset <= r.Offset && r.Offset <= a.LastOffset
		})
	})
	return d, fetched.Err
}

// acknowledgements gives the records one type of acknowledgement, and reports the other acquired offsets as gaps.
func (d delivery) acknowledgements(ack int8) (batches []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch) {
	add := func(first, last int64, kind int8) {
		if n := len(batches) - 1; n >= 0 && batches[n].LastOffset == first-1 && batches[n].AcknowledgeTypes[0] == kind {
			batches[n].LastOffset = last
		} else if first <= last {
			batches = append(batches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{kind}})
		}
	}
	records, gap := d.records, int8(ackGap)
	if ack == ackRenew { // a gap can be reported only once
		gap = ackRenew
	}
	for _, a := range d.acquired {
		next := a.FirstOffset
		for ; len(records) > 0 && records[0].Offset <= a.LastOffset; records = records[1:] {
			at := records[0].Offset
			add(next, at-1, gap)
			add(at, at, ack)
			next = at + 1
		}
		add(next, a.LastOffset, gap)
	}
	return batches
}

// acknowledge accepts or renews what a fetch has returned.
func (s *shareSession) acknowledge(ctx context.Context, held []delivery, ack int8) error {
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = &s.member.group, &s.member.id, s.epoch
	req.IsRenewAck = ack == ackRenew
	for i, d := range held {
		if i == 0 || d.topic != held[i-1].topic {
			req.Topics = append(req.Topics, kmsg.ShareAcknowledgeRequestTopic{TopicID: d.topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.ShareAcknowledgeRequestTopicPartition{Partition: d.partition, AcknowledgementBatches: d.acknowledgements(ack)})
	}
	ctx, cancel := context.WithTimeout(ctx, s.member.timeout)
	defer cancel()
	resp, err := req.RequestWith(ctx, s.broker)
	if err != nil {
		return s.advance(err)
	}
	err = s.advance(clienterror.ExplainCode(resp.ErrorCode, resp.ErrorMessage))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, clienterror.ExplainCode(p.ErrorCode, p.ErrorMessage))
		}
	}
	return err
}
