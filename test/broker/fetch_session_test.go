package broker_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/must"
)

// TestFetchSessionOnTheWire opens a session over two partitions and expects responses only for the one that gets
// records.
func TestFetchSessionOnTheWire(t *testing.T) {
	b := startBroker(t, nil)
	_, err := kadm.NewClient(b.client(t)).CreateTopic(within(t, 30*time.Second), 2, 1, nil, "orders")
	must.NoError(t, err)
	fetch := func(id, epoch int32, wait time.Duration, partitions ...int32) *kmsg.FetchResponse {
		req := kmsg.NewPtrFetchRequest()
		req.Version, req.ReplicaID, req.SessionID, req.SessionEpoch = 12, -1, id, epoch
		req.MinBytes, req.MaxBytes, req.MaxWaitMillis = 1, 1<<20, int32(wait.Milliseconds())
		topic := kmsg.NewFetchRequestTopic()
		topic.Topic = "orders"
		for _, partition := range partitions {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.PartitionMaxBytes = partition, 1<<20
			topic.Partitions = append(topic.Partitions, p)
		}
		if len(partitions) > 0 {
			req.Topics = append(req.Topics, topic)
		}
		resp := raw(t, b.addr, req).(*kmsg.FetchResponse)
		if resp.ErrorCode != 0 {
			t.Fatalf("session %d, epoch %d: error %d", id, epoch, resp.ErrorCode)
		}
		return resp
	}
	whole := fetch(0, 0, 0, 0, 1)
	if whole.SessionID == 0 || len(whole.Topics) != 1 || len(whole.Topics[0].Partitions) != 2 {
		t.Fatalf("got %+v, want a new session with 2 partitions", whole)
	}
	if nothing := fetch(whole.SessionID, 1, 0); len(nothing.Topics) != 0 || nothing.SessionID != whole.SessionID {
		t.Errorf("got %+v, want an empty response in the same session", nothing)
	}
	raw(t, b.addr, versioned(produce("orders", 1, -1, batch("x")), 9))
	got := fetch(whole.SessionID, 2, 10*time.Second)
	if len(got.Topics) != 1 || len(got.Topics[0].Partitions) != 1 || got.Topics[0].Partitions[0].Partition != 1 || len(got.Topics[0].Partitions[0].RecordBatches) == 0 {
		t.Errorf("got %+v, want records for partition 1 only", got)
	}
}

// TestEmptyFetchReturnsImmediately sends an empty fetch, which is how a closing Java consumer ends
// its session.
func TestEmptyFetchReturnsImmediately(t *testing.T) {
	b := startBroker(t, nil)
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.SessionEpoch = 11, -1, -1
	req.MinBytes, req.MaxBytes, req.MaxWaitMillis = 1, 1<<20, 300_000 // longer than raw's two-minute timeout
	if resp := raw(t, b.addr, req).(*kmsg.FetchResponse); resp.ErrorCode != 0 || len(resp.Topics) > 0 {
		t.Errorf("got %+v, want an empty response", resp)
	}
}
