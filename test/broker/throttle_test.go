package broker_test

import (
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/test/must"
)

// pushBack makes the metadata log reject the given number of proposals. Each is retried after ten milliseconds.
func (b *testBroker) pushBack(times int) {
	for range times {
		b.log.NextOutcome(consensustest.RejectedOverloaded)
	}
}

func createTopic(name string) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.SetVersion(7)
	req.TimeoutMillis = 30_000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, 1
	req.Topics = append(req.Topics, topic)
	return req
}

// When the metadata log delays a change, the response reports the delay and the connection is
// muted for the same time. This also slows down clients that ignore throttle_time_ms.
func TestPushedBackConnectionWaits(t *testing.T) {
	b := startBroker(t, nil)
	ctx := within(t, time.Minute)
	must.NoError(t, b.client(t).Ping(ctx))
	socket, err := net.Dial("tcp", b.addr)
	must.NoError(t, err)
	defer socket.Close()
	must.NoError(t, socket.SetDeadline(time.Now().Add(time.Minute)))
	exchange := func(req kmsg.Request) kmsg.Response {
		t.Helper()
		resp, err := roundTripOn(socket, req)
		must.NoError(t, err)
		return resp
	}

	b.pushBack(30)
	begun := time.Now()
	created, ok := exchange(createTopic("held")).(*kmsg.CreateTopicsResponse)
	if !ok || created.Topics[0].ErrorCode != 0 {
		t.Fatalf("got %+v, want the topic to be created", created)
	}
	held := time.Since(begun)
	throttle := time.Duration(created.ThrottleMillis) * time.Millisecond
	if throttle < 300*time.Millisecond || throttle > held {
		t.Errorf("got a throttle time of %v after 30 rejections, want 300ms to %v", throttle, held)
	}
	list := kmsg.NewPtrMetadataRequest()
	list.SetVersion(9)
	exchange(list)
	if took := time.Since(begun); took < 2*throttle-time.Millisecond {
		t.Errorf("the next request was answered after %v, want at least twice the throttle time of %v", took, throttle)
	}
	exchange(list)
}

// throttles counts the throttling that a Kafka client observes.
type throttles struct{ count atomic.Int32 }

func (h *throttles) OnBrokerThrottle(_ kgo.BrokerMetadata, _ time.Duration, after bool) {
	if after {
		h.count.Add(1)
	}
}

// A client library handles both cases: it waits, and it gets a throttling error if the pressure persists.
func TestPushedBackClientIsThrottled(t *testing.T) {
	b := startBroker(t, nil)
	ctx := within(t, time.Minute)
	observed := &throttles{}
	adm := kadm.NewClient(b.client(t, kgo.WithHooks(observed)))
	other := kadm.NewClient(b.client(t))
	_, err := other.CreateTopic(ctx, 1, 1, nil, "before")
	must.NoError(t, err)

	b.pushBack(6000) // enough for a minute of retries
	first := make(chan error, 1)
	go func() {
		_, err := other.CreateTopic(ctx, 1, 1, nil, "first")
		first <- err
	}()
	for refused := uint64(0); refused < 30; time.Sleep(time.Millisecond) {
		s, err := b.log.Status(ctx, consensus.Metadata)
		must.NoError(t, err)
		refused = s.Rejected
	}
	if _, err = adm.CreateTopic(ctx, 1, 1, nil, "refused"); !errors.Is(err, kerr.ThrottlingQuotaExceeded) {
		t.Errorf("got %v, want THROTTLING_QUOTA_EXCEEDED while the metadata log is refusing proposals", err)
	}
	if observed.count.Load() == 0 {
		t.Error("the client never received throttle_time_ms")
	}
	b.log.Cluster().NoFaults()
	must.NoError(t, <-first)
	for created := false; !created; {
		_, err := adm.CreateTopic(ctx, 1, 1, nil, "refused")
		if created = err == nil; !created && !errors.Is(err, kerr.ThrottlingQuotaExceeded) {
			t.Fatal(err)
		}
	}
}
