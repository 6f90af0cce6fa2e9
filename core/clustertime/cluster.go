package clustertime

import (
	"slices"
	"sync/atomic"
	"time"
)

// Tolerance is how far a clock may be from the cluster's time before it counts as wrong.
const Tolerance = 10 * time.Second

// A Span bounds the cluster's time. It is a single instant if all of an odd number of nodes are heard.
type Span struct {
	// Earliest is the latest time that a majority of the clocks has reached. It is zero unless a majority was heard.
	Earliest time.Time
	// Latest is the earliest time that a majority has not passed. With too few clocks, it is the latest of them.
	Latest time.Time
}

// Cluster is one node's knowledge of the cluster's time. Its methods may be called concurrently, except that Learn has one
// caller. A nil Cluster trusts the machine's clock, as a tool without a cluster must.
type Cluster struct {
	wall   func() time.Time
	answer atomic.Pointer[answer] // nil before the first
}

type answer struct {
	Span
	received time.Time // for its monotonic reading
}

// New returns a Cluster that does not know the time yet. wall reads the node's own clock; nil means time.Now.
func New(wall func() time.Time) *Cluster { return &Cluster{wall: wall} }

// Own returns the node's own wall clock, without a monotonic reading.
func (c *Cluster) Own() time.Time {
	if c == nil || c.wall == nil {
		return time.Now().Round(0) //nolint:forbidigo // the wall clock is wanted
	}
	return c.wall().Round(0)
}

// Learn takes the controller's answer. One that lacks a majority does not replace one that had it.
func (c *Cluster) Learn(s Span) {
	if c == nil || s.Latest.IsZero() || (s.Earliest.IsZero() && c.Known()) {
		return
	}
	c.answer.Store(&answer{s, time.Now()})
}

// Known reports whether a majority has vouched for the time since this process started.
func (c *Cluster) Known() bool {
	if c == nil {
		return true
	}
	a := c.answer.Load()
	return a != nil && !a.Earliest.IsZero()
}

// Now returns the time with which to date something that will end by age. In doubt it is too late rather than too early.
func (c *Cluster) Now() time.Time { return c.Bounds().Latest }

// Reached returns the time by which to judge an age. In doubt it is too early rather than too late. Until the time is
// known it is the Unix epoch, at which nothing has expired.
func (c *Cluster) Reached() time.Time {
	if !c.Known() {
		return time.Unix(0, 0)
	}
	return c.Bounds().Earliest
}

// Date converts an instant that time.Now has returned to the cluster's time. In doubt it is too early. An instant from a
// right clock stays as it is.
func (c *Cluster) Date(at time.Time) time.Time {
	dated := c.Bounds().Earliest.Add(-time.Since(at))
	if dated.Sub(at).Abs() <= Tolerance {
		return at.Round(0)
	}
	return dated
}

// Bounds returns the present span, for checks that delete nothing. The node's own clock stands in for what is not known.
func (c *Cluster) Bounds() Span {
	own := c.Own()
	if c == nil || c.answer.Load() == nil {
		return Span{own, own}
	}
	a := c.answer.Load()
	elapsed := time.Since(a.received)
	s := Span{a.Earliest.Add(elapsed), a.Latest.Add(elapsed)}
	// Answers lag by the delays of the network, which would make dates jitter. A right clock is more precise.
	if lead := own.Sub(s.Latest); lead > 0 && lead <= Tolerance {
		s.Latest = own
	}
	if a.Earliest.IsZero() {
		s.Earliest = slices.MinFunc([]time.Time{own, s.Latest}, time.Time.Compare)
	}
	return s
}
