package broker_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/test/must"
)

// A session does not read its idle partitions, but must answer as if it did.
func TestIdlePartitionOfASession(t *testing.T) {
	b := startSecured(t)
	alice := b.as(t, "alice", upTo(12))
	tests := []struct {
		name   string
		change func(topic string, next *kmsg.FetchRequest)
		want   string
	}{
		{"record", func(topic string, _ *kmsg.FetchRequest) { b.write(t, topic) }, `"HighWatermark":2,.*"RecordBatches":"A`},
		{"offset", func(topic string, next *kmsg.FetchRequest) { next.Topics = fetchFrom(topic, 0).Topics }, `"RecordBatches":"A`},
		{"acl", func(string, *kmsg.FetchRequest) { b.setACLs(t) }, `"ErrorCode":29`},
		{"deletion", func(topic string, _ *kmsg.FetchRequest) {
			_, err := b.adm.DeleteTopic(b.ctx, topic)
			must.NoError(t, err)
		}, `"ErrorCode":3,`},
	}
	for _, tt := range tests {
		b.write(t, tt.name)
		b.setACLs(t, rule(acl.Allow, acl.Read, acl.Topic, "*"))
		next := b.idleSession(t, alice, fetchFrom(tt.name, 1))
		tt.change(tt.name, next)
		matches(t, b.ask(t, alice, next), tt.want)
	}
}

func TestIdlePartitionEndsALongPoll(t *testing.T) {
	b := startSecured(t)
	b.write(t, "orders")
	client := b.open.client(t, upTo(12))
	next := b.idleSession(t, client, fetchFrom("orders", 1))
	polled := make(chan string)
	go func() {
		resp, err := next.RequestWith(b.ctx, client.SeedBrokers()[0])
		polled <- fmt.Sprint(shown(resp), err)
	}()
	b.write(t, "meanwhile")
	b.write(t, "orders")
	matches(t, <-polled, `"HighWatermark":2,.*"RecordBatches":"A`)
}

// idleSession opens a session and fetches until its partitions are idle. It returns the next request, a long poll.
func (b *securedBroker) idleSession(t *testing.T, client *kgo.Client, req *kmsg.FetchRequest) *kmsg.FetchRequest {
	t.Helper()
	for range 3 {
		resp, err := req.RequestWith(b.ctx, client.SeedBrokers()[0])
		must.NoError(t, err)
		if resp.SessionID == 0 || req.SessionEpoch > 0 && len(resp.Topics) > 0 {
			t.Fatalf("got %s, want an idle session", shown(resp))
		}
		req.Topics, req.SessionID, req.SessionEpoch = nil, resp.SessionID, req.SessionEpoch+1
	}
	req.MinBytes, req.MaxWaitMillis = 1, 300_000
	return req
}
