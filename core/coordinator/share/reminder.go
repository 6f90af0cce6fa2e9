package share

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/sleep"
)

// ResumeCall is the name under which a coordinator reminds a leader of dead letters.
const ResumeCall = "share.resume"

const (
	// reminderInterval is the time between two rounds of reminders, and the longest that a round waits for a leader.
	reminderInterval = 5 * time.Second
	// reminderGroups bounds the groups in one call.
	reminderGroups = 100
)

// Reminder runs beside a coordinator, and tells the leaders of partitions which groups have dead letters to write there.
// Otherwise a new leader would not learn of them until a member fetches.
type Reminder struct {
	Self    int32
	Local   *Manager
	Peers   interbroker.Caller
	Waiting func(context.Context) []statestore.Waiting
	Leader  func(statestore.Key) int32 // negative if there is none
	Log     *slog.Logger
}

// Run reminds the leaders until ctx ends.
func (r Reminder) Run(ctx context.Context) error {
	for sleep.For(ctx, reminderInterval) {
		r.round(ctx)
	}
	return nil
}

func (r Reminder) round(ctx context.Context) {
	byLeader := r.byLeader(r.Waiting(ctx))
	ctx, cancel := context.WithTimeout(ctx, reminderInterval)
	defer cancel()
	var calls sync.WaitGroup
	defer calls.Wait()
	for leader, waiting := range byLeader {
		calls.Go(func() {
			for some := range slices.Chunk(waiting, reminderGroups) {
				if err := r.remind(ctx, leader, some); err != nil {
					r.Log.Debug("cannot remind a leader of dead letters; retrying in the next round", "broker", leader, "error", err)
					return
				}
			}
		})
	}
}

func (r Reminder) byLeader(all []statestore.Waiting) map[int32][]statestore.Waiting {
	byLeader := map[int32][]statestore.Waiting{}
	for _, w := range all {
		partitions := map[int32][]statestore.Key{}
		for _, key := range w.Partitions {
			if leader := r.Leader(key); leader >= 0 {
				partitions[leader] = append(partitions[leader], key)
			}
		}
		for leader, keys := range partitions {
			byLeader[leader] = append(byLeader[leader], statestore.Waiting{Group: w.Group, Partitions: keys})
		}
	}
	return byLeader
}

func (r Reminder) remind(ctx context.Context, leader int32, waiting []statestore.Waiting) (err error) {
	if leader == r.Self {
		_, err = r.Local.Resume(ctx, waiting)
	} else {
		_, err = r.Peers.Call(ctx, leader, "share-ends", ResumeCall, waiting, new(struct{}))
	}
	return err
}

// Resume answers ResumeCall. It loads the queues that this broker leads, which starts their couriers.
func (m *Manager) Resume(_ context.Context, waiting []statestore.Waiting) (struct{}, error) {
	for _, w := range waiting {
		m.mu.Lock()
		g := m.enter(w.Group)
		m.mu.Unlock()
		g.resume(w.Partitions)
		m.mu.Lock()
		m.leave(g)
		m.mu.Unlock()
	}
	return struct{}{}, nil
}

func (g *group) resume(partitions []statestore.Key) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, key := range partitions {
		// A queue that knows of no dead letters may have lost its lease, which a save reveals.
		if q, err := g.leading(key, true); err == nil && q.loaded && q.courier == nil {
			q.changed()
		}
	}
	g.startWriter()
}
