package group

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

var ordersID = metadata.UUID{1}

// restoreOrders starts a new metadata log, in which "orders" has that many partitions.
func (b *broker) restoreOrders(partitions int32) {
	b.images.Store(nil)
	records := append(topicRecords(9, OffsetsTopic, 1), metadata.FeatureLevelRecord{Level: metadata.LatestFeatureLevel})
	b.images.apply(b.t, append(records, topicRecords(1, "orders", partitions)...)...)
}

func (b *broker) addToOrders(partition int32, birth int64) {
	b.images.apply(b.t, metadata.PartitionRecord{TopicID: ordersID, Partition: partition, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, Birth: birth})
}

func (b *broker) subscribeShare(topic string) {
	req := &kmsg.ShareGroupHeartbeatRequest{GroupID: "s", MemberID: "m", SubscribedTopicNames: []string{topic}}
	want(b.t, "join", protocol.ErrorCode(b.ShareGroupHeartbeat(b.t.Context(), req, ClientInfo{}).ErrorCode), protocol.None)
}

// readShare expects a partition of "orders" to be loaded with one start offset, and saves another.
func (b *broker) readShare(partition int32, from, to int64) {
	b.t.Helper()
	key := statestore.Key{Topic: ordersID, Partition: partition}
	resp, err := b.ShareProgress(b.t.Context(), statestore.Request{Group: "s", Loads: []statestore.Load{{Key: key, Lease: 1}}})
	if err != nil || resp.Loads[0].Error != protocol.None || resp.Loads[0].Start != from {
		b.t.Fatalf("load partition %d: got %+v, %v, want start %d", partition, resp, err, from)
	}
	resp, err = b.ShareProgress(b.t.Context(), statestore.Request{Group: "s", Saves: []statestore.Save{{Key: key, Lease: 1, Sequence: 1, Start: to}}})
	if err != nil || resp.Saves[0] != protocol.None {
		b.t.Fatalf("save partition %d: %+v, %v", partition, resp, err)
	}
}

func (b *broker) wantShareStarts(want string) {
	b.t.Helper()
	states, err := b.ShareOffsets(b.t.Context(), "s")
	starts := map[int32]int64{}
	for key, s := range states {
		if key.Topic == ordersID {
			starts[key.Partition] = s.Start
		}
	}
	if got := fmt.Sprint(starts); err != nil || got != want {
		b.t.Errorf("got the start offsets %s, %v, want %s", got, err, want)
	}
}

func TestShareGroupStartsAnAddedPartitionAtItsBeginning(t *testing.T) {
	for _, subscribed := range []string{"orders", "clicks"} {
		scenario(t, nil, func(_ *testing.T, b *broker) {
			b.subscribeShare(subscribed)
			if subscribed != "orders" {
				b.readShare(1, statestore.NoStart, statestore.NoStart)
			}
			b.addToOrders(3, 0)
			b.addToOrders(4, 0)
			b.failover()
			b.readShare(4, 0, 7)
			b.readShare(0, statestore.NoStart, 5)
			b.wantShareStarts("map[0:5 1:-1 2:-1 3:0 4:7]")
		})
	}
}

func TestProgressDoesNotOutliveItsPartition(t *testing.T) {
	for name, replace := range map[string]func(*broker){
		"added before the coordinator starts": func(b *broker) {
			b.addToOrders(3, 100)
			b.failover()
		},
		"added without a birth": func(b *broker) {
			b.failover()
			b.addToOrders(3, 0)
		},
		"the first deletion fails": func(b *broker) {
			b.refuseNextWrite()
			b.failover()
			time.Sleep(writeRetry)
			synctest.Wait()
			b.addToOrders(3, 0)
		},
	} {
		for _, pending := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				scenario(t, nil, func(t *testing.T, b *broker) {
					b.addToOrders(3, 0)
					want(t, "commit", b.consumer().commit("orders", 0, 4), protocol.None)
					want(t, "commit", b.consumer().commit("orders", 3, 5), protocol.None)
					if pending {
						b.txnCommit(7, "g", 3, 6)
					}
					b.subscribeShare("orders")
					b.readShare(3, statestore.NoStart, 5)

					b.restoreOrders(3)
					b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 4})
					b.wantShareStarts("map[0:-1 1:-1 2:-1]")
					replace(b)
					b.end(7, true)
					b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 4})
					b.readShare(3, 0, 2)

					want(t, "commit", b.consumer().commit("orders", 3, 1), protocol.None)
					b.failover()
					b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 4, tp("orders", 3): 1})
					b.readShare(3, 2, 2)
				})
			})
		}
	}
}

func TestOffsetWithItsOwnRetentionDoesNotOutliveItsTopic(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		req := b.consumer().commitRequest("orders", 0, 5)
		req.Version, req.RetentionTimeMillis = 4, time.Hour.Milliseconds()
		want(t, "commit", b.sendCommit(req), protocol.None)
		b.images.apply(t, append([]metadata.Record{metadata.RemoveTopicRecord{ID: ordersID}}, topicRecords(3, "orders", 3)...)...)
		b.wantOffsets("g", map[topicPartition]int64{})
	})
}

// expiringValue returns an offset with an expiry, as earlier releases stored it.
func expiringValue(millis int64) []byte {
	v := kmsg.OffsetCommitValue{Version: expiringOffsetValue, ExpireTimestamp: millis}
	return v.AppendTo(nil)
}

func TestExpiryIsReadInBothFormats(t *testing.T) {
	for version, value := range map[byte][]byte{
		expiringOffsetValue: expiringValue(9),
		offsetValueVersion:  offsetValue(offset{expires: time.UnixMilli(9)}),
	} {
		if o, err := offsetOf(groupPartition{}, value); err != nil || value[1] != version || o.expires.UnixMilli() != 9 {
			t.Errorf("version %d: got version %d, %+v, %v", version, value[1], o, err)
		}
	}
}

func TestCoordinatorWithAnOlderImageKeepsTheOffsetOfAnAddedPartition(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		older := b.images.Current()
		b.addToOrders(3, older.NextBrokerEpoch)
		want(t, "commit", b.consumer().commit("orders", 3, 5), protocol.None)
		b.images.Store(older)
		b.failover()
		b.wantOffsets("g", map[topicPartition]int64{tp("orders", 3): 5})
	})
}

func TestCoordinatorOnALogletKeepsAnOffsetWithoutABirth(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		older := b.images.Current()
		b.addToOrders(3, 0)
		want(t, "commit", b.consumer().commit("orders", 3, 5), protocol.None)
		synctest.Wait()
		offsets, _ := older.Topic(OffsetsTopic)
		offsets.Partitions[0].Slot = &metadata.Slot{Stage: metadata.Carried}
		b.images.Store(older)
		b.failover()
		b.wantOffsets("g", map[topicPartition]int64{tp("orders", 3): 5})
	})
}
