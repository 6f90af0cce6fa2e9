package broker_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/test/must"
)

// franz-go consumers using the new protocol (KIP-848): a second one joins, the first one leaves, and every record is
// read. A classic member then joins the same group. Offsets can be deleted once all members have left.
func TestConsumerProtocol(t *testing.T) {
	b := startBroker(t, func(c *broker.Config) { c.Group.ConsumerHeartbeatInterval = 200 * time.Millisecond })
	ctx := within(t, time.Minute)
	adm := kadm.NewClient(b.client(t))
	_, err := adm.CreateTopics(ctx, 4, 1, nil, "shared")
	must.NoError(t, err)
	var mu sync.Mutex
	seen := map[string]bool{}
	member := func(protocol kgo.Opt) (stop func()) {
		client := b.client(t, kgo.ConsumerGroup("modern"), kgo.ConsumeTopics("shared"), protocol, kgo.HeartbeatInterval(200*time.Millisecond),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.AutoCommitInterval(100*time.Millisecond))
		done := make(chan struct{})
		go func() {
			defer close(done)
			for ctx.Err() == nil {
				fetches := client.PollFetches(ctx)
				if fetches.IsClientClosed() {
					return
				}
				mu.Lock()
				fetches.EachRecord(func(r *kgo.Record) { seen[string(r.Value)] = true })
				mu.Unlock()
			}
		}()
		return func() {
			client.Close()
			<-done
		}
	}
	producer := b.client(t, kgo.DefaultProduceTopic("shared"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	produce := func(values ...string) {
		for _, v := range values {
			must.NoError(t, producer.ProduceSync(ctx, kgo.StringRecord(v)).FirstErr())
		}
	}
	// owned is how many partitions each member has.
	owned := func() (state string, counts []int) {
		groups, err := adm.DescribeConsumerGroups(ctx, "modern")
		must.NoError(t, err)
		for _, m := range groups["modern"].Members {
			n := 0
			for _, partitions := range m.Assignment {
				n += len(partitions)
			}
			counts = append(counts, n)
		}
		return groups["modern"].State, counts
	}
	settled := func(want ...int) func() bool {
		return func() bool {
			state, counts := owned()
			return state == "Stable" && slices.Equal(counts, want)
		}
	}
	sees := func(n int) func() bool {
		return func() bool {
			mu.Lock()
			defer mu.Unlock()
			return len(seen) == n
		}
	}

	one := member(kgo.ServerSideBalancer())
	produce("a", "b", "c", "d")
	awaitTrue(ctx, t, "the first member reads every record", sees(4))
	awaitTrue(ctx, t, "the first member owns all partitions", settled(4))
	two := member(kgo.ServerSideBalancer())
	awaitTrue(ctx, t, "the members share the partitions", settled(2, 2))
	produce("e", "f", "g", "h")
	awaitTrue(ctx, t, "both members have read their records", sees(8))
	one()
	awaitTrue(ctx, t, "the second one takes over", settled(4))
	produce("i", "j", "k", "l")
	awaitTrue(ctx, t, "the second member reads every record", sees(12))

	classic := member(kgo.Balancers(kgo.RangeBalancer()))
	awaitTrue(ctx, t, "members of both protocols share the partitions", settled(2, 2))
	produce("m", "n", "o", "p")
	awaitTrue(ctx, t, "members of both protocols have read their records", sees(16))
	committed := func() (sum int64) {
		offsets, err := adm.FetchOffsets(ctx, "modern")
		must.NoError(t, errors.Join(err, offsets.Error()))
		offsets.Each(func(o kadm.OffsetResponse) { sum += o.At })
		return sum
	}
	awaitTrue(ctx, t, "members of both protocols have committed", func() bool { return committed() == 16 })

	deleteOffset := func() error {
		deleted, err := adm.DeleteOffsets(ctx, "modern", kadm.TopicsSet{"shared": {0: {}}})
		return errors.Join(err, deleted["shared"][0])
	}
	if err := deleteOffset(); !errors.Is(err, kerr.GroupSubscribedToTopic) {
		t.Errorf("deleting an offset that is in use: got %v, want %v", err, kerr.GroupSubscribedToTopic)
	}
	classic()
	two()
	must.NoError(t, deleteOffset())
	if got := committed(); got != 12 {
		t.Errorf("the remaining offsets add up to %d, want 12: four in each of three partitions", got)
	}
}

func awaitTrue(ctx context.Context, t *testing.T, what string, f func() bool) {
	t.Helper()
	for !f() {
		select {
		case <-ctx.Done():
			t.Fatalf("timed out waiting until %s", what)
		case <-time.After(50 * time.Millisecond):
		}
	}
}
