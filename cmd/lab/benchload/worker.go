package benchload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// worker sends one request at a time. A connection has one worker per in-flight request.
type worker struct {
	p       *producer
	client  *kgo.Client
	broker  int32
	cursor  *atomic.Int64 // round-robin position among the broker's partitions, for the closed loop
	batcher *batcher
}

// parcel is a batch in flight.
type parcel struct {
	portion
	count int64 // records; indexes are not known in the closed loop
	bytes []byte
	since time.Time // the intended time of its first record
}

func (w *worker) run(ctx context.Context) {
	for {
		parcels := w.take(ctx)
		if len(parcels) == 0 {
			return
		}
		w.deliver(ctx, parcels)
	}
}

// take returns the next request's batches, or nothing if the run is over.
func (w *worker) take(ctx context.Context) []parcel {
	if w.p.backlog == nil {
		return w.repeat(ctx)
	}
	var out []parcel
	for _, portion := range w.p.backlog.take(w.broker, w.p.perRequest(), w.p.perBatch()) {
		b := append([]byte(nil), w.batcher.build(portion.indexes)...)
		since := time.Now()
		if w.p.Rate > 0 {
			since = w.p.plan.due(portion.indexes[0])
		}
		out = append(out, parcel{portion, int64(len(portion.indexes)), b, since})
	}
	return out
}

// repeat implements the closed loop. It sends the prebuilt batch to the broker's partitions in turn, as many as fit in
// a request.
func (w *worker) repeat(ctx context.Context) []parcel {
	led := w.awaitLed(ctx)
	if len(led) == 0 {
		return nil
	}
	perBatch := int64(w.p.perBatch())
	count := min(len(led), max(1, w.p.perRequest()/int(perBatch)))
	first := w.cursor.Add(int64(count)) - int64(count)
	var out []parcel
	now := time.Now()
	for i := range count {
		// The last batch is sent in full even if it exceeds the count; further batches are not sent.
		if w.p.issued.Add(perBatch) > w.p.plan.count+perBatch-1 {
			w.p.issued.Add(-perBatch)
			w.p.end()
			break
		}
		partition := led[(first+int64(i))%int64(len(led))]
		out = append(out, parcel{portion{partition: partition}, perBatch, w.p.full, now})
	}
	return out
}

// leaderPollInterval is how often a worker checks whether its broker has become a leader.
const leaderPollInterval = 100 * time.Millisecond

// awaitLed waits until the worker's broker leads partitions, and returns them. It returns
// nil when the run is over.
func (w *worker) awaitLed(ctx context.Context) []int32 {
	for {
		select {
		case <-w.p.ended:
			return nil
		default:
		}
		if led := w.led(); len(led) > 0 {
			return led
		}
		if slices.Max(*w.p.top.leaders.Load()) < 0 { // otherwise the active workers refresh
			if err := w.p.top.refresh(ctx); err != nil {
				w.p.failed.add(fmt.Errorf("metadata: %w", err), 1)
			}
		}
		pause := time.NewTimer(leaderPollInterval)
		select {
		case <-w.p.ended:
		case <-pause.C:
		}
		pause.Stop()
	}
}

// led returns the partitions that the worker's broker leads.
func (w *worker) led() []int32 {
	var out []int32
	for partition, leader := range *w.p.top.leaders.Load() {
		if leader == w.broker {
			out = append(out, int32(partition))
		}
	}
	return out
}

// deliver sends until everything is acknowledged, abandoned or permanently refused.
func (w *worker) deliver(ctx context.Context, parcels []parcel) {
	if w.p.backlog != nil {
		for _, x := range parcels {
			w.p.issued.Add(x.count)
		}
	}
	for len(parcels) > 0 {
		var again []parcel
		for leader, group := range w.byLeader(parcels) {
			again = append(again, w.send(ctx, leader, group)...)
		}
		if len(again) == 0 {
			return
		}
		w.p.retried.Add(sum(again))
		if err := w.p.top.refresh(ctx); err != nil {
			w.p.failed.add(fmt.Errorf("metadata: %w", err), 1)
		}
		parcels = w.unexpired(again)
	}
}

// byLeader groups batches by their partitions' current leader.
func (w *worker) byLeader(parcels []parcel) map[int32][]parcel {
	out := make(map[int32][]parcel, 1)
	for _, x := range parcels {
		leader := w.p.top.leader(x.partition)
		out[leader] = append(out[leader], x)
	}
	return out
}

func (w *worker) unexpired(parcels []parcel) []parcel {
	out := parcels[:0]
	for _, x := range parcels {
		if time.Since(x.since) > w.p.Timeout {
			w.p.lost.Add(x.count)
			w.p.failed.add(errors.New("given up"), x.count)
			continue
		}
		out = append(out, x)
	}
	return out
}

// send sends one request and returns the batches to retry.
func (w *worker) send(ctx context.Context, leader int32, parcels []parcel) (again []parcel) {
	if leader < 0 {
		w.p.failed.add(kerr.LeaderNotAvailable, int64(len(parcels)))
		return parcels
	}
	resp, err := w.client.Broker(int(leader)).Request(ctx, w.request(parcels))
	now := time.Now()
	if err != nil {
		return w.refused(parcels, err)
	}
	produced, ok := resp.(*kmsg.ProduceResponse)
	if !ok {
		return w.refused(parcels, fmt.Errorf("unexpected response %T to a produce request", resp))
	}
	if w.p.Acks == 0 {
		w.acknowledged(parcels, now)
		return nil
	}
	answers := answersOf(produced)
	done := parcels[:0:0]
	for _, x := range parcels {
		if answer := answers(x.partition); answer == nil {
			again = append(again, w.refused([]parcel{x}, fmt.Errorf("no answer for partition %d", x.partition))...)
		} else if answer.ErrorCode != 0 {
			again = append(again, w.refused([]parcel{x}, clienterror.OfCode(answer.ErrorCode, answer.ErrorMessage))...)
		} else {
			done = append(done, x)
		}
	}
	w.acknowledged(done, now)
	return again
}

func (w *worker) request(parcels []parcel) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Acks = w.p.Acks
	req.TimeoutMillis = int32(w.p.Timeout.Milliseconds())
	topic := kmsg.NewProduceRequestTopic()
	topic.Topic, topic.TopicID = w.p.top.topic, w.p.top.id
	topic.Partitions = make([]kmsg.ProduceRequestTopicPartition, len(parcels))
	for i, x := range parcels {
		topic.Partitions[i].Partition, topic.Partitions[i].Records = x.partition, x.bytes
	}
	req.Topics = append(req.Topics, topic)
	return req
}

// answersOf returns a function that looks up a partition's answer. Brokers answer in request
// order, so each search starts after the previous match.
func answersOf(resp *kmsg.ProduceResponse) func(partition int32) *kmsg.ProduceResponseTopicPartition {
	var all []kmsg.ProduceResponseTopicPartition
	for _, t := range resp.Topics {
		all = append(all, t.Partitions...)
	}
	next := 0
	return func(partition int32) *kmsg.ProduceResponseTopicPartition {
		for range all {
			at := next % len(all)
			next++
			if all[at].Partition == partition {
				return &all[at]
			}
		}
		return nil
	}
}

// refused records an error and returns the batches to retry.
func (w *worker) refused(parcels []parcel, err error) []parcel {
	w.p.failed.add(err, int64(len(parcels)))
	if isRetriable(err) {
		return parcels
	}
	w.p.lost.Add(sum(parcels))
	return nil
}

// acknowledged records the latencies of acknowledged batches.
func (w *worker) acknowledged(parcels []parcel, now time.Time) {
	if len(parcels) == 0 {
		return
	}
	w.p.mu.Lock()
	var counted int64
	for _, x := range parcels {
		counted += w.p.recordLatencies(x, now)
	}
	w.p.mu.Unlock()
	w.p.acked.Add(counted)
	w.p.lastAck.Store(int64(since(now)))
	if w.p.observe == nil {
		return
	}
	for _, x := range parcels {
		w.p.observe(x.indexes)
	}
}

// recordLatencies records the latencies of a batch and returns how many of its records are
// in the measured period. The caller holds mu.
func (p *producer) recordLatencies(x parcel, now time.Time) int64 {
	if p.Rate == 0 {
		note(p.recent, now.Sub(x.since), x.count)
		if x.since.Before(p.from) {
			if now.Before(p.from) {
				return 0
			}
			return x.count // its bytes count, but its latency does not
		}
		note(p.total, now.Sub(x.since), x.count)
		return x.count
	}
	var counted int64
	for _, i := range x.indexes {
		due := p.plan.due(i)
		note(p.recent, now.Sub(due), 1)
		if !due.Before(p.from) {
			note(p.total, now.Sub(due), 1)
			counted++
		}
	}
	return counted
}

// sum returns the number of records in the batches.
func sum(parcels []parcel) (n int64) {
	for _, x := range parcels {
		n += x.count
	}
	return n
}
