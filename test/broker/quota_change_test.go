package broker_test

import (
	"context"
	"math"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// pipeListener is a net.Listener for in-memory connections.
type pipeListener struct {
	conns  chan net.Conn
	closed <-chan struct{}
	cancel context.CancelFunc
}

func newPipeListener() *pipeListener {
	ctx, cancel := context.WithCancel(context.Background())
	return &pipeListener{conns: make(chan net.Conn), closed: ctx.Done(), cancel: cancel}
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{Port: 9092} }

func (l *pipeListener) Close() error {
	l.cancel()
	return nil
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) dial() (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case l.conns <- server:
		return client, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// bubbleBroker is a broker with an in-memory listener, so that it can run on synctest's fake clock.
type bubbleBroker struct {
	*testBroker
	listener *pipeListener
	admin    sendFunc
}

// sendFunc sends a request and waits for its response.
type sendFunc func(kmsg.Request) (kmsg.Response, error)

// runInBubble runs a subtest with its own broker and a fake clock.
func runInBubble(t *testing.T, name string, test func(*testing.T, *bubbleBroker)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			b := &bubbleBroker{listener: newPipeListener()}
			b.testBroker = startBroker(t, func(cfg *broker.Config) {
				cfg.Server.Listen = func(string) (net.Listener, error) { return b.listener, nil }
			})
			b.admin = b.rawClient(t)
			test(t, b)
		})
	})
}

// franzClient returns a client that sleeps for throttle_time_ms before its next request.
func (b *bubbleBroker) franzClient(t *testing.T, maxVersion int16) sendFunc {
	client, err := kgo.NewClient(upTo(maxVersion), kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
		return b.listener.dial()
	}))
	must.NoError(t, err)
	t.Cleanup(client.Close)
	return func(req kmsg.Request) (kmsg.Response, error) {
		return client.SeedBrokers()[0].Request(t.Context(), req)
	}
}

// rawClient returns a client that ignores throttle_time_ms.
func (b *bubbleBroker) rawClient(t *testing.T) sendFunc {
	conn, err := b.listener.dial()
	must.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return func(req kmsg.Request) (kmsg.Response, error) { return roundTripOn(conn, req) }
}

func roundTripOn(conn net.Conn, req kmsg.Request) (kmsg.Response, error) {
	if _, err := conn.Write(protocol.AppendRequest(nil, protocol.RequestHeader{}, req)); err != nil {
		return nil, err
	}
	frame, err := protocol.ReadResponseFrame(conn, 1<<20)
	if err != nil {
		return nil, err
	}
	return protocol.ParseResponse(frame, req)
}

// setQuota sets a quota for the default user, or removes it if the rate is 0.
func (b *bubbleBroker) setQuota(t *testing.T, key string, rate float64) {
	t.Helper()
	b.admin.expect(t, &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: key, Value: rate, Remove: rate == 0}},
	}}}, `"ErrorCode":0`)
}

// expect checks that the response to req matches the pattern. Any goroutine may call it.
func (send sendFunc) expect(t *testing.T, req kmsg.Request, pattern string) {
	t.Helper()
	resp, err := send(req)
	if err != nil {
		t.Error(err)
		return
	}
	matches(t, shown(resp), pattern)
}

// changeDelay is longer than the 500 ms that clients are usually told to sleep.
const changeDelay = 2 * time.Second

// changeDuringPause sends a request and changes the quota after changeDelay. It checks that the
// request is served under the new quota, and returns the time from the change to the response.
func (b *bubbleBroker) changeDuringPause(t *testing.T, send sendFunc, req kmsg.Request, key string, rate float64) time.Duration {
	t.Helper()
	answered := make(chan time.Time, 1)
	go func() {
		send.expect(t, req, notThrottled)
		answered <- time.Now()
	}()
	time.Sleep(changeDelay)
	if len(answered) > 0 {
		t.Fatal("got a response before the quota changed, want the connection to be muted")
	}
	changed := time.Now()
	b.setQuota(t, key, rate)
	return (<-answered).Sub(changed)
}

func wantWithinASecond(t *testing.T, took time.Duration) {
	t.Helper()
	if took > time.Second {
		t.Errorf("got a response %v after the quota changed, want at most 1s", took)
	}
}

// The broker cannot wake a sleeping client, so it reports only 500 ms of a debt that lasts for hours.
func TestChangedQuotaEndsAPause(t *testing.T) {
	for _, tt := range []struct {
		name, key string
		from, to  float64
		version   int16
		req       kmsg.Request
		muted     bool
	}{
		{"raised for a producer", "producer_byte_rate", 1, 1e12, 7, produceOfSize(10_000), true},
		{"removed for a producer", "producer_byte_rate", 1, 0, 7, produceOfSize(10_000), true},
		{"topic changes are refused", "controller_mutation_rate", 0.0001, 0, 7, createTopic("a"), false},
		{"topic changes are delayed", "controller_mutation_rate", 0.0001, 0, 4, createTopic("b"), true},
	} {
		runInBubble(t, tt.name, func(t *testing.T, b *bubbleBroker) {
			send := b.franzClient(t, tt.version)
			b.setQuota(t, tt.key, tt.from)
			send.expect(t, tt.req, `"ThrottleMillis":500,`)
			if tt.muted {
				wantWithinASecond(t, b.changeDuringPause(t, send, tt.req, tt.key, tt.to))
				return
			}
			changed := time.Now()
			b.setQuota(t, tt.key, tt.to)
			send.expect(t, tt.req, notThrottled)
			wantWithinASecond(t, time.Since(changed))
		})
	}
}

// A producer whose requests each cost more than 5.5 s is told to sleep for up to 25 s. The broker
// still applies a change within a second; any further delay is the client's own sleep.
func TestChangedQuotaEndsALongPause(t *testing.T) {
	const key = "producer_byte_rate"
	overdrawAndChange := func(t *testing.T, b *bubbleBroker, send sendFunc, rate float64) time.Duration {
		req := produceOfSize(10_000)
		b.setQuota(t, key, 100)
		send.expect(t, req, `"ThrottleMillis":500,`)
		send.expect(t, req, `"ThrottleMillis":25000,`)
		return b.changeDuringPause(t, send, req, key, rate)
	}
	for name, rate := range map[string]float64{"raised": 1e6, "removed": 0} {
		runInBubble(t, name+", client does not sleep", func(t *testing.T, b *bubbleBroker) {
			wantWithinASecond(t, overdrawAndChange(t, b, b.rawClient(t), rate))
		})
		runInBubble(t, name+", client sleeps", func(t *testing.T, b *bubbleBroker) {
			got, want := overdrawAndChange(t, b, b.franzClient(t, 7), rate), 25*time.Second-changeDelay
			if got.Round(time.Second) != want {
				t.Errorf("got a response %v after the quota changed, want %v, when the client wakes", got, want)
			}
		})
	}
}

// The controller may apply a change after the client's timeout, so the change is not free.
func TestTimedOutTopicChangeIsCharged(t *testing.T) {
	create := createTopic("new")
	create.TimeoutMillis = 1
	for name, req := range map[string]kmsg.Request{
		"create":           create,
		"delete":           &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: 1, TopicNames: []string{"old"}},
		"add partitions":   &kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: 1, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "old", Count: 9}}},
		"create on demand": createOnDemand("new"),
	} {
		runInBubble(t, name, func(t *testing.T, b *bubbleBroker) {
			b.admin.expect(t, createTopic("old"), `"ErrorCode":0`)
			b.setQuota(t, "controller_mutation_rate", 0.0001)
			b.log.SetPaused(true)
			b.admin.expect(t, req, `"ErrorCode":[37],`)
			b.log.SetPaused(false)
			b.admin.expect(t, createTopic("next"), `"ErrorCode":89`)
		})
	}
}

func TestTopicChangeWithoutAControllerIsFree(t *testing.T) {
	runInBubble(t, "create", func(t *testing.T, b *bubbleBroker) {
		b.setQuota(t, "controller_mutation_rate", 0.0001)
		b.log.Depose()
		synctest.Wait()
		b.admin.expect(t, createTopic("first"), `"ErrorCode":7,"ErrorMessage":"timed out; nothing was changed`)
		b.log.Elect(2)
		b.admin.expect(t, createTopic("second"), `"ErrorCode":0`)
	})
}

func TestChargeForAnUnknownOutcomeIsBounded(t *testing.T) {
	runInBubble(t, "create", func(t *testing.T, b *bubbleBroker) {
		b.setQuota(t, "controller_mutation_rate", 500)
		req := createTopic("first")
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{Topic: "absurd", NumPartitions: math.MaxInt32, ReplicationFactor: 1})
		req.TimeoutMillis = 1
		b.log.SetPaused(true)
		b.admin.expect(t, req, `"ErrorCode":7,`)
		b.log.SetPaused(false)
		b.admin.expect(t, createTopic("second"), `"ErrorCode":89`)
		time.Sleep(20 * time.Second) // on the fake clock; pays for 10 000 partitions
		b.admin.expect(t, createTopic("second"), `"ErrorCode":0`)
	})
}

func createOnDemand(topic string) *kmsg.MetadataRequest {
	return &kmsg.MetadataRequest{Version: 12, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
}

func TestWaitForANewTopicIsNotRequestTime(t *testing.T) {
	runInBubble(t, "metadata", func(t *testing.T, b *bubbleBroker) {
		b.setQuota(t, "request_percentage", 1)
		b.log.SetPaused(true)
		defer b.log.SetPaused(false)
		var clients sync.WaitGroup
		for _, topic := range []string{"a", "b"} { // one wait alone would fit into the burst
			clients.Go(func() { b.rawClient(t).expect(t, createOnDemand(topic), notThrottled+`.*"ErrorCode":3,`) })
		}
		clients.Wait()
	})
}
