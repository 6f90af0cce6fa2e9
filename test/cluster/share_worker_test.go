//go:build integration

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/sleep"
)

// delivery is one record as it reached one consumer, which may have crashed before it polled.
type delivery struct {
	consumer *inbox
	count    int32
	received time.Time
}

// verdict is one acknowledgement. It was sent and answered between from and to.
type verdict struct {
	consumer  *inbox
	status    kgo.AckStatus
	from, to  time.Time
	confirmed bool
}

// history is what happened to one record.
type history struct {
	deliveries []delivery
	verdicts   []verdict
}

// inbox stands for one consumer, and notes the records that reach it.
type inbox struct{ q *queue }

func (i *inbox) OnFetchRecordBuffered(r *kgo.Record) {
	i.q.note(r, func(h *history) { h.deliveries = append(h.deliveries, delivery{i, r.DeliveryCount(), time.Now()}) })
}

func (q *queue) note(r *kgo.Record, change func(*history)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	at := place{r.Partition, r.Offset}
	h := q.histories[at]
	change(&h)
	q.histories[at] = h
}

// verdictOn accepts most records at once. Some are rejected, some succeed at the third attempt, and some never.
func verdictOn(r *kgo.Record) kgo.AckStatus {
	switch {
	case r.Offset%211 == 5, r.Offset%17 == 3 && r.DeliveryCount() < 3:
		return kgo.AckRelease
	case r.Offset%37 == 1:
		return kgo.AckReject
	}
	return kgo.AckAccept
}

// sockets lets a consumer end as a killed process does: without a word to the brokers.
type sockets struct {
	connect dialFunc

	mu   sync.Mutex
	open []net.Conn
	dead bool
}

func (s *sockets) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := s.connect(ctx, network, address)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open = append(s.open, conn); s.dead {
		return nil, errors.Join(errors.New("the consumer is dead"), conn.Close())
	}
	return conn, nil
}

func (s *sockets) kill() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dead = true
	for _, conn := range s.open {
		conn.Close()
	}
}

// work runs one consumer until it crashes with records in its hands, or ctx ends.
func (q *queue) work(ctx context.Context) {
	var mu sync.Mutex
	answers := map[int32]bool{} // by partition: whether all answers since the last poll were successes
	life, die := context.WithCancel(ctx)
	connections, self := &sockets{connect: q.dial}, &inbox{q}
	client, err := kgo.NewClient(
		kgo.WithContext(life), kgo.SeedBrokers(q.bootstrap...), kgo.Dialer(connections.dial), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.SASL(q.sasl...), kgo.WithHooks(self), kgo.ShareGroup(queueGroup), kgo.ConsumeTopics(queueTopic), kgo.ShareMaxRecords(8), kgo.FetchMaxWait(min(4*q.pace, time.Second)),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			mu.Lock()
			defer mu.Unlock()
			for _, r := range results {
				good, answered := answers[r.Partition]
				answers[r.Partition] = r.Err == nil && (good || !answered)
			}
		}))
	if err != nil {
		panic(err) // the options are wrong
	}
	defer client.Close()
	defer die()
	defer connections.kill()
	for crashAt := time.Now().Add(rand.N(30 * time.Second)); ctx.Err() == nil; {
		records := client.PollFetches(ctx).Records()
		if len(records) > 0 && time.Now().After(crashAt) {
			q.crashes.Add(1)
			return
		}
		sleep.For(ctx, rand.N(30*time.Millisecond)) // holds them while others fetch
		mu.Lock()
		clear(answers)
		mu.Unlock()
		from := time.Now()
		for _, r := range records {
			r.Ack(verdictOn(r))
		}
		flushed := client.FlushAcks(ctx) == nil
		mu.Lock()
		for _, r := range records {
			v := verdict{self, verdictOn(r), from, time.Now(), flushed && answers[r.Partition]}
			q.note(r, func(h *history) { h.verdicts = append(h.verdicts, v) })
			if v.confirmed {
				q.confirmed.Add(1)
			}
		}
		mu.Unlock()
	}
}

// verify checks the history of each record, and returns a summary.
func (q *queue) verify(t *testing.T) string {
	t.Helper()
	wrong, total := 0, 0
	for _, at := range q.produced {
		h := q.histories[at]
		slices.SortFunc(h.deliveries, func(a, b delivery) int { return cmp.Compare(a.count, b.count) })
		total += len(h.deliveries)
		if problem := h.judge(); problem != "" {
			wrong++
			if wrong <= 10 {
				t.Errorf("partition %d, offset %d %s:%v", at.partition, at.offset, problem, h)
			}
		}
	}
	if wrong > 0 || len(q.produced) == 0 {
		t.Errorf("%d of %d records are wrong", wrong, len(q.produced))
	}
	return fmt.Sprintf("%d records, %d deliveries, %d confirmed acknowledgements, %d crashes of consumers", len(q.produced), total, q.confirmed.Load(), q.crashes.Load())
}

// judge takes a finished record with its deliveries in order. A lock that a failover has ended is no longer held,
// whatever its consumer believes, so only a confirmed acknowledgement proves how long one was.
func (h history) judge() string {
	if len(h.deliveries) == 0 {
		return "was never delivered"
	}
	for i, d := range h.deliveries[1:] {
		if d.count == h.deliveries[i].count {
			return "was delivered twice with the same count"
		}
	}
	ended := false
	for _, v := range h.verdicts {
		ended = ended || v.status != kgo.AckRelease
		// An acknowledgement names no delivery, so it applies to the last one that its consumer had got.
		held := len(h.deliveries) - 1
		for held > 0 && (h.deliveries[held].consumer != v.consumer || h.deliveries[held].received.After(v.to)) {
			held--
		}
		switch later := h.deliveries[held+1:]; {
		case !v.confirmed || len(later) == 0:
		case v.status != kgo.AckRelease:
			return "was delivered again after its end was confirmed"
		case later[0].received.Before(v.from):
			return "was held by two consumers at the same time"
		}
	}
	// A delivery that was on its way during a crash is missing from the history.
	switch last := h.deliveries[len(h.deliveries)-1].count; {
	case last > queueAttempts:
		return "was delivered too often"
	case !ended && last < queueAttempts-3:
		return "was archived before the delivery limit"
	}
	return ""
}

func (h history) String() (text string) {
	const clock = "15:04:05.000"
	for _, d := range h.deliveries {
		text += fmt.Sprintf("\n%s delivery %d to %p", d.received.Format(clock), d.count, d.consumer)
	}
	for _, v := range h.verdicts {
		text += fmt.Sprintf("\n%s to %s: %v by %p, confirmed: %v", v.from.Format(clock), v.to.Format(clock), v.status, v.consumer, v.confirmed)
	}
	return text
}
