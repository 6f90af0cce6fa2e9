package consume

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/sleep"
)

// growthInterval is how often a consumer looks for added partitions.
const growthInterval = 2 * time.Second

// followGrowth makes a client without a group also read the partitions that are added to its topics, from their starts.
func followGrowth(ctx context.Context, client *kgo.Client, spans map[adminclient.PartitionID]span) (stop func()) {
	counts := map[string]int32{}
	for id := range spans {
		counts[id.Topic]++
	}
	ctx, cancel := context.WithCancel(ctx)
	var following sync.WaitGroup
	following.Go(func() {
		for sleep.For(ctx, growthInterval) {
			addPartitions(ctx, client, counts)
		}
	})
	return func() {
		cancel()
		following.Wait()
	}
}

// addPartitions assigns the partitions beyond counts, and raises the counts.
func addPartitions(ctx context.Context, client *kgo.Client, counts map[string]int32) {
	topics, err := kadm.NewClient(client).ListTopics(ctx, slices.Collect(maps.Keys(counts))...)
	if err != nil {
		return // the consumer meets the same errors, and reports the permanent ones
	}
	for name, t := range topics {
		added := map[int32]kgo.Offset{}
		for ; int(counts[name]) < len(t.Partitions); counts[name]++ {
			added[counts[name]] = kgo.NewOffset().AtStart()
		}
		if len(added) > 0 {
			client.AddConsumePartitions(map[string]map[int32]kgo.Offset{name: added})
		}
	}
}
