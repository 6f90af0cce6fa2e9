package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
)

const (
	// pollInterval is how often the membership is polled.
	pollInterval = time.Second
	// pollRetry is the pause after a failed poll, and the minimum between two polls.
	pollRetry = 50 * time.Millisecond
)

// Roster maps replicas of the metadata log to brokers. A replica never changes its broker, so
// an entry may be missing but is never wrong.
type Roster struct {
	client  consensus.Client
	log     *slog.Logger
	brokers atomic.Pointer[map[uint64]int32]
	members atomic.Pointer[consensus.Membership]
	refresh chan struct{} // capacity 1; requests an early poll
}

// NewRoster returns a roster that is empty until it runs.
func NewRoster(client consensus.Client, log *slog.Logger) *Roster {
	r := &Roster{client: client, log: log.With("component", "members"), refresh: make(chan struct{}, 1)}
	r.brokers.Store(&map[uint64]int32{})
	r.members.Store(&consensus.Membership{})
	return r
}

// Members returns the membership as of the last poll. It must not be changed.
func (r *Roster) Members() consensus.Membership { return *r.members.Load() }

// Leader returns the broker whose replica leads the metadata log.
func (r *Roster) Leader() (id int32, ok bool) {
	l, _ := r.client.LeaderFor(consensus.Metadata)
	if l.Leader == consensus.NoLeader {
		return -1, false
	}
	return r.broker(l.Leader)
}

// broker returns the broker of a replica.
func (r *Roster) broker(replica uint64) (id int32, ok bool) {
	if id, ok = (*r.brokers.Load())[replica]; !ok {
		r.Refresh()
	}
	return id, ok
}

// Refresh requests an early poll of the membership. It never blocks.
func (r *Roster) Refresh() {
	select {
	case r.refresh <- struct{}{}:
	default: // a poll is already pending
	}
}

// Run keeps the roster current. It returns nil when ctx ends, and ErrRemoved if this node's
// replica is removed.
func (r *Roster) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		lead, changed := r.client.LeaderFor(consensus.Metadata)
		if lead.Role == consensus.Removed {
			return ErrRemoved
		}
		pause := pollInterval
		if err := r.poll(ctx); err != nil {
			r.log.Debug("membership is not known", "error", err)
			pause = pollRetry
		}
		r.awaitNextPoll(ctx, pause, changed)
	}
	return nil
}

// ErrRemoved is returned when this node's replica is no longer a member.
var ErrRemoved = errors.New("this node's replica of the metadata log was removed from the cluster")

func (r *Roster) poll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pollInterval)
	defer cancel()
	now, err := r.client.Members(ctx, consensus.Metadata)
	if err != nil {
		return fmt.Errorf("get the members: %w", err)
	}
	old := *r.brokers.Load()
	next := make(map[uint64]int32, len(old))
	for _, list := range [][]consensus.Member{now.Members, now.Outgoing} {
		for _, member := range list {
			next[member.ReplicaID] = member.BrokerID
		}
	}
	if len(next) > 0 { // a joining replica knows no members at first
		r.brokers.Store(&next)
		r.members.Store(&now)
	}
	return nil
}

// awaitNextPoll waits for d or a change of leadership. Refresh shortens the wait to pollRetry.
func (r *Roster) awaitNextPoll(ctx context.Context, d time.Duration, changed <-chan struct{}) {
	least, most := time.NewTimer(min(d, pollRetry)), time.NewTimer(d)
	defer least.Stop()
	defer most.Stop()
	select {
	case <-changed:
		return
	case <-ctx.Done():
		return
	case <-least.C:
	}
	select {
	case <-r.refresh:
	case <-changed:
	case <-most.C:
	case <-ctx.Done():
	}
}
