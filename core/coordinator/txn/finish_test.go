package txn

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// flakyPeer is another broker whose first request fails.
type flakyPeer struct {
	markerLog
	failed atomic.Bool
}

func (p *flakyPeer) Request(ctx context.Context, _ int32, _ string, req kmsg.Request) (kmsg.Response, error) {
	markers, ok := req.(*kmsg.WriteTxnMarkersRequest)
	if !ok || !p.failed.Swap(true) {
		return nil, errors.New("connection reset")
	}
	return p.Write(ctx, markers), nil
}

func moveToBrokerZero(topic byte) metadata.Record {
	return metadata.PartitionChangeRecord{TopicID: metadata.UUID{topic}, Replicas: []int32{0}, ISR: []int32{0}, Leader: new(int32(0))}
}

func TestMarkersAreResentOnlyToLeadersThatMissedThem(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		peer := &flakyPeer{}
		b.peers = peer
		b.images.apply(t, moveToBrokerZero(1))
		want(t, "commit", b.begin("a", true, 0, 1).end(true), protocol.None)
		b.wantState("a", "PrepareCommit")
		time.Sleep(b.cfg.RetryBackoff)
		b.wantState("a", "CompleteCommit")
		b.wantMarkers("the local partition", true, 1, 1)
		if got := peer.take(); len(got) != 1 || got[0].TransactionVersion != bumpingVersion {
			t.Errorf("the other broker got %+v, want one KIP-890 marker", got)
		}
	})
}

func TestBrokerZeroCanCoordinate(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		b.images.apply(t, moveToBrokerZero(9))
		b.begin("a", true, 0)
		b.wantState("a", "Ongoing")
	}, func(c *Config) { c.BrokerID = 0 })
}

func TestDeletedPartitionsNeedNoMarker(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.begin("a", true, 0, 1)
		b.images.apply(t, metadata.RemoveTopicRecord{ID: metadata.UUID{1}})
		b.images.apply(t, topicRecords(2, "orders", 1)...)
		want(t, "commit", c.end(true), protocol.None)
		b.wantMarkers("commit", true, 1, 0)
		b.wantState("a", "CompleteCommit")
	})
}

func TestRejectedCompletionIsRetried(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		b.markers.refuse(protocol.NotLeaderOrFollower)
		want(t, "commit", b.begin("a", true, 0).end(true), protocol.None)
		b.wantState("a", "PrepareCommit")
		b.log.FailAppend(protocol.Errorf(protocol.NotEnoughReplicas, "too few"), false)
		b.markers.refuse(protocol.None)
		time.Sleep(time.Second)
		b.wantState("a", "CompleteCommit")
	})
}
