package balance

import "slices"

// layout is an assignment that is being improved. Brokers, racks and topics are numbered from 0.
type layout struct {
	ids     []int32 // by broker
	racks   []int   // by broker
	accepts []bool  // by broker
	open    []int   // the brokers that accept replicas
	parts   []part
	topics  [][]*part

	replicas, leaders tally
}

// part is a partition in a layout.
type part struct {
	topic    int
	pinned   bool
	anchored bool  // only its followers may move
	replicas []int // the preferred leader first
	home     []int // the replicas before the plan
}

func (p *part) on(broker int) bool { return slices.Contains(p.replicas, broker) }

// A filter selects the replicas that a step may change.
type filter func(p *part, broker int) bool

func anyPartition(*part, int) bool { return true }

// isNew selects the replicas that the plan creates anyway. Creating one elsewhere costs no further move.
func isNew(p *part, broker int) bool { return !slices.Contains(p.home, broker) }

// isMoved selects the partitions that have a new replica.
func isMoved(p *part, _ int) bool {
	return slices.ContainsFunc(p.replicas, func(b int) bool { return isNew(p, b) })
}

// tally counts replicas or leaderships by broker.
type tally struct {
	total   []int32
	byTopic []int32 // one row like total for each topic
}

func newTally(brokers, topics int) tally {
	return tally{make([]int32, brokers), make([]int32, brokers*topics)}
}

func (t *tally) of(topic int) []int32 { return t.byTopic[topic*len(t.total):][:len(t.total)] }

func (t *tally) add(topic, broker int, n int32) {
	t.total[broker] += n
	t.of(topic)[broker] += n
}

func (t *tally) shift(topic, from, to int) {
	t.add(topic, from, -1)
	t.add(topic, to, 1)
}

// keepsTopicEven reports whether a shift leaves the topic at least as evenly spread as it is.
func (t *tally) keepsTopicEven(topic, from, to int) bool { return t.of(topic)[from] > t.of(topic)[to] }

// unevenness returns the sums of the squared counts, in total and by topic. They are lowest when the counts are equal.
func (t *tally) unevenness() []int64 {
	sums := make([]int64, 2)
	for i, counts := range [][]int32{t.total, t.byTopic} {
		for _, n := range counts {
			sums[i] += int64(n) * int64(n)
		}
	}
	return sums
}

// numbering gives each key the next free number.
type numbering[K comparable] map[K]int

func (m numbering[K]) of(key K) int {
	n, ok := m[key]
	if !ok {
		n = len(m)
		m[key] = n
	}
	return n
}

func newLayout(brokers []Broker, partitions []Partition) *layout {
	l := &layout{parts: make([]part, len(partitions))}
	numbers, racks, topics := numbering[int32]{}, numbering[string]{}, numbering[string]{}
	number := func(b Broker) int {
		n := numbers.of(b.ID)
		if n == len(l.ids) {
			l.ids, l.racks, l.accepts = append(l.ids, b.ID), append(l.racks, racks.of(b.Rack)), append(l.accepts, b.Accepts)
			if b.Accepts {
				l.open = append(l.open, n)
			}
		}
		return n
	}
	for _, b := range brokers {
		number(b)
	}
	for n, given := range partitions {
		p := &l.parts[n]
		p.topic, p.pinned, p.home = topics.of(given.Topic), given.Pinned, make([]int, len(given.Replicas))
		for i, id := range given.Replicas {
			p.home[i] = number(Broker{ID: id}) // a broker that was not listed accepts nothing
		}
		p.replicas = slices.Clone(p.home)
	}
	l.topics = make([][]*part, len(topics))
	l.replicas, l.leaders = newTally(len(l.ids), len(topics)), newTally(len(l.ids), len(topics))
	for n := range l.parts {
		p := &l.parts[n]
		l.topics[p.topic] = append(l.topics[p.topic], p)
		l.count(p, 1)
	}
	return l
}

// move replaces one replica. The new one takes its position, and so its leadership.
func (l *layout) move(p *part, from, to int) {
	at := slices.Index(p.replicas, from)
	p.replicas[at] = to
	l.replicas.shift(p.topic, from, to)
	if at == 0 {
		l.leaders.shift(p.topic, from, to)
	}
}

// lead makes another replica the preferred leader.
func (l *layout) lead(p *part, from, to int) {
	p.replicas[slices.Index(p.replicas, to)], p.replicas[0] = from, to
	l.leaders.shift(p.topic, from, to)
}

// moves returns how the layout differs from the partitions that it was made of.
func (l *layout) moves(partitions []Partition) (moves []Move) {
	for n := range l.parts {
		p := &l.parts[n]
		if p.replicas[0] == p.home[0] && !isMoved(p, 0) {
			continue
		}
		moves = append(moves, Move{Topic: partitions[n].Topic, Partition: partitions[n].Number, From: partitions[n].Replicas, To: l.idsOf(p)})
	}
	return moves
}

// idsOf returns the broker ids of a partition's replicas.
func (l *layout) idsOf(p *part) []int32 {
	ids := make([]int32, len(p.replicas))
	for i, b := range p.replicas {
		ids[i] = l.ids[b]
	}
	return ids
}

// count adds a partition to the tallies n times.
func (l *layout) count(p *part, n int32) {
	l.leaders.add(p.topic, p.replicas[0], n)
	for _, b := range p.replicas {
		l.replicas.add(p.topic, b, n)
	}
}
