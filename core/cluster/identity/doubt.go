package identity

import (
	"fmt"
	"time"
)

// doubtTime is how long a doubt lasts. The observer renews it with every greeting.
const doubtTime = callTimeout + 2*retryInterval

// doubt is an observer's accusation. An observer has no log to offer, and all voters may have gone back together, so
// its word retires no replica. It only makes the members wait for the voters that could confirm it.
type doubt struct {
	observer int32
	replica  uint64
	at       time.Time
}

// holder returns the observer that doubts a replica now, or 0. d may be nil.
func (d *doubt) holder(replica uint64) int32 {
	if d == nil || d.replica != replica || time.Since(d.at) > doubtTime {
		return 0
	}
	return d.observer
}

// doubted returns the reason to wait for every voter, if this node or one that it would vote with is in doubt.
func (s situation) doubted() error {
	suspect := s.self
	for _, r := range s.replies {
		if r.standing == current && r.card.Running && !r.card.Observer && r.card.DoubtedBy != 0 {
			suspect = r.card
		}
	}
	if suspect.DoubtedBy == 0 {
		return nil
	}
	return fmt.Errorf("observer %d has seen node %d in a later state, and an absent voter may have newer metadata: start all voters, or stop the observers to continue without it; %w",
		suspect.DoubtedBy, suspect.Node, s.unanswered())
}
