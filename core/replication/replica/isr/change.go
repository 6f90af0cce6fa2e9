package isr

import (
	"slices"
	"time"

	"github.com/quorate/quorate/protocol"
)

// RetryInterval is the pause before a change is requested again. It is normally long enough for the
// metadata that answers the request to arrive.
const RetryInterval = 200 * time.Millisecond

// A Proposal is an ISR that the leader asks the controller for.
type Proposal struct {
	ISR            []int32
	PartitionEpoch int32 // the epoch that it is based on
}

// A change is a proposal in progress. It stays until the metadata shows a later partition epoch, because
// until then it may have been committed.
type change struct {
	Proposal
	sendAfter time.Time
	refused   bool // certainly not committed; kept only to delay the next proposal
}

// admits reports whether the controller may have committed c with id as a member. c may be nil.
func (c *change) admits(id int32) bool { return c != nil && !c.refused && slices.Contains(c.ISR, id) }

// Propose starts the ISR change in d, if there is one and no other change is in progress. It reports
// whether a proposal awaits the controller.
func (t *Tracker) Propose(d Decision, v *View) (pending bool) {
	if t.change != nil && t.change.refused && v.Now.After(t.change.sendAfter) {
		t.change = nil
	}
	if t.change == nil && d.ISR != nil {
		t.change = &change{ISR: d.ISR, PartitionEpoch: v.PartitionEpoch}
	}
	return t.change != nil && !t.change.refused
}

// Proposed returns the ISR of the change in progress, even if it was just refused, or nil.
func (t *Tracker) Proposed() []int32 {
	if t.change == nil {
		return nil
	}
	return t.change.ISR
}

// Send returns the proposal to send now. If it was sent less than RetryInterval ago, ok is false and wait
// is the remaining time.
func (t *Tracker) Send(now time.Time) (p Proposal, wait time.Duration, ok bool) {
	c := t.change
	if c == nil || c.refused {
		return Proposal{}, 0, false
	}
	if wait := c.sendAfter.Sub(now); wait > 0 {
		return Proposal{}, wait, false
	}
	c.sendAfter = now.Add(RetryInterval)
	return c.Proposal, 0, true
}

// Answer records the controller's response and reports whether the change certainly did not happen. Most
// errors mean that the controller knows more than this leader, so the change stays pending until the
// metadata arrives, as it does after a success.
func (t *Tracker) Answer(partitionEpoch int32, code protocol.ErrorCode, now time.Time) (refused bool) {
	c := t.change
	if c == nil || c.PartitionEpoch != partitionEpoch {
		return false
	}
	if code == protocol.IneligibleReplica || code == protocol.OperationNotAttempted {
		c.refused, c.sendAfter = true, now.Add(RetryInterval)
	}
	return c.refused
}
