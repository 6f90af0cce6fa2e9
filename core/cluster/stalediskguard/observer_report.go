package stalediskguard

import (
	"fmt"
	"time"
)

// observerReportTTL is how long an observerReport lasts. The observer renews it with every greeting.
const observerReportTTL = callTimeout + 2*retryInterval

// observerReport is an observer's claim that this node runs on an older copy. It makes starting members wait for the voters
// that could confirm it. It never retires a replica, because all voters may have been rolled back together, and an observer
// has no log to replace theirs.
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

// reported returns a reason to wait for every voter if an observer has reported this node or a running member.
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
