package restore

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/replication/mirror/source"
)

// unlimited is the room of a broker that reports none.
const unlimited = math.MaxInt64 / 2

func dialerOf(c *clusterclient.Cluster) func(id int) kmsg.Requestor {
	return func(id int) kmsg.Requestor { return c.Broker(int32(id)) }
}

// need returns the room that a replica takes, with its indexes.
func (p *partition) need() int64 {
	if p.end == 0 {
		return 0
	}
	return p.local + p.local/100 + 16<<10
}

// checkRoom fails unless each replica fits on its broker, because a full disk refuses every producer. If the controller might
// place the new partitions so that they do not, checkRoom assigns them.
func (r *run) checkRoom(ctx context.Context) error {
	room, err := r.askRoom(ctx)
	if err != nil {
		return err
	}
	unplaced, err := r.chargePlaced(ctx, room)
	if err != nil {
		return err
	}
	var oneCopy int64
	for _, p := range unplaced {
		oneCopy += p.need()
	}
	live, _ := takingReplicas(r.state.Image)
	if oneCopy == 0 || !slices.ContainsFunc(live, func(b *metadata.Broker) bool { return room[b.ID] < oneCopy }) {
		return nil
	}
	placed, err := place(r.state, room, unplaced)
	if err != nil {
		return err
	}
	for _, t := range r.unfinished() {
		t.Assignment = nil
		for _, p := range t.parts {
			if replicas := placed[p]; replicas != nil {
				t.Assignment = append(t.Assignment, replicas)
			} else {
				t.Assignment = append(t.Assignment, r.replicasOf(p))
			}
		}
	}
	return nil
}

// askRoom returns the bytes that the restore may put on each broker.
func (r *run) askRoom(ctx context.Context) (map[int32]int64, error) {
	room := map[int32]int64{}
	var live []int32
	for b := range r.state.Image.Brokers() {
		if room[b.ID] = unlimited; !b.Fenced {
			live = append(live, b.ID)
		}
	}
	for _, report := range adminclient.AskReports(ctx, live, dialerOf(r.cluster)) {
		s := report.Space
		if !s.IsKnown() {
			continue
		}
		// The margin keeps the brake from stopping a restore that was planned to fit.
		if room[report.Broker] = max(0, s.Free-s.Floor-reserveOf(s.Floor)*3/2); s.Full {
			room[report.Broker] = 0
		}
	}
	return room, nil
}

// replicasOf returns the brokers of a partition that this restore has already created, or nil.
func (r *run) replicasOf(p *partition) []int32 {
	if ours, exists := r.state.Image.Topic(p.topic.Name); exists && int(p.number) < len(ours.Partitions) {
		return ours.Partitions[p.number].Replicas
	}
	return nil
}

// chargePlaced takes from room what the partitions that exist still lack, and returns the other partitions.
func (r *run) chargePlaced(ctx context.Context, room map[int32]int64) (unplaced []*partition, _ error) {
	held, err := r.heldBytes(ctx)
	if err != nil {
		return nil, err
	}
	for _, t := range r.unfinished() {
		for _, p := range t.parts {
			replicas, lacks := r.replicasOf(p), p.need()-held[p.key()].Offset
			if replicas == nil {
				unplaced = append(unplaced, p)
			}
			if held[p.key()].Offset >= p.local {
				continue
			}
			for _, id := range replicas {
				if room[id] < lacks {
					return nil, fmt.Errorf("%v needs up to %s more on broker %d, which has room for %s above %s; make room, or delete the unfinished topics and repeat the command",
						p.key(), humanize.Bytes(lacks), id, humanize.Bytes(room[id]), settings.DiskFloor)
				}
				room[id] -= lacks
			}
		}
	}
	return unplaced, nil
}

// heldBytes returns the sizes of the partitions that this restore has already created.
func (r *run) heldBytes(ctx context.Context) (map[source.Key]source.Offset, error) {
	var begun []*metadata.Topic
	for _, t := range r.unfinished() {
		if ours, exists := r.state.Image.Topic(t.Name); exists {
			begun = append(begun, ours)
		}
	}
	if len(begun) == 0 {
		return nil, nil
	}
	return clusterclient.Get(ctx, r.cluster, func(ctx context.Context) (map[source.Key]source.Offset, error) {
		led, err := r.cluster.LocateAll(ctx, source.AnyBroker, begun)
		if err != nil {
			return nil, err
		}
		sizes := r.cluster.Reader().Sizes(ctx, led)
		return sizes, source.AnyError(sizes)
	})
}
