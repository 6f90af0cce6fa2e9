package repair

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/adminrpc"
)

const (
	maxRunning = 4  // orders at a time
	maxOrders  = 32 // including finished ones
	// orderLease is how long an order runs after its progress was last asked for. Interrupting the command thus ends it.
	orderLease = time.Minute
)

var errUnattended = errors.New("the scrub was abandoned, because no client asked for its progress")

// Orders runs the scrubs that operators ask for.
type Orders struct {
	*shared
	repairer *Repairer
	queue    chan *order

	mu      sync.Mutex
	orders  []*order // oldest first
	running int
	lastID  int64
}

type order struct {
	adminrpc.ScrubOrder

	// Guarded by Orders.mu. Done means only that the reading has ended.
	adminrpc.Scrub
	asked time.Time
}

// Start begins a scrub. The error is a *protocol.Error.
func (q *Orders) Start(what adminrpc.ScrubOrder) (adminrpc.Scrub, error) {
	o := &order{ScrubOrder: what, asked: time.Now()}
	for _, own := range q.replicasOf(what) {
		o.Replicas++
		o.Bytes += own.Log.Size()
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.running == maxRunning {
		return adminrpc.Scrub{}, protocol.Errorf(protocol.PolicyViolation, "%d scrubs are already running; wait until one has ended", maxRunning)
	}
	if len(q.orders) == maxOrders {
		i := slices.IndexFunc(q.orders, func(o *order) bool { return o.Done })
		q.orders = slices.Delete(q.orders, i, i+1)
	}
	o.ID = max(q.lastID+1, o.asked.UnixMilli()) // not reused after a restart
	q.orders, q.running, q.lastID = append(q.orders, o), q.running+1, o.ID
	q.queue <- o
	return o.Scrub, nil
}

func (q *Orders) replicasOf(what adminrpc.ScrubOrder) (replicas []Replica) {
	for _, id := range slices.SortedFunc(q.broker.IDs(), ID.compare) {
		if own, ok := q.broker.Replica(id); ok && what.Covers(own.Topic, id.Partition) {
			replicas = append(replicas, own)
		}
	}
	return replicas
}

// Describe returns the progress of a scrub, and what has become of the damage. The error is a *protocol.Error.
func (q *Orders) Describe(id int64) (adminrpc.Scrub, error) {
	o, ok := q.attend(id)
	if !ok {
		return adminrpc.Scrub{}, protocol.Errorf(protocol.InvalidRequest, "scrub %d is unknown, perhaps because the broker has restarted; start another", id)
	}
	s, left := o.Scrub, q.repairer.List(o.Topic)
	s.Done = s.Done && !slices.ContainsFunc(left, func(d adminrpc.Damage) bool { return d.State == adminrpc.Repairing })
	s.Unrepaired, s.Damage = len(left), slices.Clone(left[:min(len(left), adminrpc.MaxRanges)])
	for _, found := range o.Damage {
		if !slices.ContainsFunc(left, func(d adminrpc.Damage) bool { return d.Overlaps(found.PartitionRange) }) {
			found.State = adminrpc.Repaired
			s.Damage = append(s.Damage, found)
		}
	}
	s.Found = max(s.Found, len(s.Damage))
	return s, nil
}

// attend renews an order's lease and returns a copy.
func (q *Orders) attend(id int64) (order, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, o := range q.orders {
		if o.ID == id {
			o.asked = time.Now()
			return *o, true
		}
	}
	return order{}, false
}

func (q *Orders) run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-q.queue:
			wg.Go(func() { q.carryOut(ctx, o) })
		}
	}
}

func (q *Orders) carryOut(ctx context.Context, o *order) {
	var failed error
	for _, own := range q.replicasOf(o.ScrubOrder) {
		q.repairer.retry(own.ID)
		err := q.scrub(own, 0, own.Log.End(), func(step log.Scrubbed) error {
			err := q.note(o, own, step)
			sleep.For(ctx, min(timeFor(step.Bytes, o.BytesPerSecond), orderLease))
			return cmp.Or(err, ctx.Err())
		})
		failed = cmp.Or(failed, err)
		if ctx.Err() != nil || errors.Is(err, errUnattended) {
			break
		}
		q.mu.Lock()
		o.ReplicasRead++
		q.mu.Unlock()
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	o.Done, q.running = true, q.running-1
	if failed = cmp.Or(failed, ctx.Err()); failed != nil {
		o.Error = failed.Error()
	}
}

func (q *Orders) note(o *order, own Replica, step log.Scrubbed) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	o.BytesRead += step.Bytes
	if step.Damage != nil {
		o.Found++
		if o.Found <= adminrpc.MaxRanges {
			o.Damage = append(o.Damage, q.describe(own, *step.Damage))
		}
	}
	if time.Since(o.asked) > orderLease {
		return errUnattended
	}
	return nil
}
