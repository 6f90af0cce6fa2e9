package broker_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// Clients back off after a retriable error, librdkafka for up to seconds. So the first clients of a coordinator get none,
// however they interleave with the creation of its topic.
func TestFirstClientsOfACoordinatorAreNotRefused(t *testing.T) {
	const groups, transactions = 0, 1
	tests := []struct {
		name    string
		keyType int8
		first   func(key string) kmsg.Request
	}{
		{"consumer group", groups, func(key string) kmsg.Request {
			return &kmsg.ConsumerGroupHeartbeatRequest{
				Group: key, MemberID: "m", RebalanceTimeoutMillis: 60_000,
				SubscribedTopicNames: []string{"t"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
			}
		}},
		{"share group", groups, func(key string) kmsg.Request {
			return &kmsg.ShareGroupHeartbeatRequest{GroupID: key, MemberID: "m", SubscribedTopicNames: []string{"t"}}
		}},
		{"transaction", transactions, func(key string) kmsg.Request {
			return &kmsg.InitProducerIDRequest{TransactionalID: &key, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1}
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := startBroker(t, func(c *broker.Config) { c.API.OffsetsPartitions, c.API.Transactions.Partitions = 8, 8 })
			ctx := within(t, 10*time.Second)
			var brokers []*kgo.Broker // a request to one of these is not retried
			for range 8 {
				seed := b.client(t).SeedBrokers()[0]
				_, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, seed)
				must.NoError(t, err)
				brokers = append(brokers, seed)
			}
			var clients sync.WaitGroup
			for i, seed := range brokers {
				clients.Go(func() {
					key := fmt.Sprint("first-", i)
					find := &kmsg.FindCoordinatorRequest{CoordinatorType: tt.keyType, CoordinatorKeys: []string{key}}
					for _, req := range []kmsg.Request{find, tt.first(key)} {
						if resp, err := seed.Request(ctx, req); err != nil {
							t.Errorf("%s of %s: %v", kmsg.NameForKey(req.Key()), key, err)
						} else if code := firstRequestCode(resp); code != protocol.None {
							t.Errorf("%s of %s: got %v", kmsg.NameForKey(req.Key()), key, code)
						}
					}
				})
			}
			clients.Wait()
		})
	}
}

func firstRequestCode(resp kmsg.Response) protocol.ErrorCode {
	switch r := resp.(type) {
	case *kmsg.FindCoordinatorResponse:
		return protocol.ErrorCode(r.Coordinators[0].ErrorCode)
	case *kmsg.ConsumerGroupHeartbeatResponse:
		return protocol.ErrorCode(r.ErrorCode)
	case *kmsg.ShareGroupHeartbeatResponse:
		return protocol.ErrorCode(r.ErrorCode)
	case *kmsg.InitProducerIDResponse:
		return protocol.ErrorCode(r.ErrorCode)
	}
	return protocol.UnknownServerError
}
