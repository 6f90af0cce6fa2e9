package replica

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica/isr"
	"github.com/quorate/quorate/protocol"
)

// isrTimeout is how long the controller may take to respond.
const isrTimeout = 5 * time.Second

// runISR sends pending ISR changes to the controller, batched and one request at a time. It also
// checks periodically for lagging and silent followers.
func (m *Manager) runISR(ctx context.Context) error {
	lagging := time.NewTicker(m.cfg.ReplicaLagTimeMax / 2)
	defer lagging.Stop()
	silent := time.NewTicker(m.cfg.silentAfter() / 2)
	defer silent.Stop()
	retry := time.NewTimer(0)
	defer retry.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-m.isrChanges.kick:
		case <-retry.C:
		case <-lagging.C:
			now := time.Now()
			for p := range m.partitions.Load().Values() {
				p.inSync.leader.reviewISR(now)
			}
		case <-silent.C:
			m.advanceDelayed(time.Now())
		}
		if m.changeISRs(ctx) {
			retry.Reset(isr.RetryInterval)
		}
	}
}

// changeISRs sends one AlterPartition with all changes that are due, and reports whether any remain
// pending.
func (m *Manager) changeISRs(ctx context.Context) (again bool) {
	now := time.Now()
	req, asked := m.alterPartitionRequest(now)
	if len(asked) > 0 {
		ctx, cancel := context.WithTimeout(ctx, isrTimeout)
		defer cancel()
		resp, err := m.alterPartition(ctx, req)
		if err != nil {
			m.log.Warn("cannot change in-sync replicas", "partitions", len(asked), "error", err)
		} else {
			answerISRs(resp, asked, time.Now())
		}
	}
	for _, a := range asked {
		a.p.reviewISR(time.Now()) // queues it again unless the change is over
	}
	return !m.isrChanges.empty()
}

// askedISR identifies a change in a request.
type askedISR struct {
	p              *leaderRole
	partitionEpoch int32
}

// alterPartitionRequest builds a request from the changes that are due. The rest stay queued.
func (m *Manager) alterPartitionRequest(now time.Time) (*kmsg.AlterPartitionRequest, map[partitionKey]askedISR) {
	req := kmsg.NewPtrAlterPartitionRequest()
	req.BrokerID, req.BrokerEpoch = m.cfg.BrokerID, m.brokerEpoch()
	asked := map[partitionKey]askedISR{}
	topics := map[[16]byte]int{}
	for p := range m.isrChanges.take() {
		part, wait, ok := p.isrRequest(now)
		if wait > 0 {
			m.isrChanges.keep(p)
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

func (m *Manager) alterPartition(ctx context.Context, req *kmsg.AlterPartitionRequest) (*kmsg.AlterPartitionResponse, error) {
	req.Version = alterPartitionVersion
	resp, err := m.isr.Do(ctx, req)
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
func (m *Manager) advanceDelayed(now time.Time) {
	for lr := range m.delayed.take() {
		lr.advanceHighWatermark(now) // adds it again if it is still delayed
	}
}
