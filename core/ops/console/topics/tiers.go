package topics

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// tiers says where a topic's records are. It has no partitions unless the topic is tiered.
type tiers struct {
	adminrpc.Tiering
	Of map[int32]*adminrpc.TieredPartition
}

var tierColumns = []frame.Column[partition]{{Title: "Remote size", Numeric: true, Class: "wide"}, {Title: "Not uploaded", Numeric: true, Class: "wide"}}

// columns returns those that follow the usual ones in the table of partitions.
func (t tiers) columns() []frame.Column[partition] {
	if t.Partitions == 0 {
		return nil
	}
	return tierColumns
}

func tiersPart(r *frame.Request, name string, partitions []kmsg.MetadataResponseTopicPartition, into *tiers) frame.Part {
	return frame.Part{What: "Remote sizes", Ask: func(ctx context.Context) error {
		if !r.May(acl.Describe, acl.TheCluster) {
			return nil
		}
		leaders := map[int32]int32{}
		for _, p := range partitions {
			leaders[p.Partition] = p.Leader
		}
		list, err := adminclient.AskTiered(ctx, name, leaders, func(id int) kmsg.Requestor { return r.Kafka.Broker(id) })
		if len(list) == 0 {
			return nil // the topic may not be tiered, and the other parts report a silent leader
		}
		*into = tiers{adminrpc.SumTiered(list), map[int32]*adminrpc.TieredPartition{}}
		for _, p := range list {
			into.Of[p.Partition] = &p
		}
		return err
	}}
}
