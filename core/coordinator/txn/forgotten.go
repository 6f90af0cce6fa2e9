package txn

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const (
	// reportFor is how long health reports an abort.
	reportFor = time.Hour
	// maxReported bounds the aborts that are remembered for health. The log has all.
	maxReported = 100
)

// Partitions are those that this broker leads; Markers implements it.
type Partitions interface {
	OpenTransactions() []replica.OpenTransaction
	// Abort ends exactly this transaction, and returns once the marker is committed.
	Abort(ctx context.Context, x replica.OpenTransaction) error
}

// Sweeper aborts the transactions that are open in this broker's partitions, and that no coordinator is going to end,
// because __transaction_state has lost them.
type Sweeper struct {
	local      *Coordinator
	peers      interbroker.Caller
	partitions Partitions
	log        *slog.Logger

	seen map[replica.OpenTransaction]bool // by the previous sweep

	mu      sync.Mutex
	aborted []adminrpc.ForgottenTransaction // oldest first
}

// NewSweeper returns a Sweeper that uses the configuration and the metadata of this broker's coordinator.
func NewSweeper(local *Coordinator, peers interbroker.Caller, partitions Partitions) *Sweeper {
	return &Sweeper{local: local, peers: peers, partitions: partitions, log: local.log}
}

// Run sweeps until ctx ends. The broker must have caught up with the metadata, since an old image may lack
// __transaction_state.
func (s *Sweeper) Run(ctx context.Context) error {
	for {
		s.sweep(ctx)
		if !sleep.For(ctx, s.local.cfg.SweepInterval) {
			return nil
		}
	}
}

func (s *Sweeper) sweep(ctx context.Context) {
	open, err := s.unclaimed(ctx, s.lasting(), false)
	if err == nil {
		// Only now, because a confirmation writes to every partition of __transaction_state.
		open, err = s.unclaimed(ctx, open, true)
	}
	if err != nil {
		s.log.Debug("cannot check open transactions with their coordinators", "error", err)
		return
	}
	for _, x := range open {
		s.abort(ctx, x)
	}
}

// lasting returns the open transactions that the previous sweep has seen too. Most end sooner, and cost no call.
func (s *Sweeper) lasting() (open []replica.OpenTransaction) {
	seen := map[replica.OpenTransaction]bool{}
	for _, x := range s.partitions.OpenTransactions() {
		seen[x] = true
		if s.seen[x] {
			open = append(open, x)
		}
	}
	s.seen = seen
	return open
}

// unclaimed returns the transactions that no coordinator claims. It fails unless every coordinator answers.
func (s *Sweeper) unclaimed(ctx context.Context, open []replica.OpenTransaction, confirm bool) ([]replica.OpenTransaction, error) {
	// The image is read after the logs, so it has the topic through which their transactions began, unless that was lost.
	img := s.local.images.Current()
	t, ok := img.Topic(StateTopic)
	if !ok || len(open) == 0 {
		return open, nil
	}
	shards := map[int32][]int32{} // by leader
	for shard := range int32(len(t.Partitions)) {
		leader, _, ok := img.LeaderFor(StateTopic, shard)
		if !ok || leader < 0 {
			return nil, fmt.Errorf("%s-%d has no leader", StateTopic, shard)
		}
		shards[leader] = append(shards[leader], shard)
	}
	q := Inquiry{StateTopic: t.ID, Confirm: confirm}
	for _, x := range open {
		q.Open = append(q.Open, openingOf(x))
	}
	claimed := map[Opening]bool{}
	for leader, led := range shards {
		q.Shards = led
		claims, err := s.ask(ctx, leader, q)
		if err != nil {
			return nil, fmt.Errorf("ask broker %d: %w", leader, err)
		}
		for _, o := range claims {
			claimed[o] = true
		}
	}
	return slices.DeleteFunc(open, func(x replica.OpenTransaction) bool { return claimed[openingOf(x)] }), nil
}

func openingOf(x replica.OpenTransaction) Opening { return Opening{x.ProducerID, x.Topic, x.Partition} }

func (s *Sweeper) ask(ctx context.Context, broker int32, q Inquiry) (claims []Opening, err error) {
	if broker == s.local.cfg.BrokerID {
		return s.local.Claims(ctx, q)
	}
	ctx, cancel := context.WithTimeout(ctx, s.local.cfg.RequestTimeout)
	defer cancel()
	_, err = s.peers.Call(ctx, broker, interbroker.LaneMarkers, ClaimsCall, q, &claims)
	return claims, err
}

func (s *Sweeper) abort(ctx context.Context, x replica.OpenTransaction) {
	ctx, cancel := context.WithTimeout(ctx, s.local.cfg.RequestTimeout)
	defer cancel()
	log := s.log.With("topic", x.Topic, "partition", x.Partition, "producer_id", x.ProducerID, "first_offset", x.First)
	if err := s.partitions.Abort(ctx, x); err != nil { // usually it has just ended; otherwise the next sweep finds it
		log.Debug("an unclaimed transaction was not aborted", "error", err)
		return
	}
	log.Warn("aborted a transaction that its coordinator has forgotten")
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.aborted) == maxReported {
		s.aborted = slices.Delete(s.aborted, 0, 1)
	}
	s.aborted = append(s.aborted, adminrpc.ForgottenTransaction{
		Topic: x.Topic, Partition: x.Partition, ProducerID: x.ProducerID, FirstOffset: x.First, Aborted: time.Now().UTC(), //nolint:forbidigo // a date
	})
}

// Aborted returns the transactions that were aborted recently, oldest first.
func (s *Sweeper) Aborted() []adminrpc.ForgottenTransaction {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.aborted), func(x adminrpc.ForgottenTransaction) bool { return time.Since(x.Aborted) > reportFor })
}
