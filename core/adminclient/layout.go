package adminclient

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

// Layout is where partitions are, according to one broker.
type Layout struct {
	Live        []int32                      // the brokers that are not fenced
	Topics      []kmsg.MetadataResponseTopic // by name, with their partitions in order
	Replication logletstatus.Report
}

// AskLayout describes the named topics or, if none is named, all. It takes one request, so it works while other brokers
// are down.
func AskLayout(ctx context.Context, broker kmsg.Requestor, topics ...string) (l Layout, err error) {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	logletstatus.Request(req)
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return l, clienterror.Explain(err, "")
	}
	for _, b := range resp.Brokers {
		l.Live = append(l.Live, b.NodeID)
	}
	for _, t := range resp.Topics {
		switch t.ErrorCode {
		case 0:
		case kerr.UnknownTopicOrPartition.Code, kerr.InvalidTopicException.Code:
			return l, noSuchTopic(*t.Topic)
		default:
			return l, clienterror.Of("topic "+*t.Topic, kerr.ErrorForCode(t.ErrorCode))
		}
		slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return int(a.Partition - b.Partition) })
	}
	l.Topics = resp.Topics
	slices.Sort(l.Live)
	slices.SortFunc(l.Topics, func(a, b kmsg.MetadataResponseTopic) int { return strings.Compare(*a.Topic, *b.Topic) })
	l.Replication, err = logletstatus.Read(resp)
	return l, err
}

// Hidden returns how many partitions a layout of all topics is known to lack, because the client may not describe them.
// partial reports that it lacks some, or may.
func (l Layout) Hidden() (partitions int, partial bool) {
	if h := l.Replication.Hidden; h != nil {
		return h.Partitions, h.Partitions > 0
	}
	return 0, true
}

// Condition counts partitions by their state.
type Condition struct {
	Partitions      int
	Offline         int // without a leader
	UnderReplicated int // with a leader, and a replica that is not in sync
}

// Add counts more partitions.
func (c *Condition) Add(partitions ...kmsg.MetadataResponseTopicPartition) {
	c.Partitions += len(partitions)
	for _, p := range partitions {
		if p.Leader < 0 {
			c.Offline++
		} else if len(p.ISR) < len(p.Replicas) {
			c.UnderReplicated++
		}
	}
}
