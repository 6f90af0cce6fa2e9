package broker_test

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// A client that knows only a broker that is cut off finds the others, and so does one whose request waits there.
func TestLostBrokerSendsClientsOn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ctx, log := within(t, time.Minute), consensustest.NewFakeCluster(3)
	log.Elect(2, 1)
	peers := map[int32]string{1: freeAddress(t), 2: freeAddress(t), 3: freeAddress(t)}
	var cut atomic.Bool
	var brokers []*broker.Broker
	for id := int32(1); id <= 3; id++ {
		cfg := testConfig(t, id)
		cfg.ClusterBind, cfg.ClusterAdvertise, cfg.Peers, cfg.LeaveTimeout = peers[id], peers[id], peers, time.Millisecond
		cfg.Interbroker.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err == nil && (id == 1 || address == peers[1]) {
				socket = lossyConn{socket, &cut}
			}
			return socket, err
		}
		brokers = append(brokers, runUntilCleanup(t, cfg, log.Replica(uint64(id))))
	}
	first := &testBroker{addr: brokers[0].Addr("clients").String()}
	client := first.client(t)
	seed := client.SeedBrokers()[0]
	lists := func(ids ...int32) func() bool {
		return func() bool {
			resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, seed)
			return err == nil && slices.EqualFunc(resp.Brokers, ids, func(b kmsg.MetadataResponseBroker, id int32) bool { return b.NodeID == id })
		}
	}
	until(ctx, t, "all brokers are up", lists(1, 2, 3))
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: "orders", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2, 3}}},
	}}
	created, err := create.RequestWith(ctx, seed)
	must.NoError(t, err)
	must.NoError(t, kerr.ErrorForCode(created.Topics[0].ErrorCode))
	patient := first.client(t, kgo.ProduceRequestTimeout(time.Hour))
	must.NoError(t, patient.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())

	log.Replica(1).SetDown(true)
	cut.Store(true)
	must.NoError(t, patient.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())
	until(ctx, t, "broker 1 lists only the others", lists(2, 3))
	must.NoError(t, first.client(t).ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())

	cut.Store(false)
	log.Replica(1).SetDown(false)
	until(ctx, t, "broker 1 is back", lists(1, 2, 3))
}
