package api

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/txn"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// A cluster that is being upgraded has brokers that do not support transactions. Clients treat the
// refusal as permanent, and are not told that their epoch would grow.
func TestTransactionsNeedTheirFeatureLevel(t *testing.T) {
	old := changed(t, metadata.Empty(), metadata.ClusterRecord{ID: "test"})
	coordinators := &coordinatorAPI{images: published{old}, auth: &authorizer{policy: &unrestricted}}
	txns := &transactionAPI{images: published{old}, log: slog.New(slog.DiscardHandler)}
	a := &connectionAPI{images: published{old}}
	const want = int16(protocol.TransactionalIDAuthorizationFailed)
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorType, find.CoordinatorKey, find.CoordinatorKeys = transactionCoordinator, "tx", []string{"tx"}
	for find.Version = 1; find.Version <= 4; find.Version += 3 {
		resp, err := coordinators.findCoordinator(t.Context(), &Session{}, find)
		if err != nil || resp.ErrorCode != want && (len(resp.Coordinators) != 1 || resp.Coordinators[0].ErrorCode != want) {
			t.Errorf("FindCoordinator v%d: %+v, %v", find.Version, resp, err)
		}
	}
	id := kmsg.NewPtrInitProducerIDRequest()
	id.Version, id.TransactionalID = 4, new("tx")
	if resp, err := txns.initProducerID(t.Context(), &Session{}, id); err != nil || resp.ErrorCode != want {
		t.Errorf("InitProducerId: %+v, %v", resp, err)
	}
	versions := kmsg.NewPtrApiVersionsResponse()
	a.addFeatures(versions)
	if len(versions.FinalizedFeatures) != 1 {
		t.Errorf("finalized features at the first level: %+v", versions.FinalizedFeatures)
	}
	a.images = published{changed(t, old, metadata.FeatureLevelRecord{Level: metadata.TransactionsLevel})}
	a.addFeatures(versions)
	if f := versions.FinalizedFeatures[len(versions.FinalizedFeatures)-1]; f.Name != "transaction.version" || f.MaxVersionLevel != 2 {
		t.Errorf("finalized features: %+v", versions.FinalizedFeatures)
	}
}

// silentPeers are brokers that do not answer.
type silentPeers struct{ asked int }

func (p *silentPeers) Request(context.Context, int32, string, kmsg.Request) (kmsg.Response, error) {
	p.asked++
	return nil, interbroker.ErrUncertain
}

// When the coordinator is unreachable, a request for many partitions waits for it once, not once
// for each partition.
func TestSilentCoordinatorIsAskedOnce(t *testing.T) {
	id := metadata.UUID{1}
	img := changed(t, metadata.Empty(), metadata.TopicRecord{Name: txn.StateTopic, ID: id},
		metadata.PartitionRecord{TopicID: id, Replicas: []int32{2}, ISR: []int32{2}, Leader: 2})
	log, peers, cfg := slog.New(slog.DiscardHandler), &silentPeers{}, txn.DefaultConfig()
	cfg.BrokerID = 1
	replicas := replica.NewManager(replica.Config{}, published{img}, nil, nil, nil, log, nil)
	a := &produceAPI{txns: txn.New(cfg, published{img}, replicas, peers, nil, nil, log, nil)}
	pr := &production{api: a, timeout: time.Minute, version: produceAdds}
	for partition := range int32(3) {
		_, err := pr.verify(t.Context(), txn.Member{TransactionalID: "tx", Topic: "orders", Partition: partition, Add: true})
		if protocol.CodeOf(err) != protocol.NotEnoughReplicas {
			t.Errorf("partition %d: got %v, want NOT_ENOUGH_REPLICAS, which producers retry", partition, err)
		}
	}
	if peers.asked != 1 {
		t.Errorf("the coordinator was asked %d times, want 1", peers.asked)
	}
}
