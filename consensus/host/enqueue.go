package host

import "github.com/quorate/quorate/consensus"

// Enqueue is an asynchronous Propose: it queues p and returns the channel for its result.
// Callers that keep several proposals in flight order them by calling from one goroutine
// at a time.
func (c *client) Enqueue(p consensus.Proposal) <-chan consensus.Result {
	s, err := c.current()
	if err != nil {
		return decided(err)
	}
	if g := c.groups.all()[p.Group]; g != nil && len(p.Data) >= abridgeBytes {
		if o := g.originals.Load(); o != nil {
			o.add(p) // first, because the entry may be delivered at once
		}
	}
	e, err := s.proposer.enqueue(p)
	if err != nil {
		return decided(err)
	}
	return e.result
}

func decided(err error) <-chan consensus.Result {
	result := make(chan consensus.Result, 1)
	result <- consensus.Result{Outcome: consensus.Rejected, Err: err}
	return result
}
