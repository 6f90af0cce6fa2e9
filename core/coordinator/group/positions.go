package group

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/grouplag"
)

// Position is how far a group has consumed.
type Position struct {
	Group    string
	Share    bool
	Members  int
	Offsets  []Committed // in no particular order
	Assigned []string    // the topics that its members read, sorted
}

// entries measures the position against the limit of Positions.
func (p Position) entries() int {
	n := max(len(p.Offsets), len(p.Assigned))
	for _, o := range p.Offsets {
		n += len(o.Finished)
	}
	return n
}

// Committed is a group's offset in one partition. For a share group it is the start offset.
type Committed struct {
	Topic     string
	Partition int32
	grouplag.Position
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
			left -= g.entries()
		}
		all = append(all, some...)
	}
	return all, err
}

func (m *machine) positions(img *metadata.Image, room int) (all []Position, fits bool) {
	for id, layers := range m.groups.byID {
		var p Position
		if g, ok := layers[0].group.(*shareGroup); ok {
			p = g.position(img)
		} else {
			p = Position{Group: id, Members: layers[0].size(), Offsets: m.committedOffsets(id, img)}
		}
		p.Assigned = assignedTopics(layers[0].group, img)
		if room -= p.entries(); room < 0 {
			return nil, false
		}
		all = append(all, p)
	}
	return all, true
}

func (m *machine) committedOffsets(id string, img *metadata.Image) []Committed {
	all := make([]Committed, 0, len(m.offsets.committed[id]))
	for tp, o := range m.offsets.committed[id] {
		if o.offset >= 0 && !isOrphan(o, groupPartition{id, tp}, img) {
			all = append(all, Committed{tp.topic, tp.partition, grouplag.Position{Offset: o.offset}})
		}
	}
	return all
}

func (g *shareGroup) position(img *metadata.Image) Position {
	out := Position{Group: g.id, Share: true, Members: g.size(), Offsets: make([]Committed, 0, len(g.progress))}
	for key, p := range g.states(img) {
		if topic, ok := img.TopicByID(key.Topic); ok && p.Start != statestore.NoStart {
			out.Offsets = append(out.Offsets, Committed{topic.Name, key.Partition, p.Position()})
		}
	}
	return out
}

func (g *classicGroup) size() int  { return len(g.members) }
func (c *consumerGroup) size() int { return len(c.members) }
