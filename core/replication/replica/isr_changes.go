package replica

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/replication/replica/isr"
	"github.com/quorate/quorate/protocol"
)

// isrTimeout is how long the controller may take to respond.
const isrTimeout = 5 * time.Second

// isrUpdater takes the ISR changes of the partitions that this broker leads to the controller.
type isrUpdater struct {
	*localBroker
	controller ISRChanger
	partitions *partitionTable

	pending *partitionSet[*leaderRole] // those with a change to send
	delayed *partitionSet[*leaderRole] // see isr.Decision.Delayed
	step    grayfailure.Step           // the part of run that waits neither for work nor for the controller
}

func newISRUpdater(b *localBroker, controller ISRChanger, partitions *partitionTable) *isrUpdater {
	return &isrUpdater{
		localBroker: b, controller: controller, partitions: partitions,
		pending: newPartitionSet[*leaderRole](), delayed: newPartitionSet[*leaderRole](),
	}
}

// run sends pending ISR changes to the controller, batched and one request at a time. It also
// checks periodically for lagging and silent followers.
func (u *isrUpdater) run(ctx context.Context) error {
	lagging := time.NewTicker(u.cfg.ReplicaLagTimeMax / 2)
	defer lagging.Stop()
	silent := time.NewTicker(u.cfg.silentAfter() / 2)
	defer silent.Stop()
	retry := time.NewTimer(0)
	defer retry.Stop()
	defer u.vitals.Watch("ISR updater", u.step.Age)()
	for {
		review, tick := false, false
		select {
		case <-ctx.Done():
			return nil
		case <-u.pending.kick:
		case <-retry.C:
		case <-lagging.C:
			review = true
		case <-silent.C:
			review, tick = u.anyUnreachable(), true
		}
		u.step.Begin()
		if tick {
			u.advanceDelayed(time.Now())
		}
		if review {
			u.reviewAll(time.Now())
		}
		if u.changeISRs(ctx) {
			retry.Reset(isr.RetryInterval)
		}
		u.step.End()
	}
}

// anyUnreachable reports whether the link to a broker that may be in an ISR is bad. No event marks a follower going silent.
func (u *isrUpdater) anyUnreachable() bool {
	for b := range u.images.Current().Brokers() {
		if !b.Fenced && b.ID != u.cfg.BrokerID && !u.vitals.Reaches(b.ID) {
			return true
		}
	}
	return false
}

func (u *isrUpdater) reviewAll(now time.Time) {
	for p := range trie.Values(u.partitions.current()) {
		p.inSync.leader.reviewISR(now)
	}
}

// changeISRs sends one AlterPartition with all changes that are due, and reports whether any remain
// pending.
func (u *isrUpdater) changeISRs(ctx context.Context) (again bool) {
	now := time.Now()
	req, asked := u.alterPartitionRequest(now)
	if len(asked) > 0 {
		ctx, cancel := context.WithTimeout(ctx, isrTimeout)
		defer cancel()
		u.step.End()
		resp, err := u.alterPartition(ctx, req)
		u.step.Begin()
		if err != nil {
			u.log.Warn("cannot change in-sync replicas", "partitions", len(asked), "error", err)
		} else {
			answerISRs(resp, asked, time.Now())
		}
	}
	for _, a := range asked {
		a.p.reviewISR(time.Now()) // queues it again unless the change is over
	}
	return !u.pending.empty()
}

// askedISR identifies a change in a request.
type askedISR struct {
	p              *leaderRole
	partitionEpoch int32
}

// alterPartitionRequest builds a request from the changes that are due. The rest stay queued.
func (u *isrUpdater) alterPartitionRequest(now time.Time) (*kmsg.AlterPartitionRequest, map[partitionKey]askedISR) {
	req := kmsg.NewPtrAlterPartitionRequest()
	req.BrokerID, req.BrokerEpoch = u.cfg.BrokerID, u.brokerEpoch()
	asked := map[partitionKey]askedISR{}
	topics := map[[16]byte]int{}
	for p := range u.pending.take() {
		part, wait, ok := p.isrRequest(now)
		if wait > 0 {
			u.pending.keep(p)
		}
		if !ok {
			continue
		}
		i, known := topics[p.key.topic]
		if !known {
			t := kmsg.NewAlterPartitionRequestTopic()
			t.TopicID = p.key.topic
			i = len(req.Topics)
			req.Topics, topics[p.key.topic] = append(req.Topics, t), i
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, part)
		asked[p.key] = askedISR{p, part.PartitionEpoch}
	}
	return req, asked
}

func (u *isrUpdater) alterPartition(ctx context.Context, req *kmsg.AlterPartitionRequest) (*kmsg.AlterPartitionResponse, error) {
	req.Version = alterPartitionVersion
	resp, err := u.controller.Do(ctx, req)
	if err != nil {
		return nil, err
	}
	altered, ok := resp.(*kmsg.AlterPartitionResponse)
	if !ok {
		return nil, fmt.Errorf("unexpected response %T to AlterPartition", resp)
	}
	if altered.ErrorCode != 0 {
		return nil, protocol.Errorf(protocol.ErrorCode(altered.ErrorCode), "the controller refused to alter partitions")
	}
	return altered, nil
}

// alterPartitionVersion names ISR members with their registrations (KIP-903).
const alterPartitionVersion = 3

// answerISRs hands each partition its answer.
func answerISRs(resp *kmsg.AlterPartitionResponse, asked map[partitionKey]askedISR, now time.Time) {
	for _, t := range resp.Topics {
		for _, part := range t.Partitions {
			if a, ok := asked[partitionKey{metadata.UUID(t.TopidID), part.Partition}]; ok {
				a.p.isrAnswered(a.partitionEpoch, protocol.ErrorCode(part.ErrorCode), now)
			}
		}
	}
}

// advanceDelayed advances the high watermarks delayed by followers outside the ISR, if those
// followers have gone silent or are fenced.
func (u *isrUpdater) advanceDelayed(now time.Time) {
	for lr := range u.delayed.take() {
		lr.advanceHighWatermark(now) // adds it again if it is still delayed
	}
}
