package txn

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// ClaimsCall is the call between brokers that Coordinator.Claims answers.
const ClaimsCall = "txn.claims"

// Inquiry asks coordinators which of some open transactions they are going to end. It names producers, because a log does
// not store transactional ids.
type Inquiry struct {
	StateTopic metadata.UUID
	Shards     []int32 // partitions of that topic
	Open       []Opening
	// Confirm makes each coordinator prove that it still leads.
	Confirm bool
}

// Opening is a producer's transaction in one partition.
type Opening struct {
	ProducerID int64
	Topic      string
	Partition  int32
}

// Claims returns the transactions of q that are ongoing or decided. It fails unless this broker serves all of q's shards.
func (c *Coordinator) Claims(ctx context.Context, q Inquiry) ([]Opening, error) {
	if t, ok := c.images.Current().Topic(StateTopic); !ok || t.ID != q.StateTopic {
		return nil, protocol.Errorf(protocol.NotCoordinator, "this broker does not know that %s", StateTopic)
	}
	ctx, cancel := context.WithTimeout(ctx, ackTimeout) // markers wait behind this call
	defer cancel()
	byProducer := map[int64][]Opening{}
	for _, o := range q.Open {
		byProducer[o.ProducerID] = append(byProducer[o.ProducerID], o)
	}
	claimed := make([][]Opening, len(q.Shards))
	var g errgroup.Group
	for i, shard := range q.Shards {
		g.Go(func() (err error) {
			claimed[i], err = coordinator.Do(ctx, c.shards, shard, "", func(m *machine, t *coordinator.Turn, r coordinator.Reply[[]Opening]) {
				if !q.Confirm {
					r.Send(m.claims(byProducer))
					return
				}
				// A deposed coordinator cannot commit. No producer has the empty id, so its tombstone changes nothing.
				t.Write(key(""), nil)
				r.SendCommitted(t, m.claims(byProducer))
			})
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return slices.Concat(claimed...), nil
}

func (m *machine) claims(byProducer map[int64][]Opening) (claimed []Opening) {
	for _, p := range m.ids {
		if p.state != ongoing && !p.decided() {
			continue
		}
		for _, o := range byProducer[p.producerID] {
			if _, ok := p.partitions[topicPartition{o.Topic, o.Partition}]; ok {
				claimed = append(claimed, o)
			}
		}
	}
	return claimed
}
