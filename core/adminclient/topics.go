package adminclient

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// TopicSummary is a topic in a list.
type TopicSummary struct {
	Name       string `json:"name"`
	ID         string `json:"id"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replicas"`
	Internal   bool   `json:"internal"`
	// Replication is the mechanism that the topic asks for, and Unsettled counts the partitions that are not settled on it.
	Replication string `json:"replication"`
	Unsettled   int    `json:"unsettled_partitions"`
}

// Topics lists the topics by name, with or without the internal ones.
func Topics(ctx context.Context, client *kgo.Client, internal bool) ([]TopicSummary, error) {
	topics, err := kadm.NewClient(client).ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	report, err := logletstatus.Ask(ctx, client)
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	list := []TopicSummary{}
	for _, t := range topics.Sorted() {
		if t.IsInternal && !internal {
			continue
		}
		own, unsettled := report.Topics[t.Topic], 0
		for _, r := range own.Reasons() {
			unsettled += len(r.Partitions)
		}
		list = append(list, TopicSummary{t.Topic, topicID(t.ID), len(t.Partitions), t.Partitions.NumReplicas(), t.IsInternal, own.Mechanism(), unsettled})
	}
	return list, nil
}

// Partition is the placement and the offsets of a partition.
type Partition struct {
	Partition   int32   `json:"partition"`
	Leader      int32   `json:"leader"`
	LeaderEpoch int32   `json:"leader_epoch"`
	Replicas    []int32 `json:"replicas"`
	ISR         []int32 `json:"isr"`
	Start       int64   `json:"start"` // -1 if no leader answered
	End         int64   `json:"end"`
	// Replication is the mechanism that replicates it now. Why and Loglet are as in logletstatus.State.
	Replication string `json:"replication"`
	Why         string `json:"why,omitempty"`
	Loglet      uint64 `json:"loglet,omitempty"`
}

// Topic is a topic with its settings and partitions.
type Topic struct {
	Name       string            `json:"name"`
	ID         string            `json:"id"`
	Configs    map[string]string `json:"configs"` // explicitly set values only
	Partitions []Partition       `json:"partitions"`
	// Replication is the mechanism that the topic asks for.
	Replication string                `json:"replication"`
	Loglets     []logletstatus.Loglet `json:"loglets,omitempty"`
	Tiers       *Tiers                `json:"tiering,omitempty"` // nil unless the topic is tiered
	// Future lists the timestamps that stop retention or compaction. It needs the permission to describe the cluster.
	Future []adminrpc.FutureTimestamp `json:"future_timestamps,omitempty"`
	// Mirror names the source of a mirrored topic.
	Mirror string `json:"mirror,omitempty"`
	// Reasons sums up the partitions' Why.
	Reasons []logletstatus.Reason `json:"-"`
}

// DescribeTopic describes a topic, even if some of its partitions have no leader.
func DescribeTopic(ctx context.Context, client *kgo.Client, name string) (Topic, error) {
	adm := kadm.NewClient(client)
	topics, err := LookupTopics(ctx, adm, name)
	if err != nil {
		return Topic{}, err
	}
	t := topics[name]
	ranges, err := ListRanges(ctx, adm, []string{name})
	if err != nil {
		return Topic{}, err
	}
	report, err := logletstatus.Ask(ctx, client, name)
	if err != nil {
		return Topic{}, clienterror.Explain(err, "")
	}
	report.AddLags(ctx, func(id int) kmsg.Requestor { return client.Broker(id) })
	own := report.Topics[name]
	d := Topic{Name: name, ID: topicID(t.ID), Configs: map[string]string{}, Replication: own.Mechanism(), Loglets: report.Loglets, Mirror: own.Mirror, Reasons: own.Reasons()}
	for _, p := range t.Partitions.Sorted() {
		state := own.Of(p.Partition)
		row := Partition{p.Partition, p.Leader, p.LeaderEpoch, p.Replicas, p.ISR, -1, -1, state.Now, state.Why, state.Loglet}
		if start, end, err := ranges.Of(PartitionID{name, p.Partition}); err == nil {
			row.Start, row.End = start, end
		}
		d.Partitions = append(d.Partitions, row)
	}
	err = topicSettings(ctx, adm, name, d.Configs)
	d.Tiers = askTiers(ctx, client, d)
	d.Future = askFuture(ctx, client, d)
	return d, err
}

// askFuture asks the leaders that have answered for their offsets. Health names a broker that gives no report.
func askFuture(ctx context.Context, client *kgo.Client, t Topic) (all []adminrpc.FutureTimestamp) {
	var leaders []int32
	for _, p := range t.Partitions {
		if p.Leader >= 0 && p.End >= 0 && !slices.Contains(leaders, p.Leader) {
			leaders = append(leaders, p.Leader)
		}
	}
	for _, r := range AskReports(ctx, leaders, func(id int) kmsg.Requestor { return client.Broker(id) }) {
		for _, f := range r.Future {
			if f.Topic == t.Name {
				all = append(all, f)
			}
		}
	}
	slices.SortFunc(all, func(a, b adminrpc.FutureTimestamp) int { return cmp.Compare(a.Partition, b.Partition) })
	return all
}

// topicSettings fills in the settings set on the topic itself.
func topicSettings(ctx context.Context, adm *kadm.Client, name string, into map[string]string) error {
	resources, err := adm.DescribeTopicConfigs(ctx, name)
	if err != nil {
		return err
	}
	r, err := resources.On(name, nil)
	if err != nil {
		return err
	}
	for _, c := range r.Configs {
		if c.Source.String() == "DYNAMIC_TOPIC_CONFIG" && c.Value != nil {
			into[c.Key] = *c.Value
		}
	}
	return clienterror.WithMessage(r.Err, r.ErrMessage)
}

// LookupTopics describes the given topics, and fails if one does not exist.
func LookupTopics(ctx context.Context, adm *kadm.Client, topics ...string) (kadm.TopicDetails, error) {
	details, err := adm.ListTopicsWithInternal(ctx, topics...)
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	for _, name := range topics {
		switch err := details[name].Err; {
		case !details.Has(name):
			return nil, noSuchTopic(name)
		case err != nil:
			return nil, clienterror.Of("topic "+name, err)
		}
	}
	return details, nil
}

// topicID formats a topic id as Kafka's tools do.
func topicID(id kadm.TopicID) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// noSuchTopic returns the error for commands that do not create topics.
func noSuchTopic(name string) error {
	return clienterror.New(fmt.Sprintf("there is no topic %q", name), kerr.UnknownTopicOrPartition)
}
