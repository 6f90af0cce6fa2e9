package broker_test

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/must"
)

// TestDeleteRecordsOnTheWire deletes records as a Kafka client does, in every version.
func TestDeleteRecordsOnTheWire(t *testing.T) {
	b := startBroker(t, nil)
	ctx := within(t, 60*time.Second)
	client := b.client(t)
	adm := kadm.NewClient(client)
	_, err := adm.CreateTopic(ctx, 1, 1, nil, "orders")
	must.NoError(t, err)
	_, err = adm.CreateTopic(ctx, 1, 1, map[string]*string{"cleanup.policy": new("compact")}, "compacted")
	must.NoError(t, err)
	for range 10 {
		must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("x")}, &kgo.Record{Topic: "compacted", Key: []byte("k"), Value: []byte("x")}).FirstErr())
	}
	tests := []struct {
		topic     string
		partition int32
		offset    int64
		low       int64
		want      error
	}{
		{"orders", 0, 3, 3, nil},
		{"orders", 0, 2, 3, nil}, // the start offset never moves back
		{"orders", 0, 11, -1, kerr.OffsetOutOfRange},
		{"orders", 0, -2, -1, kerr.OffsetOutOfRange},
		{"orders", 1, 3, -1, kerr.UnknownTopicOrPartition},
		{"none", 0, 3, -1, kerr.UnknownTopicOrPartition},
		{"compacted", 0, 3, -1, kerr.PolicyViolation},
		{"__consumer_offsets", 0, 0, -1, kerr.InvalidTopicException},
	}
	for version := int16(0); version <= 2; version++ {
		for _, tt := range tests {
			req := kmsg.NewPtrDeleteRecordsRequest()
			req.Version, req.TimeoutMillis = version, 30_000
			req.Topics = []kmsg.DeleteRecordsRequestTopic{{
				Topic: tt.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: tt.partition, Offset: tt.offset}},
			}}
			resp := raw(t, b.addr, req).(*kmsg.DeleteRecordsResponse)
			got := resp.Topics[0].Partitions[0]
			if err := kerr.ErrorForCode(got.ErrorCode); resp.Topics[0].Topic != tt.topic || !errors.Is(err, tt.want) || got.LowWatermark != tt.low {
				t.Errorf("v%d, %s before %d: got %v, low watermark %d; want %v, %d", version, tt.topic, tt.offset, err, got.LowWatermark, tt.want, tt.low)
			}
		}
	}
	starts, err := adm.ListStartOffsets(ctx, "orders")
	must.NoError(t, err)
	if o, _ := starts.Lookup("orders", 0); o.Offset != 3 {
		t.Errorf("the earliest offset is %d, want 3", o.Offset)
	}
	var all kadm.Offsets
	all.AddOffset("orders", 0, -1, -1)
	deleted, err := adm.DeleteRecords(ctx, all)
	must.NoError(t, err)
	must.NoError(t, deleted.Error())
	if d, _ := deleted.Lookup("orders", 0); d.LowWatermark != 10 {
		t.Errorf("deleting all records: got low watermark %d, want 10", d.LowWatermark)
	}
}
