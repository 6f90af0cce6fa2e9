package topic

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/view"
	"github.com/quorate/quorate/core/view/failure"
	"github.com/quorate/quorate/core/view/replication"
)

// metadataLag is how long a broker may take to show a move that the controller has finished.
const metadataLag = 20 * time.Second

// plan returns the new assignments, and how many of them have one replica fewer.
func (r *reassignment) plan(ctx context.Context, client *kgo.Client, names []string) (req kadm.AlterPartitionAssignmentsReq, shrunk int, _ error) {
	moving, err := listReassignments(ctx, client, names)
	if err != nil {
		return nil, 0, err
	}
	arriving := kadm.TopicsSet{}
	for _, m := range moving {
		if slices.Contains(m.Adding, r.to) && slices.Contains(m.Removing, r.from) { // the command is repeated
			arriving.Add(m.Topic, m.Partition)
		}
	}
	topics, err := view.LookupTopics(ctx, kadm.NewClient(client), names...)
	if err != nil {
		return nil, 0, err
	}
	var shrinking []kadm.PartitionDetail
	for _, t := range topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			replicas, moved := r.target(p.Replicas)
			if !moved {
				continue
			}
			req.Assign(t.Topic, p.Partition, replicas)
			if len(replicas) < len(p.Replicas) && !arriving.Lookup(t.Topic, p.Partition) {
				shrinking = append(shrinking, p)
			}
		}
	}
	if len(names) == 0 {
		err = r.checkWholeBroker(ctx, client, shrinking)
	}
	return req, len(shrinking), err
}

// target returns replicas with one broker replaced by another. A broker cannot hold two replicas,
// so if the new broker already has one, the departing broker is not replaced.
func (r *reassignment) target(replicas []int32) ([]int32, bool) {
	at := slices.Index(replicas, r.from)
	if at < 0 {
		return nil, false
	}
	out := slices.Clone(replicas)
	if slices.Contains(out, r.to) {
		return slices.Delete(out, at, at+1), true
	}
	out[at] = r.to
	return out, true
}

// checkWholeBroker refuses to overlook a topic, or to give up a copy for which another broker has room.
func (r *reassignment) checkWholeBroker(ctx context.Context, client *kgo.Client, shrinking []kadm.PartitionDetail) error {
	brokers, err := kadm.NewClient(client).ListBrokers(ctx)
	if err != nil {
		return failure.Explain(err, "")
	}
	for _, p := range shrinking {
		if slices.ContainsFunc(brokers, func(b kadm.BrokerDetail) bool { return !slices.Contains(p.Replicas, b.NodeID) }) {
			return fmt.Errorf("%s-%d would lose a replica, because broker %d has one already; keep them all with quorate broker drain %d, or name the topics that may lose one",
				p.Topic, p.Partition, r.to, r.from)
		}
	}
	return replication.CheckAllVisible(ctx, client)
}

// confirm tells moves that have finished from those that someone has cancelled.
func (r *reassignment) confirm(ctx context.Context, client *kgo.Client, moves kadm.AlterPartitionAssignmentsReq) error {
	for deadline := time.Now().Add(metadataLag); ; {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
		if err != nil {
			return failure.Explain(err, "")
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if moves[*t.Topic][p.Partition] != nil && slices.Contains(p.Replicas, r.from) {
					err = fmt.Errorf("%s-%d is still on broker %d, because its move was cancelled or replaced", *t.Topic, p.Partition, r.from)
				}
			}
		}
		if err == nil || time.Now().After(deadline) || !sleep.For(ctx, reassignPoll) {
			return err
		}
	}
}
