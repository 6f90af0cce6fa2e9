package group

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// assignee is a member as an assignor sees it.
type assignee struct {
	id       string
	instance string // "" for a dynamic member
	// topics is its subscription, shared by members that subscribe to the same topics.
	topics *topicSizes
	// current is its share of the group's last target assignment.
	current partitions
}

// topicSizes maps topics to their partition counts.
type topicSizes map[metadata.UUID]int32

func (t topicSizes) has(p partition) bool { return p.index >= 0 && p.index < t[p.topic] }

// assignor assigns every partition of the topics to one of the members that subscribe to it. Its
// result depends only on its arguments.
type assignor func(members []assignee) map[string]partitions

// assignors holds the assignors that a member may request, by their Kafka names.
var assignors = map[string]assignor{"uniform": assignUniformly, "range": assignRanges}

// assignRanges splits every topic into one range for each subscriber. Members that subscribe to
// the same topics get the same ranges of equally sized topics, as stream joins require.
func assignRanges(members []assignee) map[string]partitions {
	members = slices.Clone(members)
	slices.SortFunc(members, func(a, b assignee) int {
		return cmp.Compare(cmp.Or(a.instance, a.id), cmp.Or(b.instance, b.id)) // a restarted member keeps its place
	})
	given := map[string][]partition{}
	for _, pool := range poolsOf(members) {
		for topic, size := range pool.topics {
			each, extra, next := int(size)/len(pool.members), int(size)%len(pool.members), int32(0)
			for i, m := range pool.members {
				n := each
				if i < extra {
					n++
				}
				for range n {
					given[members[m].id] = append(given[members[m].id], partition{topic, next})
					next++
				}
			}
		}
	}
	return targetsOf(members, given)
}

func targetsOf(members []assignee, given map[string][]partition) map[string]partitions {
	out := make(map[string]partitions, len(members))
	for _, m := range members {
		out[m.id] = newPartitions(given[m.id])
	}
	return out
}

// pool is a set of topics that have the same subscribers.
type pool struct {
	topics  topicSizes
	members []int // indexes
	// held and free are the partitions of those topics, by owner and unowned respectively.
	held map[int][]partition
	free []partition
}

// poolsOf groups the topics by their subscribers. Pools with the fewest subscribers come first.
func poolsOf(members []assignee) []*pool {
	distinct := map[*topicSizes]int{} // numbers the subscriptions
	for _, m := range members {
		if _, ok := distinct[m.topics]; !ok {
			distinct[m.topics] = len(distinct)
		}
	}
	subscribers := map[metadata.UUID][]byte{} // a bit for each distinct subscription
	for sizes, n := range distinct {
		for topic := range *sizes {
			if subscribers[topic] == nil {
				subscribers[topic] = make([]byte, len(distinct)/8+1)
			}
			subscribers[topic][n/8] |= 1 << (n % 8)
		}
	}
	pools := map[string]*pool{}
	for sizes := range distinct {
		for topic, size := range *sizes {
			key := string(subscribers[topic])
			if pools[key] == nil {
				pools[key] = &pool{topics: topicSizes{}, held: map[int][]partition{}}
			}
			pools[key].topics[topic] = size
		}
	}
	for key, p := range pools {
		for i, m := range members {
			if n := distinct[m.topics]; key[n/8]&(1<<(n%8)) != 0 {
				p.members = append(p.members, i)
			}
		}
	}
	return slices.SortedFunc(maps.Values(pools), func(a, b *pool) int {
		return cmp.Or(cmp.Compare(len(a.members), len(b.members)), slices.Compare(a.members, b.members))
	})
}

// maxBalancePasses bounds how often partitions are evened out between members whose subscriptions
// overlap but differ. With identical subscriptions, one pass is enough.
const maxBalancePasses = 16

// assignUniformly gives all members the same number of partitions, to within one and as far as
// their subscriptions allow. It moves as few partitions as possible.
func assignUniformly(members []assignee) map[string]partitions {
	members = slices.Clone(members)
	slices.SortFunc(members, func(a, b assignee) int { return cmp.Compare(a.id, b.id) })
	pools := poolsOf(members)
	load := make([]int, len(members))
	for _, p := range pools {
		p.keep(members, load)
	}
	for _, p := range pools {
		for _, part := range p.free {
			to, _ := p.extremes(load)
			p.held[to] = append(p.held[to], part)
			load[to]++
		}
	}
	for range maxBalancePasses {
		moved := false
		for _, p := range pools {
			moved = p.level(load) || moved
		}
		if !moved || len(pools) == 1 {
			break
		}
	}
	given := map[string][]partition{}
	for _, p := range pools {
		for i, held := range p.held {
			given[members[i].id] = append(given[members[i].id], held...)
		}
	}
	return targetsOf(members, given)
}

// keep leaves the pool's partitions where they are, if that is still allowed.
func (p *pool) keep(members []assignee, load []int) {
	var kept []partition
	taken := map[partition]struct{}{}
	for _, i := range p.members {
		for _, part := range members[i].current {
			if _, twice := taken[part]; twice || !p.topics.has(part) {
				continue
			}
			taken[part] = struct{}{}
			p.held[i] = append(p.held[i], part)
			load[i]++
			kept = append(kept, part)
		}
	}
	all := make([]partition, 0, len(kept))
	for topic, size := range p.topics {
		for index := range size {
			if _, ok := taken[partition{topic, index}]; !ok {
				all = append(all, partition{topic, index})
			}
		}
	}
	p.free = newPartitions(all)
}

// extremes returns the least loaded member, and the most loaded member that holds a partition
// of this pool, or -1 if none does.
func (p *pool) extremes(load []int) (least, most int) {
	least, most = -1, -1
	fewest, greatest := math.MaxInt, -1
	for _, i := range p.members {
		if load[i] < fewest {
			least, fewest = i, load[i]
		}
		if load[i] > greatest && len(p.held[i]) > 0 {
			most, greatest = i, load[i]
		}
	}
	return least, most
}

// level moves the pool's partitions until no move would make its members' loads more even.
func (p *pool) level(load []int) (moved bool) {
	for {
		to, from := p.extremes(load)
		if from < 0 || load[from]-load[to] < 2 {
			return moved
		}
		last := len(p.held[from]) - 1
		p.held[to] = append(p.held[to], p.held[from][last])
		p.held[from] = p.held[from][:last]
		load[from]--
		load[to]++
		moved = true
	}
}
