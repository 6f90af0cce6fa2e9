package adminclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// Tiers says where the records of a tiered topic are.
type Tiers struct {
	// Partitions lacks those without a leader, and those that Error explains.
	Partitions []adminrpc.TieredPartition `json:"partitions"`
	Error      string                     `json:"error,omitempty"`
}

// askTiers returns nil unless the topic is tiered.
func askTiers(ctx context.Context, client *kgo.Client, t Topic) *Tiers {
	if t.Configs["remote.storage.enable"] != "true" {
		return nil
	}
	leaders := map[int32]int32{}
	for _, p := range t.Partitions {
		leaders[p.Partition] = p.Leader
	}
	list, err := AskTiered(ctx, t.Name, leaders, func(id int) kmsg.Requestor { return client.Broker(id) })
	if err != nil {
		return &Tiers{list, clienterror.OneLine(err)}
	}
	return &Tiers{Partitions: list}
}

// AskTiered asks the leaders of a topic, which are given by partition. It returns what they answered in the order of
// partitions, even with an error. The list is empty if the topic is not tiered.
func AskTiered(ctx context.Context, topic string, leaders map[int32]int32, dial func(id int) kmsg.Requestor) ([]adminrpc.TieredPartition, error) {
	ctx, cancel := context.WithTimeout(ctx, reportPatience)
	defer cancel()
	var brokers []int32
	for _, id := range leaders {
		if id >= 0 && !slices.Contains(brokers, id) {
			brokers = append(brokers, id)
		}
	}
	slices.Sort(brokers)
	answers, errs := make([][]adminrpc.TieredPartition, len(brokers)), make([]error, len(brokers))
	var wg sync.WaitGroup
	for i, id := range brokers {
		wg.Go(func() {
			list, err := adminrpc.ListTiered.Do(ctx, dial(int(id)), topic)
			if err != nil && !errors.Is(err, adminrpc.ErrUnsupported) {
				errs[i] = fmt.Errorf("broker %d: %w", id, err)
			}
			answers[i] = slices.DeleteFunc(list, func(p adminrpc.TieredPartition) bool { return leaders[p.Partition] != id })
		})
	}
	wg.Wait()
	all := slices.Concat(answers...)
	slices.SortFunc(all, func(a, b adminrpc.TieredPartition) int { return cmp.Compare(a.Partition, b.Partition) })
	return all, cmp.Or(errs...)
}
