package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/cluster/balance"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/backup/clusterclient"
)

// takingReplicas returns the brokers that are not cordoned, in the order of their ids.
func takingReplicas(img *metadata.Image) (live, down []*metadata.Broker) {
	for _, b := range slices.SortedFunc(img.Brokers(), func(a, b *metadata.Broker) int { return cmp.Compare(a.ID, b.ID) }) {
		switch {
		case img.BrokerConfig(b.ID, nil).Cordoned():
		case b.Fenced || b.InControlledShutdown:
			down = append(down, b)
		default:
			live = append(live, b)
		}
	}
	return live, down
}

// placer assigns partitions to brokers that have room for them.
type placer struct {
	state      clusterclient.State
	live, down []*metadata.Broker
	// tight fills the emptiest disks first. Otherwise the brokers get equal numbers of replicas, as far as they have room.
	tight bool

	room            map[int32]int64
	replicas, leads map[int32]int
	sets            map[int16][][]int32 // for consensus topics, by replication factor
}

// place returns the brokers of each partition, the leader first.
func place(state clusterclient.State, room map[int32]int64, partitions []*partition) (placed map[*partition][]int32, err error) {
	slices.SortStableFunc(partitions, func(a, b *partition) int { return cmp.Compare(b.need(), a.need()) })
	for _, tight := range []bool{false, true} {
		p := &placer{state: state, tight: tight, room: maps.Clone(room), replicas: map[int32]int{}, leads: map[int32]int{}, sets: map[int16][][]int32{}}
		p.live, p.down = takingReplicas(state.Image)
		if placed, err = p.placeAll(partitions); err == nil {
			break
		}
	}
	return placed, err
}

func (p *placer) placeAll(partitions []*partition) (map[*partition][]int32, error) {
	placed := make(map[*partition][]int32, len(partitions))
	for _, each := range partitions {
		brokers := p.fittingSet(each)
		if brokers == nil {
			brokers = p.fittingBrokers(each)
		}
		if brokers == nil {
			return nil, p.noRoom(each)
		}
		placed[each] = brokers
		p.leads[brokers[0]]++
		for _, id := range brokers {
			p.room[id] -= each.need()
			p.replicas[id]++
		}
	}
	return placed, nil
}

// fittingSet keeps a consensus topic on the few replica sets that the controller would use, because each costs its brokers a group.
func (p *placer) fittingSet(each *partition) (best []int32) {
	t := each.topic
	if p.tight || p.state.Config(t.Name).With(t.Settings).Replication() == metadata.InSyncReplicas {
		return nil
	}
	if _, known := p.sets[t.Replicas]; !known {
		var brokers []balance.Broker
		for _, b := range p.live {
			brokers = append(brokers, balance.Broker{ID: b.ID, Rack: b.Rack, Accepts: true})
		}
		var inUse []balance.Set
		for l := range p.state.Image.Loglets() {
			inUse = append(inUse, balance.Set{Replicas: l.Brokers(), Partitions: l.Partitions})
		}
		p.sets[t.Replicas] = balance.Sets(brokers, int(t.Replicas), inUse)
	}
	for _, set := range p.sets[t.Replicas] {
		fits := !slices.ContainsFunc(set, func(id int32) bool { return p.room[id] < each.need() })
		if fits && (best == nil || p.leads[set[0]] < p.leads[best[0]]) {
			best = set
		}
	}
	return best
}

// fittingBrokers spreads a partition over the racks that have room. Brokers that are down get only the replicas that exceed the
// live ones.
func (p *placer) fittingBrokers(each *partition) (chosen []int32) {
	factor, racks := int(each.topic.Replicas), map[string]int{}
	left := slices.DeleteFunc(slices.Clone(p.live), func(b *metadata.Broker) bool { return p.room[b.ID] < each.need() })
	if len(left) == 0 || len(left) < min(factor, len(p.live)) {
		return nil
	}
	for len(chosen) < factor && len(left) > 0 {
		best := slices.MinFunc(left, func(a, b *metadata.Broker) int {
			byRack, byRoom := cmp.Compare(racks[a.Rack], racks[b.Rack]), cmp.Compare(p.room[b.ID], p.room[a.ID])
			if p.tight {
				return cmp.Or(byRack, byRoom)
			}
			return cmp.Or(byRack, cmp.Compare(p.replicas[a.ID], p.replicas[b.ID]), byRoom)
		})
		racks[best.Rack]++
		chosen, left = append(chosen, best.ID), slices.DeleteFunc(left, func(b *metadata.Broker) bool { return b == best })
	}
	slices.SortStableFunc(chosen, func(a, b int32) int { return cmp.Compare(p.leads[a], p.leads[b]) })
	for _, b := range p.down[:min(len(p.down), factor-len(chosen))] {
		chosen = append(chosen, b.ID)
	}
	return chosen
}

func (p *placer) noRoom(each *partition) error {
	var left []string
	for _, b := range p.live {
		if room := p.room[b.ID]; room < unlimited/2 {
			left = append(left, fmt.Sprintf("%s on broker %d", humanize.Bytes(room), b.ID))
		}
	}
	return fmt.Errorf("%v needs up to %s on %s, but beside any larger partitions, the room above %s is %s; make room, or restore fewer topics",
		each.key(), humanize.Bytes(each.need()), humanize.Plural(each.topic.Replicas, "broker"), settings.DiskFloor, strings.Join(left, ", "))
}
