package topic

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/sleep"
)

// metadataLag is how long a broker may take to show a move that the controller has finished.
const metadataLag = 20 * time.Second

// plan returns the new assignments.
func (r *reassignCommand) plan(ctx context.Context, client *kgo.Client, names []string) (kadm.AlterPartitionAssignmentsReq, error) {
	moving, err := listReassignments(ctx, client, names)
	if err != nil {
		return nil, err
	}
	topics, err := adminclient.LookupTopics(ctx, kadm.NewClient(client), names...)
	if err != nil {
		return nil, err
	}
	req, err := r.assign(topics, moving)
	if err == nil && len(names) == 0 { // emptying a broker must not overlook a topic
		err = logletstatus.CheckAllVisible(ctx, client)
	}
	return req, err
}

// assign replaces the broker in each partition, as that will be once its reassignment under way has finished.
func (r *reassignCommand) assign(topics kadm.TopicDetails, moving []reassignRow) (req kadm.AlterPartitionAssignmentsReq, _ error) {
	var leaving kadm.AlterPartitionAssignmentsReq
	for _, m := range moving {
		leaving.Assign(m.Topic, m.Partition, m.Removing)
	}
	var shrinking []string
	for _, t := range topics.Sorted() {
		for _, p := range t.Partitions.Sorted() {
			if !slices.Contains(p.Replicas, r.from) {
				continue
			}
			staying := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return slices.Contains(leaving[t.Topic][p.Partition], id) })
			replicas := r.target(staying)
			req.Assign(t.Topic, p.Partition, replicas)
			if len(replicas) < len(staying) {
				shrinking = append(shrinking, fmt.Sprintf("%s-%d", t.Topic, p.Partition))
			}
		}
	}
	if len(shrinking) == 0 || r.acceptFewer {
		return req, nil
	}
	which := shrinking[0]
	if len(shrinking) > 1 {
		which += " and " + humanize.Plural(len(shrinking)-1, "other partition")
	}
	return nil, fmt.Errorf("%s would lose a replica, because broker %d has one already; choose another broker, empty this one with quorate broker drain %d, or pass --accept-fewer-replicas",
		which, r.to, r.from)
}

// target returns replicas with one broker replaced by another. A broker cannot hold two replicas,
// so if the new broker already has one, the departing broker is not replaced.
func (r *reassignCommand) target(replicas []int32) []int32 {
	out := slices.Clone(replicas)
	switch at := slices.Index(out, r.from); {
	case at < 0: // it is leaving already
	case slices.Contains(out, r.to):
		out = slices.Delete(out, at, at+1)
	default:
		out[at] = r.to
	}
	return out
}

// confirm tells moves that have finished from those that someone has cancelled.
func (r *reassignCommand) confirm(ctx context.Context, client *kgo.Client, moves kadm.AlterPartitionAssignmentsReq) error {
	for deadline := time.Now().Add(metadataLag); ; {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client)
		if err != nil {
			return clienterror.Explain(err, "")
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
