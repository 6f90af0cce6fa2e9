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

// Clients learn from transaction.version that their epoch grows with each transaction.
func TestTransactionVersionIsFinalized(t *testing.T) {
	a := &connectionAPI{images: published{changed(t, metadata.Empty(), metadata.ClusterRecord{ID: "test"})}}
	versions := kmsg.NewPtrApiVersionsResponse()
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
