package txn

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

func TestInitValidatesTheTimeout(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		longest := int32(b.cfg.MaxTimeout.Milliseconds())
		for millis, code := range map[int32]protocol.ErrorCode{
			0: protocol.InvalidTransactionTimeout, 1: protocol.None,
			longest: protocol.None, longest + 1: protocol.InvalidTransactionTimeout,
		} {
			resp := b.InitProducerID(t.Context(), &kmsg.InitProducerIDRequest{TransactionalID: new("a"), TransactionTimeoutMillis: millis})
			want(t, fmt.Sprint(millis, " ms"), protocol.ErrorCode(resp.ErrorCode), code)
		}
	})
}

func TestFencingUsesACodeThatTheClientKnows(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		old := b.begin("a", false, 0)
		b.begin("a", false, 0)
		for version, code := range map[int16]protocol.ErrorCode{3: protocol.InvalidProducerEpoch, 4: protocol.ProducerFenced} {
			resp := b.InitProducerID(t.Context(), &kmsg.InitProducerIDRequest{
				Version: version, TransactionalID: &old.id, TransactionTimeoutMillis: 1000, ProducerID: old.pid, ProducerEpoch: old.epoch,
			})
			want(t, fmt.Sprint("version ", version), protocol.ErrorCode(resp.ErrorCode), code)
		}
	})
}

// A different hash would make stored transactions unreachable.
func TestIDsKeepTheirPartition(t *testing.T) {
	imgs := &images{}
	imgs.apply(t, topicRecords(9, StateTopic, 50)...)
	c := &Coordinator{images: imgs}
	for id, want := range map[string]int32{"a": 47, "hello": 22, "orders": 17, "😀": 49} {
		if got := c.PartitionFor(id); got != want {
			t.Errorf("%q is on partition %d, want %d", id, got, want)
		}
	}
}

func TestLimitsMustBePositive(t *testing.T) {
	cfg := DefaultConfig()
	cfg.MaxIDs = 0
	if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), "transactional ids 0") {
		t.Errorf("got %v, want an error about MaxIDs", err)
	}
}
