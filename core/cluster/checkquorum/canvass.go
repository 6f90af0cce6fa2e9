package checkquorum

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

const (
	// renewals is how often a member is asked in each lease.
	renewals = 5
	// firstRenewals replaces renewals while a new leader waits for members that have yet to see its term.
	firstRenewals = 100
)

// A canvass asks the members to confirm one term. The goroutine of Log.Run owns it.
type canvass struct {
	*Guard
	term  uint64
	began time.Time

	asking    map[uint64]bool      // by replica
	confirmed map[uint64]time.Time // by replica: when the last question that it confirmed was sent
	answers   chan answer
	calls     sync.WaitGroup

	leading bool // as last published
	warned  bool
}

type answer struct {
	replica   uint64
	asked     time.Time
	confirmed bool
}

// canvass renews the lease of a term until the leadership has changed or ctx ends.
func (g *Guard) canvass(ctx context.Context, term uint64, changed <-chan struct{}) {
	c := &canvass{
		Guard: g, term: term, began: time.Now(), leading: g.lease.Load().covers(term),
		asking: map[uint64]bool{}, confirmed: map[uint64]time.Time{}, answers: make(chan answer),
	}
	defer c.calls.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	round := time.NewTimer(0)
	defer round.Stop()
	for {
		select {
		case <-round.C:
			c.askVoters(ctx)
			round.Reset(c.pause())
		case a := <-c.answers:
			delete(c.asking, a.replica)
			if a.confirmed {
				c.confirmed[a.replica] = a.asked
			}
		case <-changed:
			return
		case <-ctx.Done():
			return
		}
		c.renew()
		c.publish()
	}
}

func (c *canvass) pause() time.Duration {
	length := c.witness.cfg.Lease
	if !c.leading && time.Since(c.began) < length {
		return length / firstRenewals
	}
	return length / renewals
}

// askVoters asks each voter by itself, so that a silent one does not delay the others.
func (c *canvass) askVoters(ctx context.Context) {
	for _, m := range c.voters() {
		if m.ReplicaID == c.witness.cfg.ReplicaID || c.asking[m.ReplicaID] {
			continue
		}
		c.asking[m.ReplicaID] = true
		c.calls.Go(func() {
			a := answer{replica: m.ReplicaID, asked: time.Now()} // a late answer must not extend the lease
			a.confirmed = c.witness.ask(ctx, c.group, c.term, m)
			select {
			case c.answers <- a:
			case <-ctx.Done():
			}
		})
	}
}

// renew extends the lease from the oldest of the confirmations that a majority needs.
func (c *canvass) renew() {
	c.confirmed[c.witness.cfg.ReplicaID] = time.Now()
	voters := c.voters()
	var times []time.Time
	for _, m := range voters {
		if at, ok := c.confirmed[m.ReplicaID]; ok {
			times = append(times, at)
		}
	}
	needed := metadata.Majority(len(voters))
	if len(times) < needed {
		return
	}
	slices.SortFunc(times, time.Time.Compare)
	renewed := &lease{c.term, times[len(times)-needed].Add(c.witness.cfg.Lease)}
	former := c.lease.Swap(renewed)
	if !former.covers(c.term) && renewed.covers(c.term) { // a user may have seen it lapse, however briefly
		c.changed.Wake()
	}
}

// publish wakes the log's users when the lease has begun or ended.
func (c *canvass) publish() {
	leading := c.lease.Load().covers(c.term)
	if leading != c.leading {
		c.leading = leading
		c.changed.Wake()
	}
	lacking := !leading && time.Since(c.began) >= c.witness.cfg.Lease
	switch {
	case lacking && !c.warned:
		c.witness.log.Warn("not leading without a majority; start the other members, and check that they use the same store", "group", uint64(c.group), "term", c.term)
	case c.warned && leading:
		c.witness.log.Info("a majority has confirmed this leader", "group", uint64(c.group), "term", c.term)
	}
	c.warned = lacking
}
