package txn

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

func TestExpiredIDsAreDeletedInBoundedBatchesWithoutPause(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		const perBatch = 16
		for i := range perBatch + 1 {
			want(t, "init", b.client(fmt.Sprintf("%0*d", maxTombstoneBytes/perBatch, i), true).init(), protocol.None)
		}
		before := b.log.Appends()
		time.Sleep(b.cfg.IDExpiration() + time.Second)
		left := b.ListTransactions(t.Context(), kmsg.NewPtrListTransactionsRequest()).TransactionStates
		if batches := b.log.Appends() - before; len(left) != 0 || batches != 2 {
			t.Errorf("%d ids are left after %d batches, want 0 after 2", len(left), batches)
		}
	})
}

func TestUnknownKindsOfRecordsAreSkipped(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		b.log.Write(0, []byte{0, keyVersion + 1}, []byte("from a newer version"))
		b.failover()
		want(t, "init", b.client("a", true).init(), protocol.None)
	})
}

func TestStoredTransactionRoundTrips(t *testing.T) {
	x := transaction{
		producerID: 7, epoch: 3, formerEpoch: 2, formerID: 6, nextID: 8,
		timeout: time.Minute, state: prepareCommit, bumped: true,
		partitions: map[topicPartition]struct{}{{"orders", 0}: {}, {"orders", 2}: {}, {"payments", 1}: {}},
		started:    time.UnixMilli(0), updated: time.UnixMilli(5),
	}
	if got, err := transactionOf(x.valueOf()); err != nil || !reflect.DeepEqual(got, x) {
		t.Errorf("got %+v, %v; want %+v", got, err, x)
	}
}
