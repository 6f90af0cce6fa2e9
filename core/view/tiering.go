package view

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/view/failure"
	"github.com/quorate/quorate/core/view/storage"
)

// Tiers says where the records of a tiered topic are.
type Tiers struct {
	// Partitions lacks those without a leader, and those that Error explains.
	Partitions []storage.TieredPartition `json:"partitions"`
	Error      string                    `json:"error,omitempty"`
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
	list, err := storage.AskTiered(ctx, t.Name, leaders, func(id int) kmsg.Requestor { return client.Broker(id) })
	if err != nil {
		return &Tiers{list, failure.OneLine(err)}
	}
	return &Tiers{Partitions: list}
}
