package api

import (
	"context"
	"slices"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// Tiers describes this broker's part in tiered storage.
type Tiers interface {
	// Partitions returns the tiered partitions that the broker leads. The caller owns the list.
	Partitions() []adminrpc.TieredPartition
	Summary() adminrpc.Tiering
	// Losses returns the offsets whose objects are missing or damaged, of one topic or, for "", of all.
	Losses(topic string) []adminrpc.Damage
	// Skip lets readers pass such offsets, and reports whether there are any.
	Skip(adminrpc.PartitionRange) bool
}

func (a *storageAPI) listTiered(_ context.Context, c access, topic string) ([]adminrpc.TieredPartition, error) {
	if err := c.require(acl.Describe, topicNamed(topic)); err != nil {
		return nil, err
	}
	if img := a.images.Current(); a.tiers == nil || !img.TopicConfig(topic, a.self.config(img)).Tiered() {
		return nil, nil
	}
	return slices.DeleteFunc(a.tiers.Partitions(), func(p adminrpc.TieredPartition) bool { return p.Topic != topic }), nil
}

func (a *storageAPI) tieringOf(c access) (t adminrpc.Tiering) {
	if a.tiers != nil {
		t = a.tiers.Summary()
		t.Worst = slices.DeleteFunc(t.Worst, func(p adminrpc.TieredPartition) bool { return c.hides(p.Topic) })
	}
	return t
}
