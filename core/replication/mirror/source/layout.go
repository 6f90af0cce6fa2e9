package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// Layout is one broker's view of the source's topics.
type Layout struct {
	ClusterID string
	Broker    int32 // any live broker
	Topics    map[string]Topic
}

// Topic is a topic at the source. If Err is set, it has no partitions.
type Topic struct {
	Name       string
	ID         metadata.UUID // zero before Kafka 2.8
	Internal   bool
	Unreadable bool // the login may describe it, but not read it
	Replicas   int32
	Partitions []Partition
	Err        error
}

// IsAbsent reports whether the source has no such topic, or hides it from the login.
func (t Topic) IsAbsent() bool {
	_, denied := errors.AsType[*DeniedError](t.Err)
	return denied || errors.Is(t.Err, kerr.UnknownTopicOrPartition)
}

// Key names a partition.
type Key struct {
	Topic  string
	Number int32
}

func (k Key) String() string { return fmt.Sprintf("%s-%d", k.Topic, k.Number) }

// Partition says where to read a partition. Requests are valid only in LeaderEpoch.
type Partition struct {
	Key
	TopicID             metadata.UUID
	Leader, LeaderEpoch int32 // or -1
}

// Layout describes the named topics. If names is nil, it describes all topics that the login may see.
func (c *Client) Layout(ctx context.Context, names []string) (Layout, error) {
	req := &kmsg.MetadataRequest{AllowAutoTopicCreation: false, IncludeTopicAuthorizedOperations: true}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := ask[*kmsg.MetadataResponse](ctx, c, AnyBroker, req)
	if err != nil {
		return Layout{}, err
	}
	if len(resp.Brokers) == 0 { // a ZooKeeper-based broker lists no brokers and no topics until a controller contacts it
		return Layout{}, errors.New("a broker of the source has no metadata yet")
	}
	if resp.ClusterID == nil {
		return Layout{}, errors.New("the source does not report a cluster id")
	}
	layout := Layout{ClusterID: *resp.ClusterID, Broker: resp.Brokers[0].NodeID, Topics: make(map[string]Topic, len(resp.Topics))}
	for _, t := range resp.Topics {
		if t.Topic != nil {
			layout.Topics[*t.Topic] = topicOf(t)
		}
	}
	return layout, nil
}

func topicOf(in kmsg.MetadataResponseTopic) Topic {
	t := Topic{Name: *in.Topic, ID: in.TopicID, Internal: in.IsInternal, Replicas: math.MaxInt16}
	t.Unreadable = in.AuthorizedOperations > 0 && in.AuthorizedOperations&(1<<kmsg.ACLOperationRead) == 0
	if t.Err = ErrorFor(in.ErrorCode, "Describe", "topic "+t.Name); t.Err != nil {
		return t
	}
	t.Partitions = make([]Partition, len(in.Partitions))
	for n := range t.Partitions {
		t.Partitions[n] = Partition{Key{t.Name, int32(n)}, t.ID, -1, -1}
	}
	for _, p := range in.Partitions {
		if p.Partition >= 0 && int(p.Partition) < len(t.Partitions) {
			t.Partitions[p.Partition].Leader, t.Partitions[p.Partition].LeaderEpoch = p.Leader, p.LeaderEpoch
			t.Replicas = min(t.Replicas, int32(len(p.Replicas))) // a reassignment adds replicas temporarily
		}
	}
	return t
}

// ReplacedError is returned when the source no longer has the topic that was mirrored.
type ReplacedError struct{ Reason string }

func (e *ReplacedError) Error() string { return e.Reason }

// CheckCluster returns a *ReplacedError unless this is the cluster for which a mirror was created.
func (l Layout) CheckCluster(m metadata.Mirror) error {
	if l.ClusterID != m.ClusterID {
		return &ReplacedError{fmt.Sprintf("the source is now the cluster %q, not %q; check mirror/sources/%s", l.ClusterID, m.ClusterID, m.Source)}
	}
	return nil
}

// Original returns the source's topic that ours mirrors. It returns a *ReplacedError if that topic was deleted or replaced.
func (l Layout) Original(m metadata.Mirror, ours *metadata.Topic, how metadata.MirrorTopic) (Topic, error) {
	t, listed := l.Topics[ours.Name]
	var err error
	switch {
	case !listed:
		err = fmt.Errorf("topic %s: %w", ours.Name, errNoAnswer)
	case errors.Is(t.Err, kerr.UnknownTopicOrPartition):
		err = &ReplacedError{fmt.Sprintf("topic %s was deleted at the source", t.Name)}
	case t.Err != nil:
		err = t.Err
	case how.SourceID != (metadata.UUID{}) && t.ID != how.SourceID, len(t.Partitions) < len(ours.Partitions):
		err = &ReplacedError{fmt.Sprintf("topic %s was deleted and created again at the source", t.Name)}
	}
	return t, cmp.Or(l.CheckCluster(m), err)
}
