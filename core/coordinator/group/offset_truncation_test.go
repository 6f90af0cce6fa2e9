package group

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

// epochEnds are the ends of epochs in every partition. A question about any other epoch fails.
type epochEnds map[int32]int64

func (e epochEnds) EpochEnd(ctx context.Context, _ *metadata.Topic, _, epoch int32) (int64, error) {
	const roundTrip = 40 * time.Millisecond
	if err := sleep.OrError(ctx, roundTrip); err != nil {
		return 0, err
	}
	if end, ok := e[epoch]; ok {
		return end, nil
	}
	return 0, errors.New("no leader")
}

// commitInEpoch commits an offset in orders-0 for group g.
func (b *broker) commitInEpoch(at int64, epoch int32) {
	b.t.Helper()
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group = 8, "g"
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: at, LeaderEpoch: epoch}}}}
	want(b.t, "commit", protocol.ErrorCode(b.OffsetCommit(b.t.Context(), req).Topics[0].Partitions[0].ErrorCode), protocol.None)
}

// electInOrders begins a leader epoch in orders-0.
func (b *broker) electInOrders(epoch int32, unclean bool) {
	b.images.apply(b.t, metadata.PartitionChangeRecord{TopicID: metadata.UUID{1}, MinLeaderEpoch: epoch, Unclean: unclean})
}

// resume fetches the offset of orders-0 as a consumer does.
func (b *broker) resume() (int64, protocol.ErrorCode) {
	topics, code := b.fetch(b.t.Context(), "g", []kmsg.OffsetFetchRequestGroupTopic{{Topic: "orders", Partitions: []int32{0}}}, false)
	if code != protocol.None {
		return noOffset, code
	}
	return topics[0].Partitions[0].Offset, code
}

func TestOffsetBeyondLostRecords(t *testing.T) {
	for name, tt := range map[string]struct {
		committedEpoch int32
		unclean        bool
		end, want      int64
	}{
		"it goes back":                {-1, true, 10, 10},
		"its records have survived":   {-1, true, 70, 60},
		"the leader knows no epoch":   {-1, true, -1, 60},
		"the election was clean":      {-1, false, 10, 60},
		"the consumer checks it anew": {3, true, 10, 60},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, nil, func(t *testing.T, b *broker) {
				b.electInOrders(3, false)
				b.commitInEpoch(60, tt.committedEpoch)
				b.electInOrders(5, tt.unclean)
				b.ends[3] = tt.end
				b.failover()
				if got, code := b.resume(); got != tt.want {
					t.Errorf("got offset %d (%v), want %d", got, code, tt.want)
				}
				b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): tt.want})
			})
		})
	}
}

func TestDoubtfulOffsetWaitsForLeader(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		b.commitInEpoch(60, -1)
		b.electInOrders(1, true)
		_, code := b.resume()
		want(t, "a consumer's fetch", code, protocol.CoordinatorLoadInProgress)
		b.wantOffsets("g", map[topicPartition]int64{tp("orders", 0): 60})

		b.commitInEpoch(55, -1)
		if got, code := b.resume(); got != 55 {
			t.Errorf("a commit after the election: got offset %d (%v), want 55", got, code)
		}
	})
}

func TestManyDoubtfulOffsetsAtADistance(t *testing.T) {
	scenario(t, nil, func(t *testing.T, b *broker) {
		b.ends[0] = 10
		offsets := make([]doubtfulOffset, 10_000)
		for i := range offsets {
			offsets[i] = doubtfulOffset{topic: &metadata.Topic{}, answer: &kmsg.OffsetFetchResponseGroupTopicPartition{Offset: 60}}
		}
		if err := b.rewind(t.Context(), offsets); err != nil {
			t.Fatal(err)
		}
		for i, o := range offsets {
			if o.answer.Offset != 10 {
				t.Fatalf("offset %d is %d, want 10", i, o.answer.Offset)
			}
		}
	})
}
