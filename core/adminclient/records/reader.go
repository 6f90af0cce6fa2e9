// Package records reads and writes the records of a topic for a person: a page, a search, a tail, one record.
//
// It sends single Fetch requests to the leaders instead of running a consumer, so that it knows which offsets it has
// covered, and holds one response at a time. It never joins a group, commits an offset or creates a topic.
//
// Every read has a [Budget]. What cannot be read is left out and named in [Reader.Notes]: a partition without a
// leader, a batch that is damaged or too large. Only a lost permission, a deleted topic or the context fail a read.
//
// A Reader serves one request, and is not safe for concurrent use. A [Decoder] is shared by all of them.
package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/adminclient/schemas"
)

// patience is how long a broker may take to answer one request before its partitions are left out.
const patience = 5 * time.Second

// The timestamps with a special meaning in ListOffsets, and the isolation levels.
const (
	latest, earliest               = -1, -2
	readUncommitted, readCommitted = 0, 1
)

var errNoLeader = errors.New("no broker is the leader")

// Scope says what to read.
type Scope struct {
	Topic string
	// First is the first partition, and Count the most partitions from there on. A Count of 0 means all.
	First, Count int32
	// Committed hides what a consumer with read_committed does not receive.
	Committed bool
}

// Partition is the state of a partition when the Reader was opened.
type Partition struct {
	ID, Leader int32
	// Start is the log start offset, Stable the last stable offset and End the high watermark.
	Start, Stable, End int64
	// Err says why the partition cannot be read. The offsets are then meaningless.
	Err error
}

// Reader reads a topic up to the ends that its partitions had when it was opened.
type Reader struct {
	Scope      Scope
	Partitions []Partition // those in the scope
	Total      int         // the number of partitions of the topic

	client   *kgo.Client
	decoder  *Decoder
	contents *schemas.Decoder // nil to leave keys and values as they are stored
	listing  Listing
	budget   *Budget
	topicID  [16]byte
	silent   map[int32]error // brokers that have failed a request are not waited for again
	skipped  skippedBatches
}

// Open looks up the partitions and their offsets, and checks that the client may read the topic.
func Open(ctx context.Context, client *kgo.Client, decoder *Decoder, budget *Budget, scope Scope) (*Reader, error) {
	topic, err := lookUp(ctx, client, scope.Topic)
	if err != nil {
		return nil, err
	}
	r := &Reader{Scope: scope, Total: len(topic.Partitions), client: client, decoder: decoder, budget: budget, topicID: topic.TopicID, silent: map[int32]error{}}
	if scope.First < 0 || int(scope.First) >= r.Total {
		return nil, clienterror.New(adminclient.NoSuchPartition(scope.Topic, scope.First, r.Total).Error(), kerr.UnknownTopicOrPartition)
	}
	selected := topic.Partitions[scope.First:]
	if scope.Count > 0 {
		selected = selected[:min(int(scope.Count), len(selected))]
	}
	for _, p := range selected {
		r.Partitions = append(r.Partitions, Partition{ID: p.Partition, Leader: p.Leader})
	}
	// In this order the offsets ascend even if all of them move.
	starts := r.listOffsets(ctx, earliest, readUncommitted)
	stables := r.listOffsets(ctx, latest, readCommitted)
	ends := r.listOffsets(ctx, latest, readUncommitted)
	for i := range r.Partitions {
		p := &r.Partitions[i]
		p.Start, p.Stable, p.End = starts[i], max(stables[i], starts[i]), ends[i]
	}
	return r, r.checkAccess(ctx)
}

// TopicID returns the id of the topic, which differs from that of an earlier topic with its name.
func (r *Reader) TopicID() [16]byte { return r.topicID }

// lookUp returns a topic's metadata, with the partitions in order. It asks the first seed, since the client might
// choose a broker that hangs.
func lookUp(ctx context.Context, client *kgo.Client, name string) (topic kmsg.MetadataResponseTopic, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics, req.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &name}}, false
	resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
	switch {
	case err != nil:
		return topic, clienterror.Of("topic "+name, err)
	case len(resp.Topics) != 1:
		return topic, fmt.Errorf("topic %s: the broker described %d topics instead", name, len(resp.Topics))
	}
	topic = resp.Topics[0]
	if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
		return topic, clienterror.Of("topic "+name, err)
	}
	slices.SortFunc(topic.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return int(a.Partition - b.Partition) })
	return topic, nil
}

// checkAccess fetches at the end of a partition. Otherwise a topic with nothing to read would look permitted.
func (r *Reader) checkAccess(ctx context.Context) error {
	for i := range r.Partitions {
		if p := &r.Partitions[i]; p.Err == nil {
			if _, err := r.fetch(ctx, p, p.End, readUncommitted); isFatal(err) {
				return clienterror.Of("read topic "+r.Scope.Topic, err)
			}
			break
		}
	}
	return ctx.Err()
}

// isFatal reports whether err applies to the whole topic, and waiting will not resolve it.
func isFatal(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kgo.ErrClientClosed)
}

// end returns the offset at which reading a partition stops.
func (r *Reader) end(p *Partition) int64 {
	if r.Scope.Committed {
		return p.Stable
	}
	return p.End
}

// listOffsets asks all leaders at once, and returns an offset for each partition. It sets Err where that fails.
func (r *Reader) listOffsets(ctx context.Context, timestamp int64, isolation int8) []int64 {
	offsets := make([]int64, len(r.Partitions))
	byLeader := map[int32][]kmsg.ListOffsetsRequestTopicPartition{}
	for i := range r.Partitions {
		switch p := &r.Partitions[i]; {
		case p.Leader < 0:
			p.Err = errNoLeader
		case p.Err == nil:
			asked := kmsg.NewListOffsetsRequestTopicPartition()
			asked.Partition, asked.Timestamp = p.ID, timestamp
			byLeader[p.Leader] = append(byLeader[p.Leader], asked)
		}
	}
	var asking sync.WaitGroup
	for leader, asked := range byLeader {
		asking.Go(func() {
			req := kmsg.NewPtrListOffsetsRequest()
			req.IsolationLevel, req.Topics = isolation, []kmsg.ListOffsetsRequestTopic{{Topic: r.Scope.Topic, Partitions: asked}}
			ctx, cancel := context.WithTimeout(ctx, patience)
			defer cancel()
			resp, err := req.RequestWith(ctx, r.client.Broker(int(leader)))
			if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != len(asked) {
				for _, p := range asked {
					r.Partitions[p.Partition-r.Scope.First].Err = noAnswer(leader, err)
				}
				return
			}
			for _, p := range resp.Topics[0].Partitions {
				i := p.Partition - r.Scope.First
				offsets[i], r.Partitions[i].Err = p.Offset, clienterror.ExplainCode(p.ErrorCode, nil)
			}
		})
	}
	asking.Wait()
	return offsets
}

func noAnswer(broker int32, err error) error {
	return clienterror.New(fmt.Sprintf("the leader, broker %d, does not answer", broker), err)
}

// Locate returns the offset of a target in each partition. +N counts from the start and -N from the end.
func (r *Reader) Locate(ctx context.Context, target adminclient.ResetTarget) Cursor {
	atTime := make([]int64, len(r.Partitions))
	if at, ok := target.Time(); ok {
		atTime = r.listOffsets(ctx, at.UnixMilli(), readUncommitted)
	}
	c := make(Cursor, len(r.Partitions))
	for i := range r.Partitions {
		if p := &r.Partitions[i]; p.Err == nil {
			c[i] = target.Within(p.Start, r.end(p), atTime[i])
		} else {
			c[i] = unknown
		}
	}
	return c
}
