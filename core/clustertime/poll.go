package clustertime

import (
	"slices"
	"sync"
	"time"
)

// memory is how long the clock of a silent node still limits Span.Latest. Otherwise a clock that is ahead would date
// everything while another of three nodes restarts.
const memory = time.Hour

// Poll derives the cluster's time from the nodes' clocks. Its methods may be called concurrently.
type Poll struct {
	session time.Duration

	mu       sync.Mutex
	readings map[int32]reading
}

type reading struct {
	wall     time.Time
	received time.Time // for its monotonic reading
}

// NewPoll returns an empty poll. A node that has been silent for longer than session does not advance the time.
func NewPoll(session time.Duration) *Poll {
	return &Poll{session: session, readings: map[int32]reading{}}
}

// Hear records a node's clock.
func (p *Poll) Hear(node int32, wall time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readings[node] = reading{wall, time.Now()}
}

// Span returns the time of a cluster. nodes must list each of its nodes once, whether it has been heard or not.
func (p *Poll) Span(nodes []int32) (s Span) {
	current, remembered := p.clocks(nodes)
	majority := len(nodes)/2 + 1
	if len(current) >= majority {
		s.Earliest = current[len(current)-majority]
	}
	if len(remembered) > 0 {
		s.Latest = remembered[min(majority, len(remembered))-1]
	}
	return s
}

// clocks returns what the nodes' clocks show now, in ascending order. remembered includes current.
func (p *Poll) clocks(nodes []int32) (current, remembered []time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	for _, node := range nodes {
		r, heard := p.readings[node]
		age := now.Sub(r.received)
		if !heard || age > max(memory, p.session) {
			continue
		}
		remembered = append(remembered, r.wall.Add(age))
		if age <= p.session {
			current = append(current, r.wall.Add(age))
		}
	}
	slices.SortFunc(current, time.Time.Compare)
	slices.SortFunc(remembered, time.Time.Compare)
	return current, remembered
}
