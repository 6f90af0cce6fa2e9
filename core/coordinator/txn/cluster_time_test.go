package txn

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/coordinator/coordinatortest"
	"github.com/quorate/quorate/protocol"
)

const month = 30 * 24 * time.Hour

func TestTransactionsAgeByTheClustersTime(t *testing.T) {
	for _, offset := range []time.Duration{-month, month} {
		cluster := clustertime.New(nil)
		scenario(t, func(t *testing.T, b *broker) {
			coordinatortest.SetClusterTime(cluster, offset)
			b.begin("a", true, 0)
			time.Sleep(30 * time.Second)
			b.failover()
			time.Sleep(25 * time.Second)
			b.wantState("a", "Ongoing")
			time.Sleep(10 * time.Second)
			b.wantState("a", "CompleteAbort")
			time.Sleep(b.cfg.IDExpiration() - time.Hour)
			b.wantState("a", "CompleteAbort")
			time.Sleep(3 * time.Hour)
			if left := b.ListTransactions(t.Context(), kmsg.NewPtrListTransactionsRequest()).TransactionStates; len(left) > 0 {
				t.Errorf("got %v, want the id to have expired", left)
			}
		}, func(c *Config) { c.Shard.Clock = cluster })
	}
}

// An open transaction holds up consumers, so it ends even while the cluster's time is unknown.
func TestTimeoutNeedsNoClusterTime(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.begin("a", true, 0)
		time.Sleep(55 * time.Second)
		want(t, "add", c.add(1), protocol.None)
		time.Sleep(10 * time.Second)
		b.wantState("a", "CompleteAbort")
		time.Sleep(month)
		b.wantState("a", "CompleteAbort")
	}, func(c *Config) { c.Shard.Clock = clustertime.New(nil) })
}
