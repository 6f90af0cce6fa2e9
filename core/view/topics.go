// Package view computes what an operator sees of a cluster: brokers, topics, groups, their lag, and the plan of an
// offset reset. It asks the cluster as any Kafka client does, so a user sees only what its ACLs allow.
//
// The functions change nothing, print nothing and keep no state; they may run concurrently. The JSON form of the
// results is the output of the command line, which scripts rely on. Package health judges the cluster as a whole.
package view

import (
	"context"
	"encoding/base64"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/view/failure"
)

// TopicSummary is a topic in a list.
type TopicSummary struct {
	Name       string `json:"name"`
	ID         string `json:"id"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replicas"`
	Internal   bool   `json:"internal"`
}

// Topics lists the topics by name, with or without the internal ones.
func Topics(ctx context.Context, adm *kadm.Client, internal bool) ([]TopicSummary, error) {
	topics, err := adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, failure.Explain(err, "")
	}
	list := []TopicSummary{}
	for _, t := range topics.Sorted() {
		if internal || !t.IsInternal {
			list = append(list, TopicSummary{t.Topic, topicID(t.ID), len(t.Partitions), t.Partitions.NumReplicas(), t.IsInternal})
		}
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
}

// Topic is a topic with its settings and partitions.
type Topic struct {
	Name       string            `json:"name"`
	ID         string            `json:"id"`
	Configs    map[string]string `json:"configs"` // explicitly set values only
	Partitions []Partition       `json:"partitions"`
}

// DescribeTopic describes a topic, even if some of its partitions have no leader.
func DescribeTopic(ctx context.Context, adm *kadm.Client, name string) (Topic, error) {
	topics, err := LookupTopics(ctx, adm, name)
	if err != nil {
		return Topic{}, err
	}
	t := topics[name]
	ranges, err := ListRanges(ctx, adm, []string{name})
	if err != nil {
		return Topic{}, err
	}
	d := Topic{Name: name, ID: topicID(t.ID), Configs: map[string]string{}}
	for _, p := range t.Partitions.Sorted() {
		row := Partition{p.Partition, p.Leader, p.LeaderEpoch, p.Replicas, p.ISR, -1, -1}
		if start, end, err := ranges.Of(PartitionID{name, p.Partition}); err == nil {
			row.Start, row.End = start, end
		}
		d.Partitions = append(d.Partitions, row)
	}
	return d, topicSettings(ctx, adm, name, d.Configs)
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
	return r.Err
}

// LookupTopics describes the given topics, and fails if one does not exist.
func LookupTopics(ctx context.Context, adm *kadm.Client, topics ...string) (kadm.TopicDetails, error) {
	details, err := adm.ListTopicsWithInternal(ctx, topics...)
	if err != nil {
		return nil, failure.Explain(err, "")
	}
	for _, name := range topics {
		switch err := details[name].Err; {
		case !details.Has(name):
			return nil, noSuchTopic(name)
		case err != nil:
			return nil, failure.Of("topic "+name, err)
		}
	}
	return details, nil
}

// topicID formats a topic id as Kafka's tools do.
func topicID(id kadm.TopicID) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// noSuchTopic returns the error for commands that do not create topics.
func noSuchTopic(name string) error {
	return failure.New(fmt.Sprintf("there is no topic %q", name), kerr.UnknownTopicOrPartition)
}
