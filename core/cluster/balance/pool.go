package balance

import (
	"cmp"
	"slices"
)

// pool holds what brokers can pass to each other: replicas or leaderships.
type pool struct {
	order []int // the brokers that take part, the least loaded first
	may   func(p *part, from, to int) bool
	pass  func(p *part, from, to int)

	held [][]*part // by broker
	// next is where the search of a broker's partitions continues, so that it does not read the same misses again.
	next []int
	// blocked marks the pairs of brokers for which a search failed. Later passes can make a mark wrong, so level ends
	// only after a sweep that began without marks.
	blocked []bool
}

func (l *layout) newPool(may func(p *part, from, to int) bool, pass func(p *part, from, to int)) *pool {
	n := len(l.ids)
	return &pool{order: slices.Clone(l.open), may: may, pass: pass, held: make([][]*part, n), next: make([]int, n), blocked: make([]bool, n*n)}
}

// fill replaces the pool's contents with the replicas that the filter selects among the partitions of these topics.
func (o *pool) fill(selects filter, topics ...[]*part) {
	for b := range o.held {
		o.held[b], o.next[b] = o.held[b][:0], 0
	}
	for _, parts := range topics {
		for _, p := range parts {
			for _, b := range p.replicas {
				if !p.pinned && selects(p, b) {
					o.held[b] = append(o.held[b], p)
				}
			}
		}
	}
}

// find reports whether one broker has something that it may pass to another, and leaves next[from] at it.
func (o *pool) find(from, to int) bool {
	pair, held := from*len(o.held)+to, o.held[from]
	if o.blocked[pair] {
		return false
	}
	for i := range held {
		if at := (o.next[from] + i) % len(held); o.may(held[at], from, to) {
			o.next[from] = at
			return true
		}
	}
	o.blocked[pair] = true
	return false
}

// shift passes on what find has just found.
func (o *pool) shift(from, to int) {
	held, at := o.held[from], o.next[from]
	p := held[at]
	held[at] = held[len(held)-1]
	o.held[from], o.held[to] = held[:len(held)-1], append(o.held[to], p)
	o.next[from]++
	o.pass(p, from, to)
}

// level evens out load, which the pool's pass function must keep up to date, and reports whether it changed anything.
// tie decides between equally loaded brokers.
func (o *pool) level(load, tie []int32) (changed bool) {
	sorted := func() bool {
		o.sort(load, tie)
		return true
	}
	for progress := true; progress; changed = changed || progress {
		clear(o.blocked)
		progress = false
		for sorted() && o.passDirectly(load) {
			progress = true
		}
		for sorted() && o.passAlongChain(load) {
			progress = true
		}
	}
	return changed
}

func (o *pool) sort(load, tie []int32) {
	slices.SortFunc(o.order, func(a, b int) int {
		if load[a] != load[b] {
			return cmp.Compare(load[a], load[b])
		}
		return cmp.Or(cmp.Compare(tie[a], tie[b]), cmp.Compare(a, b))
	})
}

// unevenPair returns the first pair of brokers whose loads differ by two or more and that satisfies ok. It prefers the
// most loaded giver, and then the least loaded taker.
func (o *pool) unevenPair(load []int32, ok func(from, to int) bool) (from, to int, found bool) {
	for _, from := range slices.Backward(o.order) {
		for _, to := range o.order {
			if load[from]-load[to] < 2 {
				break
			}
			if ok(from, to) {
				return from, to, true
			}
		}
	}
	return 0, 0, false
}

func (o *pool) passDirectly(load []int32) bool {
	from, to, found := o.unevenPair(load, o.find)
	if found {
		o.shift(from, to)
	}
	return found
}

// passAlongChain relieves a broker through others, each of which takes one and gives one. It searches breadth first.
// A broker that a more loaded giver reached in vain is of no use to the next.
func (o *pool) passAlongChain(load []int32) bool {
	reached, giver := make([]bool, len(o.held)), make([]int, len(o.held))
	for _, first := range slices.Backward(o.order) {
		if load[first]-load[o.order[0]] < 2 {
			break
		}
		if reached[first] {
			continue
		}
		reached[first] = true
		for queue := []int{first}; len(queue) > 0; queue = queue[1:] {
			for _, to := range o.order {
				if reached[to] || !o.find(queue[0], to) {
					continue
				}
				reached[to], giver[to], queue = true, queue[0], append(queue, to)
				if load[first]-load[to] >= 2 && o.shiftChain(first, to, giver) {
					return true
				}
			}
		}
	}
	return false
}

// shiftChain passes along the chain from first to last, beginning at its end. If one pass rules out another, it
// takes all of them back.
func (o *pool) shiftChain(first, last int, giver []int) bool {
	if last == first {
		return true
	}
	from := giver[last]
	if !o.find(from, last) {
		return false
	}
	o.shift(from, last)
	if o.shiftChain(first, from, giver) {
		return true
	}
	o.next[last] = len(o.held[last]) - 1
	o.shift(last, from)
	return false
}
