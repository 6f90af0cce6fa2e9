package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

const recycledTopic = "scratch"

// recycler writes to a topic of its own, deletes its records, and now and then deletes it and creates it again.
type recycler struct {
	*client
	doomed  bool // the topic is to be deleted
	sent    int
	current incarnation
	gone    map[string]bool // the values that a deleted topic had acknowledged
	highest int64           // of the offsets that were asked to become the start; a request may reach a later topic
}

// incarnation is what is known of the topic with one id.
type incarnation struct {
	id           [16]byte
	acknowledged []entry
	start        int64 // acknowledged
	doubtful     int64 // the highest start of a request that failed; some replicas may have moved to it
}

func (r *recycler) step(ctx context.Context) error {
	if r.doomed {
		return r.delete(ctx)
	}
	leader, err := r.find(ctx)
	if err != nil {
		return err
	}
	r.sent++
	value := fmt.Sprint("r-", r.sent)
	offset, err := r.produce(ctx, leader, target{recycledTopic, 0}, -1, record.NewBuilder(), value)
	if err != nil {
		return err
	}
	r.current.acknowledged = append(r.current.acknowledged, entry{offset: offset, value: value})
	r.doomed = r.rand.IntN(10) == 0
	if r.rand.IntN(4) == 0 {
		return r.trim(ctx, leader, r.rand.Int64N(offset+2))
	}
	return nil
}

// find creates the topic if necessary, and returns a broker that leads it and so has forgotten its predecessors.
func (r *recycler) find(ctx context.Context) (int32, error) {
	t, ok := r.auditor.newest().Topic(recycledTopic)
	if !ok {
		return 0, cmp.Or(r.create(ctx, recycledTopic, 1, replicationSetting, r.mechanism()), errors.New("the topic is new"))
	}
	if t.ID != r.current.id {
		for _, e := range r.current.acknowledged {
			r.gone[e.value] = true
		}
		r.current = incarnation{id: t.ID}
	}
	broker := r.anyBroker()
	for range 2 {
		resp, err := call[*kmsg.MetadataResponse](ctx, r.client, broker, 12, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: t.ID}}})
		if err != nil {
			return 0, err
		}
		if err := errorOf(resp.Topics[0].ErrorCode); err != nil {
			return 0, err
		}
		leader := resp.Topics[0].Partitions[0].Leader
		if leader == broker {
			return leader, nil
		}
		broker = leader
		if leader < 0 {
			break
		}
	}
	return 0, refusal(protocol.LeaderNotAvailable)
}

func (r *recycler) trim(ctx context.Context, leader int32, start int64) error {
	r.highest = max(r.highest, start)
	resp, err := call[*kmsg.DeleteRecordsResponse](ctx, r.client, leader, 2, &kmsg.DeleteRecordsRequest{
		TimeoutMillis: 1000,
		Topics:        []kmsg.DeleteRecordsRequestTopic{{Topic: recycledTopic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: start}}}},
	})
	if err == nil {
		err = errorOf(resp.Topics[0].Partitions[0].ErrorCode)
	}
	r.trace.add(r.name, otherPartition, "asks broker %d to delete the records before %d: %v", leader, start, err)
	if err != nil {
		r.current.doubtful = max(r.current.doubtful, start)
		return err
	}
	r.current.start = max(r.current.start, start)
	return nil
}

func (r *recycler) delete(ctx context.Context) error {
	r.trace.add(r.name, otherPartition, "deletes the topic")
	resp, err := call[*kmsg.DeleteTopicsResponse](ctx, r.client, r.anyBroker(), 6, &kmsg.DeleteTopicsRequest{
		TimeoutMillis: 1000, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: r.current.id}},
	})
	if err == nil {
		err = errorOf(resp.Topics[0].ErrorCode)
	}
	if err == nil || refused(err, protocol.UnknownTopicID) {
		r.doomed = false
		return nil
	}
	return err
}

// check fails until all replicas hold what was acknowledged and not deleted.
func (r *recycler) check(ctx context.Context) error {
	if r.doomed {
		return cmp.Or(r.delete(ctx), errors.New("the topic was just deleted"))
	}
	leader, err := r.find(ctx)
	if err != nil {
		return err
	}
	start, err := r.listOffset(ctx, leader, target{recycledTopic, 0}, -1, earliest)
	if err != nil {
		return err
	}
	if start < r.current.start {
		return &violation{deletedStaysGone, otherPartition, fmt.Sprintf("the log starts at %d, although the records before %d were deleted", start, r.current.start)}
	}
	if start > r.highest {
		return &violation{acknowledgedIsDurable, otherPartition, fmt.Sprintf("the log starts at %d, although only records before %d were deleted", start, r.highest)}
	}
	if _, err := r.commonLog(target{recycledTopic, 0}, max(start, r.current.doubtful)); err != nil {
		return &violation{replicasAgree, otherPartition, err.Error()}
	}
	_, log, err := r.logOn(r.machines[leader-1], target{recycledTopic, 0}, start)
	if err != nil {
		return &violation{replicasAgree, otherPartition, err.Error()}
	}
	for _, e := range log {
		if r.gone[e.value] {
			return &violation{deletedStaysGone, otherPartition, fmt.Sprintf("%v belongs to a deleted topic", e)}
		}
	}
	for _, e := range r.current.acknowledged {
		if i := e.offset - start; i >= 0 && (i >= int64(len(log)) || log[i].value != e.value) {
			return &violation{acknowledgedIsDurable, otherPartition, fmt.Sprintf("%s has lost %q at offset %d", recycledTopic, e.value, e.offset)}
		}
	}
	return nil
}
