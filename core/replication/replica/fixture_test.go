package replica

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// fixture is a leaderOnly broker whose peers and controller are played by the test.
type fixture struct {
	*Partition
	m      *Manager
	t      *testing.T
	images *images
}

// asLeader runs f in a synctest bubble, on the leader of a partition with replicas 1 and 2.
func asLeader(t *testing.T, isr []int32, f func(*testing.T, fixture), configs ...string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: isr}, configs...)
		f(t, fixture{p, m, t, imgs})
	})
}

// asFollower is like asLeader, but broker 2 leads in epoch 1.
func asFollower(t *testing.T, f func(*testing.T, fixture), configs ...string) {
	t.Helper()
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		p.elect(2)
		f(t, p)
	}, configs...)
}

func (p fixture) publish(records ...metadata.Record) {
	p.images.replay(p.t, records...)
	p.m.OnImage(nil, p.images.Current())
}

func (p fixture) elect(leaders ...int32) {
	for _, id := range leaders {
		p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, Leader: &id})
	}
}

func (p fixture) setISR(isr ...int32) {
	p.publish(metadata.PartitionChangeRecord{TopicID: p.key.topic, ISR: isr})
}

// sibling adds partition 1, with the same leader and ISR.
func (p fixture) sibling() fixture {
	s := p.State()
	p.publish(metadata.PartitionRecord{TopicID: p.key.topic, Partition: 1, Replicas: s.Replicas, ISR: s.ISR, Leader: s.LeaderID})
	other, err := p.m.Partition(p.key.topic, 1)
	p.must(err)
	return fixture{other, p.m, p.t, p.images}
}

func (p fixture) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// write durably appends batches as the leader.
func (p fixture) write(batches ...[]byte) {
	p.t.Helper()
	for _, b := range batches {
		_, err := p.Append(b, AcksLeader, AppendOptions{Internal: true})
		p.must(err)
	}
	p.chores.Sync(p.t.Context())
	synctest.Wait() // the commit log's own callback may be the one that moves the high watermark and wakes readers
}

// background runs one of the manager's loops until the test ends.
func (p fixture) background(loop func(context.Context) error) {
	done := make(chan error)
	go func() { done <- loop(p.t.Context()) }()
	p.t.Cleanup(func() { p.must(<-done) })
	synctest.Wait()
}

// response returns a leader's response with a high watermark and the next n records.
func (p fixture) response(n, mark int64) *kmsg.FetchResponseTopicPartition {
	resp := kmsg.NewFetchResponseTopicPartition()
	resp.HighWatermark, resp.LogStartOffset = mark, 0
	for i := range n {
		b := record.Batch(batchOf("a"))
		b.SetBaseOffset(p.log.End() + i)
		b.SetLeaderEpoch(p.State().LeaderEpoch)
		resp.RecordBatches = append(resp.RecordBatches, b...)
	}
	return &resp
}

// divergence returns a response that ends the current epoch at an offset.
func (p fixture) divergence(end int64) *kmsg.FetchResponseTopicPartition {
	resp := p.response(0, 0)
	resp.DivergingEpoch.Epoch, resp.DivergingEpoch.EndOffset = p.State().LeaderEpoch, end
	return resp
}

func (p fixture) position() position {
	p.t.Helper()
	pos, ok := p.inSync.follower.position(2)
	if !ok {
		p.t.Fatal("the partition is not following")
	}
	return pos
}

// receive applies a response, and lets the disk catch up unless it is held.
func (p fixture) receive(resp *kmsg.FetchResponseTopicPartition) error {
	defer pass(time.Second)
	return p.inSync.follower.follow(p.position(), resp)
}

func (p fixture) wantOffsets(start, mark, end int64) {
	p.t.Helper()
	if s := p.State(); s.Start != start || s.HighWatermark != mark || s.End != end {
		p.t.Errorf("start %d, high watermark %d, end %d; want %d, %d, %d", s.Start, s.HighWatermark, s.End, start, mark, end)
	}
}

// pass advances the bubble's clock, and waits until all goroutines are blocked.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// controllerFunc is an ISRChanger that answers for the whole request and for its first partition.
type controllerFunc func() (request, partition protocol.ErrorCode)

func (f controllerFunc) Do(context.Context, kmsg.Request) (kmsg.Response, error) {
	request, partition := f()
	return &kmsg.AlterPartitionResponse{ErrorCode: int16(request), Topics: []kmsg.AlterPartitionResponseTopic{{
		TopidID: metadata.UUID{1}, Partitions: []kmsg.AlterPartitionResponseTopicPartition{{ErrorCode: int16(partition)}},
	}}}, nil
}

// peerFunc is a Peers.
type peerFunc func(ctx context.Context, lane string, req *kmsg.FetchRequest) (*kmsg.FetchResponse, error)

func (f peerFunc) Fetch(ctx context.Context, _ int32, lane string, req *kmsg.FetchRequest, _ []byte) (*kmsg.FetchResponse, []byte, error) {
	resp, err := f(ctx, lane, req)
	return resp, nil, err
}

func (peerFunc) StartFetch(context.Context, int32, string, *kmsg.FetchRequest, []byte) (interbroker.StartedFetch, error) {
	panic("an early fetch from a leader nearby")
}

func (peerFunc) Pace(int32) interbroker.Pace { return interbroker.Pace{} }

// wholeResponse wraps the response for a fixture's partition.
func wholeResponse(part *kmsg.FetchResponseTopicPartition) *kmsg.FetchResponse {
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{TopicID: metadata.UUID{1}, Partitions: []kmsg.FetchResponseTopicPartition{*part}}}}
}
