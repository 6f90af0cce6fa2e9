package group

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/coordinator/share/progress"
	"github.com/quorate/quorate/protocol"
)

// Position is how far a group has consumed.
type Position struct {
	Group   string
	Share   bool
	Members int
	Offsets []Committed // in no particular order
}

// Committed is a group's offset in one partition. For a share group it is the start offset.
type Committed struct {
	Topic     string
	Partition int32
	Offset    int64
	Finished  int64 // offsets after Offset that a share group has accepted or archived
}

// Positions returns the groups that this broker coordinates, with at most limit offsets in all. After an error the
// result lacks some groups. It does not wait for replication, so it may include a commit that is still in progress.
func (c *Coordinator) Positions(ctx context.Context, limit int) (all []Position, err error) {
	img, left := c.images.Current(), limit
	for _, p := range c.shards.Partitions() {
		room := left
		some, failure := coordinator.Do(ctx, c.shards, p, "", func(m *machine, _ *coordinator.Turn, r coordinator.Reply[[]Position]) {
			if some, fits := m.positions(img, room); fits {
				r.Send(some)
			} else {
				r.Fail(fmt.Errorf("its groups have more than %d committed offsets", limit))
			}
		})
		switch code := protocol.CodeOf(failure); {
		case code == protocol.CoordinatorLoadInProgress:
			err = errors.New("it is still loading its groups")
		case failure != nil && code != protocol.NotCoordinator: // otherwise another broker has them
			err = failure
		}
		for _, g := range some {
			left -= len(g.Offsets)
		}
		all = append(all, some...)
	}
	return all, err
}

func (m *machine) positions(img *metadata.Image, room int) (all []Position, fits bool) {
	for id, layers := range m.groups.byID {
		if g, ok := layers[0].group.(*shareGroup); ok {
			if room -= len(g.progress); room < 0 {
				return nil, false
			}
			all = append(all, g.position(img))
			continue
		}
		committed := m.offsets.committed[id]
		if room -= len(committed); room < 0 {
			return nil, false
		}
		g := Position{Group: id, Members: layers[0].size(), Offsets: make([]Committed, 0, len(committed))}
		for tp, o := range committed {
			if o.offset >= 0 && !isOrphan(o, tp.topic, img) {
				g.Offsets = append(g.Offsets, Committed{Topic: tp.topic, Partition: tp.partition, Offset: o.offset})
			}
		}
		all = append(all, g)
	}
	return all, true
}

func (g *shareGroup) position(img *metadata.Image) Position {
	out := Position{Group: g.id, Share: true, Members: g.size(), Offsets: make([]Committed, 0, len(g.progress))}
	for key, p := range g.progress {
		if topic, ok := img.TopicByID(key.Topic); ok && p.Start != progress.NoStart {
			finished := progress.MaxOffset - p.Start - p.Lag(progress.MaxOffset)
			out.Offsets = append(out.Offsets, Committed{topic.Name, key.Partition, p.Start, finished})
		}
	}
	return out
}

func (g *classicGroup) size() int  { return len(g.members) }
func (c *consumerGroup) size() int { return len(c.members) }
