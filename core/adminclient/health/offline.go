package health

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

// Partition names a partition.
type Partition struct {
	Topic  string
	Number int32
}

// askEligible returns the eligible leader replicas of the partitions without a leader.
func askEligible(ctx context.Context, source kmsg.Requestor, topics kadm.TopicDetails) (map[Partition][]int32, error) {
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	for _, t := range topics.Sorted() {
		if slices.ContainsFunc(t.Partitions.Sorted(), func(p kadm.PartitionDetail) bool { return p.Leader < 0 }) {
			req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: t.Topic})
		}
	}
	eligible := map[Partition][]int32{}
	for more := len(req.Topics) > 0; more; {
		resp, err := req.RequestWith(ctx, source)
		if err != nil {
			return nil, err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if t.Topic != nil && p.LeaderID < 0 {
					eligible[Partition{*t.Topic, p.Partition}] = p.EligibleLeaderReplicas
				}
			}
		}
		more = resp.NextCursor != nil
		if more {
			req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: resp.NextCursor.Topic, Partition: resp.NextCursor.Partition}
		}
	}
	return eligible, nil
}

// An outage is the topics that wait for the same brokers, and have a replica that could lead without them.
type outage struct {
	first  int // the problem that carries the advice
	topics []string
}

// offlinePartitions names the brokers that each partition without a leader waits for. The first partition of each outage
// has the command that continues without those brokers.
func offlinePartitions(f Facts) []string {
	outages, count := map[string]*outage{}, 0
	problems := partitions(func(f Facts, p kadm.PartitionDetail) string {
		if p.Leader >= 0 {
			return ""
		}
		count++
		problem := fmt.Sprintf("no leader; replicas %s, in sync %s", ids(p.Replicas), ids(p.ISR))
		awaited := awaitedBy(f, p)
		if len(awaited) == 0 { // the election is under way
			return problem
		}
		brokers := "brokers " + ids(awaited)
		if len(awaited) == 1 {
			brokers = fmt.Sprint("broker ", awaited[0])
		}
		if slices.ContainsFunc(p.Replicas, f.isUp) {
			if outages[brokers] == nil {
				outages[brokers] = &outage{first: count - 1}
			}
			outages[brokers].topics = append(outages[brokers].topics, p.Topic)
		}
		return problem + "; waiting for " + brokers
	})(f)
	for _, o := range outages {
		problems[o.first] += ", which may have records that the others lack; to continue without those records, run: quorate topic elect --unclean " + topicArguments(slices.Compact(o.topics))
	}
	return problems
}

// topicArguments keeps a topic whose name begins with a hyphen from being taken for a flag.
func topicArguments(topics []string) string {
	if slices.ContainsFunc(topics, func(name string) bool { return strings.HasPrefix(name, "-") }) {
		return "-- " + strings.Join(topics, " ")
	}
	return strings.Join(topics, " ")
}

// awaitedBy returns the brokers whose return would give a partition a leader: the absent ones that were given every
// committed record, or else all absent ones. A loglet needs a majority, to which any member counts.
func awaitedBy(f Facts, p kadm.PartitionDetail) []int32 {
	freshest, _ := f.Evidence.Freshest()
	absent := slices.DeleteFunc(slices.Sorted(slices.Values(p.Replicas)), func(id int32) bool {
		return f.isUp(id) && freshest.Sidelined[id] == ""
	})
	candidates := slices.DeleteFunc(slices.Clone(absent), func(id int32) bool {
		return !slices.Contains(p.ISR, id) && !slices.Contains(f.Eligible[Partition{p.Topic, p.Partition}], id)
	})
	onLoglet := slices.ContainsFunc(f.Replication.Topics[p.Topic].Shares, func(s logletstatus.Share) bool {
		return s.Now != logletstatus.InSyncReplicas && slices.Contains(s.Partitions, p.Partition)
	})
	if onLoglet || len(candidates) == 0 {
		return absent
	}
	return candidates
}

func (f Facts) isUp(broker int32) bool {
	return slices.ContainsFunc(f.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool { return b.NodeID == broker && !b.IsFenced })
}
