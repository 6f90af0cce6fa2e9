package identity

import (
	"fmt"
	"time"
)

// observerReportTTL is how long an observerReport lasts. The observer renews it with every greeting.
const observerReportTTL = callTimeout + 2*retryInterval

// observerReport is an observer's claim that this node runs on an older copy. An observer has no log to offer, and all
// voters may have been rolled back together, so the report retires no replica. It only makes the members wait for the
// voters that could confirm it.
type observerReport struct {
	observer int32
	replica  uint64
	at       time.Time
}

// reporter returns the observer, or 0 if the report has expired or concerns another replica. r may be nil.
func (r *observerReport) reporter(replica uint64) int32 {
	if r == nil || r.replica != replica || time.Since(r.at) > observerReportTTL {
		return 0
	}
	return r.observer
}

// reported returns the reason to wait for every voter, if an observer has reported this node or one that it would vote with.
func (s situation) reported() error {
	suspect := s.self
	for _, r := range s.replies {
		if r.state == current && r.hello.Running && !r.hello.Observer && r.hello.ReportedBy != 0 {
			suspect = r.hello
		}
	}
	if suspect.ReportedBy == 0 {
		return nil
	}
	return fmt.Errorf("observer %d has seen node %d in a later state, and an absent voter may have newer metadata: start all voters, or stop the observers to continue without it; %w",
		suspect.ReportedBy, suspect.Node, s.unanswered())
}
