package broker_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

// Timestamps below 0 are not times. Each has a meaning from some version on, and is refused
// before that.
func TestListOffsetsBelowZero(t *testing.T) {
	b := startBroker(t, nil)
	ctx, client := within(t, time.Minute), b.client(t)
	_, err := kadm.NewClient(client).CreateTopics(ctx, 1, 1, nil, "orders")
	must.NoError(t, err)
	for _, millis := range []int64{1000, 3000, 2000} {
		must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Timestamp: time.UnixMilli(millis)}).FirstErr())
	}
	for _, tt := range []struct {
		name      string
		timestamp int64
		since     int16 // 0: never
		want      int64
	}{
		{"latest", -1, 1, 3},
		{"earliest", -2, 1, 0},
		{"largest timestamp", -3, 7, 1},
		{"earliest local", -4, 8, 0},
		{"latest in remote storage", -5, 9, -1},
		{"earliest not in remote storage", -6, 11, -1},
		{"unknown", -7, 0, -1},
	} {
		for version := int16(1); version <= 11; version++ {
			req := kmsg.NewPtrListOffsetsRequest()
			req.Version = version
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Timestamp = tt.timestamp
			req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "orders", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
			got := raw(t, b.addr, req).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
			want, code := tt.want, protocol.None
			if tt.since == 0 || version < tt.since {
				want, code = -1, protocol.UnsupportedVersion
			}
			if got.Offset != want || protocol.ErrorCode(got.ErrorCode) != code {
				t.Errorf("%s in v%d: offset %d, %v; want %d, %v", tt.name, version, got.Offset, protocol.ErrorCode(got.ErrorCode), want, code)
			}
		}
	}
}
