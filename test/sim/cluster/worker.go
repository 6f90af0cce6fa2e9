package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/sleep"
)

// The types of acknowledgement.
const accept, release, reject, renew int8 = 1, 2, 3, 4

// closingEpoch ends a share session.
const closingEpoch = -1

// worker is a consumer of the share group. It asks for no assignment, and fetches all partitions from a broker that is
// said to lead one, so that workers compete for records and stay with deposed leaders.
type worker struct {
	*client
	session shareSession
}

// shareSession has its own member id. An acknowledgement therefore refers to one delivery, even if a request of an
// earlier session arrives late.
type shareSession struct {
	broker    int32 // 0 if there is no session
	partition int32 // the session ends if the broker fails to serve it
	member    string
	epoch     int32
	held      [partitions][]delivery
}

// verdicts has an acknowledgement for each delivery that a session holds.
type verdicts [partitions][]kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch

func (w *worker) step(ctx context.Context) (err error) {
	defer func() {
		if err != nil {
			w.trace.add(w.name, w.session.partition, "gives up its session with broker %d: %v", w.session.broker, err)
			w.session = shareSession{}
		}
	}()
	if w.session.broker == 0 {
		return w.open(ctx, w.rand.Int32N(partitions))
	}
	usual := []int8{accept, accept, accept, accept, reject, release}
	switch w.rand.IntN(16) {
	case 0:
		w.trace.add(w.name, anyPartition, "crashes")
		w.hangUp(w.session.broker)
		w.session = shareSession{}
		return nil
	case 1:
		return w.close(ctx, w.judge(usual...))
	case 2: // its locks expire
		sleep.For(ctx, between(w.rand, lockDuration/2, 3*lockDuration/2))
		return nil
	case 3:
		return w.acknowledge(ctx, w.judge(renew), true)
	case 4, 5, 6:
		return w.acknowledge(ctx, w.judge(usual...), false)
	}
	return w.fetch(ctx, w.judge(usual...), oneOf[int32](w.rand, 1, 4, 20))
}

// drain accepts records until a partition has none available.
func (w *worker) drain(ctx context.Context, p int32) error {
	err := w.open(ctx, p)
	for more := true; more && err == nil; more = len(w.session.held[p]) > 0 {
		err = w.fetch(ctx, w.judge(accept), 500)
	}
	if err != nil {
		return err
	}
	return w.close(ctx, w.judge(accept))
}

func (w *worker) open(ctx context.Context, p int32) error {
	leader, _, err := w.findLeader(ctx, p)
	if err != nil {
		return err
	}
	w.session = shareSession{broker: leader, partition: p, member: fmt.Sprintf("worker-%016x", w.rand.Uint64())}
	return w.fetch(ctx, verdicts{}, 4)
}

func (w *worker) close(ctx context.Context, v verdicts) error {
	w.session.epoch = closingEpoch
	err := w.acknowledge(ctx, v, false)
	if err == nil {
		w.session = shareSession{}
	}
	return err
}

// judge chooses one of the types for each record that the worker holds.
func (w *worker) judge(types ...int8) (v verdicts) {
	for p, held := range w.session.held {
		for _, d := range held {
			typ := oneOf(w.rand, types...)
			if isFinal(typ) {
				w.shares.processed(d)
			}
			v[p] = append(v[p], kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{FirstOffset: d.offset, LastOffset: d.offset, AcknowledgeTypes: []int8{typ}})
		}
	}
	return v
}

func isFinal(typ int8) bool { return typ == accept || typ == reject }

func (w *worker) fetch(ctx context.Context, v verdicts, records int32) error {
	s, t, asked := &w.session, kmsg.ShareFetchRequestTopic{TopicID: w.topicID}, time.Now()
	for p, batches := range v {
		t.Partitions = append(t.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: int32(p), AcknowledgementBatches: batches})
	}
	resp, err := call[*kmsg.ShareFetchResponse](ctx, w.client, s.broker, 2, &kmsg.ShareFetchRequest{
		GroupID: new(shareGroup), MemberID: &s.member, ShareSessionEpoch: s.epoch, Topics: []kmsg.ShareFetchRequestTopic{t},
		MaxWaitMillis: 200, MinBytes: 1, MaxBytes: oneOf[int32](w.rand, 300, 1<<16), MaxRecords: records, ShareAcquireMode: oneOf[int8](w.rand, 0, 1),
	})
	if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
		return err
	}
	s.epoch++
	for _, p := range resp.Topics[0].Partitions {
		w.settle(p.Partition, v, errorOf(p.AcknowledgeErrorCode))
		w.receive(p, asked)
		if p.Partition == s.partition {
			err = errorOf(p.ErrorCode)
		}
	}
	return err
}

func (w *worker) acknowledge(ctx context.Context, v verdicts, renews bool) error {
	s, t := &w.session, kmsg.ShareAcknowledgeRequestTopic{TopicID: w.topicID}
	for p, batches := range v {
		part := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: int32(p)}
		for _, b := range batches {
			part.AcknowledgementBatches = append(part.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(b))
		}
		t.Partitions = append(t.Partitions, part)
	}
	resp, err := call[*kmsg.ShareAcknowledgeResponse](ctx, w.client, s.broker, 2, &kmsg.ShareAcknowledgeRequest{
		GroupID: new(shareGroup), MemberID: &s.member, ShareSessionEpoch: s.epoch, IsRenewAck: renews, Topics: []kmsg.ShareAcknowledgeRequestTopic{t},
	})
	if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
		return err
	}
	s.epoch++
	for _, p := range resp.Topics[0].Partitions {
		w.settle(p.Partition, v, errorOf(p.ErrorCode))
	}
	return nil
}

// settle records the answer to a partition's acknowledgements. The worker keeps only the records that it has tried to renew.
func (w *worker) settle(p int32, v verdicts, refusal error) {
	var kept []delivery
	for i, d := range w.session.held[p] {
		typ := v[p][i].AcknowledgeTypes[0]
		verb := [...]string{accept: "accepts", release: "releases", reject: "rejects", renew: "renews"}[typ]
		w.trace.add(w.name, p, "%s %v on broker %d: %v", verb, d, w.session.broker, refusal)
		if typ == renew {
			kept = append(kept, d)
		} else if isFinal(typ) && refusal == nil {
			w.shares.confirmed(d)
		}
	}
	w.session.held[p] = kept
}

// receive checks and keeps the records that a fetch has acquired.
func (w *worker) receive(fetched kmsg.ShareFetchResponseTopicPartition, asked time.Time) {
	s, p := &w.session, fetched.Partition
	entries, err := decodeEntries(fetched.Records)
	if err != nil {
		w.history.violate(consumedIsDurable, p, "broker %d sent damaged records to %s: %v", s.broker, w.name, err)
	}
	for _, e := range entries {
		w.history.promised(consumedIsDurable, p, e.offset, e.value)
	}
	for _, r := range fetched.AcquiredRecords {
		for offset := r.FirstOffset; offset <= r.LastOffset; offset++ {
			d := delivery{p, offset, r.DeliveryCount, asked, time.Now()}
			w.trace.add(w.name, p, "receives %v from broker %d", d, s.broker)
			if !slices.ContainsFunc(entries, func(e entry) bool { return e.offset == offset }) {
				w.history.violate(everyRecordIsDelivered, p, "%v comes without its record, so a client would take it for a gap", d)
			}
			w.shares.delivered(d)
			s.held[p] = append(s.held[p], d)
		}
	}
}
