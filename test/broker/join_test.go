package broker_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/test/must"
)

// freeAddress reserves an address that nothing listens on, until the test ends.
func freeAddress(t *testing.T) string {
	t.Helper()
	set, err := ports.Reserve(1)
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, set.Release()) })
	return fmt.Sprint("127.0.0.1:", set.Numbers[0])
}

// startJoinable starts a single broker whose backend supports that many members.
func startJoinable(t *testing.T, address string, maxMembers int) *testBroker {
	t.Helper()
	fake := consensustest.NewFakeCluster(maxMembers).Replica(1)
	fake.Elect(1)
	for id := 2; id <= maxMembers; id++ {
		members, err := fake.Members(t.Context(), consensus.Metadata)
		must.NoError(t, err)
		remove := consensus.Change{Op: consensus.Remove, Member: consensus.Member{ReplicaID: uint64(id)}}
		_, err = fake.ChangeMembers(t.Context(), consensus.Metadata, members.ConfigIndex, []consensus.Change{remove})
		must.NoError(t, err)
	}
	payload, err := metadata.EncodeRecords([]metadata.Record{metadata.ClusterRecord{ID: "test"}, metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel}})
	must.NoError(t, err)
	data := consensus.Envelope{ExpectedTerm: 1, Sequence: 1, Payload: payload}.Append(nil)
	must.NoError(t, fake.Propose(t.Context(), consensus.Proposal{Group: consensus.Metadata, Term: 1, Sequence: 1, Data: data}).Err)
	cfg := testConfig(t, 1)
	cfg.ClusterBind, cfg.ClusterAdvertise, cfg.Peers = address, address, map[int32]string{1: address}
	return &testBroker{addr: runBroker(t, cfg, fake), log: fake}
}

// A backend without room gets observers. They read the log on the cluster listener only, because it holds credentials.
func TestObserver(t *testing.T) {
	address := freeAddress(t)
	leader := startJoinable(t, address, 1)
	ctx := within(t, 30*time.Second)
	cfg := testConfig(t, 2)
	cfg.ClusterBind, cfg.ReplicaAddress, cfg.Peers = freeAddress(t), "node:7101", map[int32]string{1: address}
	cfg.ClusterAdvertise = cfg.ClusterBind
	admission, err := membership.Join(ctx, cfg.Member(), testLogger(t))
	must.NoError(t, err)
	if !admission.Observer || admission.Replica != 2 || admission.Generation.Backend != "fake" {
		t.Fatalf("got %+v, want an observer with replica id 2", admission)
	}
	node := &broker.Observer{Remember: func(map[int32]string) error { return nil }}
	b, err := broker.New(cfg, broker.MetadataLog{Client: consensustest.NewFake(), ReplicaID: admission.Replica, Observer: node}, testLogger(t))
	must.NoError(t, err)
	must.NoError(t, b.Listen())
	running, stop := context.WithCancel(ctx)
	ready, done := make(chan struct{}), make(chan error, 1)
	go func() { done <- b.Run(running, func() { close(ready) }) }()
	select {
	case <-ready:
	case err := <-done:
		t.Fatalf("the observer stopped: %v", err)
	}
	defer func() {
		stop()
		must.NoError(t, <-done)
	}()

	addr := b.Addr("clients").String()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version = 7
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "orders", NumPartitions: 1, ReplicationFactor: 2}}
	must.NoError(t, kerr.ErrorForCode(raw(t, addr, create).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode))
	describe := kmsg.NewPtrDescribeQuorumRequest()
	describe.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	p := raw(t, addr, describe).(*kmsg.DescribeQuorumResponse).Topics[0].Partitions[0]
	if len(p.CurrentVoters) != 1 || len(p.Observers) != 1 || p.Observers[0].ReplicaID != 2 || p.Observers[0].LogEndOffset < 2 {
		t.Errorf("got %+v, want one voter, and node 2 as an observer", p)
	}

	for listener, served := range map[string]bool{address: true, leader.addr: false} {
		pool := interbroker.New(interbroker.Config{}, func(int32) []string { return []string{listener} }, testLogger(t))
		if _, err := observer.Ask(ctx, pool, 1, "test"); (err == nil) != served {
			t.Errorf("a fetch on %s: got %v, want it served only on the cluster listener %s", listener, err, address)
		}
		pool.Close()
	}
}

func TestJoin(t *testing.T) {
	t.Parallel()
	address := freeAddress(t)
	b := startJoinable(t, address, 9)
	ctx := within(t, 30*time.Second)
	log := slog.New(slog.DiscardHandler)
	newcomer := func(id int32, cluster string) membership.Node {
		return membership.Node{BrokerID: id, ClusterID: cluster, Peers: map[int32]string{1: address, 7: freeAddress(t)}, ReplicaAddress: "node:7101"}
	}
	_, err := b.client(t).Request(ctx, kmsg.NewPtrMetadataRequest()) // it serves, so it is registered
	must.NoError(t, err)

	first, err := membership.Join(ctx, newcomer(2, "test"), log)
	must.NoError(t, err)
	if first.Replica != 2 || len(first.Members) != 2 || first.Members[1].Address != "node:7101" {
		t.Errorf("got %+v, want replica 2", first)
	}
	if first.Generation.Backend != "fake" {
		t.Errorf("got the generation %+v", first.Generation)
	}
	// The node never started. When it asks again, it gets a new id that replaces the first.
	second, err := membership.Join(ctx, newcomer(2, "test"), log)
	must.NoError(t, err)
	if second.Replica != 3 || len(second.Members) != 2 {
		t.Errorf("got %+v, want replica 3 in place of 2", second)
	}
	for name, n := range map[string]membership.Node{
		`belongs to cluster "test"`: newcomer(4, "other"),
	} {
		if _, err := membership.Join(ctx, n, log); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("got %v, want %q", err, name)
		}
	}
	watcher := newcomer(5, "test")
	watcher.Role = membership.Observer
	if got, err := membership.Join(ctx, watcher, log); err != nil || !got.Observer {
		t.Errorf("got %+v, %v, want an observer", got, err)
	}
	impatient, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if got, err := membership.Join(impatient, newcomer(1, "test"), log); err == nil {
		t.Errorf("a node that is alive was replaced: %+v", got)
	}
}
