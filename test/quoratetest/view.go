package quoratetest

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

// brokers are connections to single nodes, by their ids.
type brokers map[int32]*kgo.Broker

// view is the metadata of the cluster on each of some nodes, by their ids.
type view map[int32]*kmsg.MetadataResponse

func (b brokers) view(ctx context.Context) (view, error) {
	v := view{}
	for id, broker := range b {
		req := kmsg.NewPtrMetadataRequest()
		logletstatus.Request(req)
		var err error
		if v[id], err = req.RequestWith(ctx, broker); err != nil {
			return nil, fmt.Errorf("ask node %d for metadata: %w", id, err)
		}
	}
	return v, nil
}

// partition returns what one node knows about a partition.
func (v view) partition(on int32, topic string, number int) (p kmsg.MetadataResponseTopicPartition, known bool) {
	for _, t := range v[on].Topics {
		if *t.Topic != topic {
			continue
		}
		for _, p := range t.Partitions {
			if int(p.Partition) == number {
				return p, true
			}
		}
	}
	return p, false
}

// leader returns the node of v that all of them name as the leader of a partition.
func (v view) leader(topic string, number int) (int32, error) {
	named := map[int32]int32{}
	for id := range v {
		if p, known := v.partition(id, topic, number); known {
			named[id] = p.Leader
		}
	}
	leaders := slices.Compact(slices.Collect(maps.Values(named)))
	switch {
	case len(named) == 0:
		return 0, hopeless{fmt.Errorf("there is no partition %d of the topic %q: list the topic in Config.Topics, or call CreateTopic", number, topic)}
	case len(named) < len(v) || len(leaders) > 1:
		return 0, fmt.Errorf("the nodes disagree on the leader of %s-%d (node:leader %v)", topic, number, named)
	case v[leaders[0]] == nil:
		return 0, fmt.Errorf("%s-%d has no leader that is running and connected", topic, number)
	}
	return leaders[0], nil
}

// settled returns what is still to happen before the nodes of v are the whole, healthy cluster.
func (v view) settled() error {
	live := slices.Sorted(maps.Keys(v))
	for id, m := range v {
		var listed []int32
		for _, b := range m.Brokers {
			listed = append(listed, b.NodeID)
		}
		slices.Sort(listed)
		if !slices.Equal(listed, live) {
			return fmt.Errorf("node %d lists the brokers %v instead of %v", id, listed, live)
		}
		if v[m.ControllerID] == nil {
			return fmt.Errorf("node %d knows no controller", id)
		}
		report, err := logletstatus.Read(m)
		if err != nil {
			return err
		}
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				if err := v.settledPartition(*t.Topic, p, report.Topics[*t.Topic]); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (v view) settledPartition(topic string, p kmsg.MetadataResponseTopicPartition, r logletstatus.Topic) error {
	live := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return v[id] == nil })
	if len(live) == 0 {
		return nil
	}
	for _, id := range live {
		if !slices.Contains(p.ISR, id) {
			return fmt.Errorf("node %d is not in sync for %s-%d", id, topic, p.Partition)
		}
	}
	// A new partition starts on in-sync replicas. A backend takes it over only from an odd number of them, all running.
	if state := r.Of(p.Partition); state.Now != r.Mechanism() && len(live) == len(p.Replicas) && len(live)%2 == 1 {
		return fmt.Errorf("%s-%d is not on %s yet: %s", topic, p.Partition, r.Mechanism(), state.Why)
	}
	_, err := v.leader(topic, int(p.Partition))
	return err
}
