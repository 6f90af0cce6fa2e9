package replica

// suspectsFrom returns the offset from which this log may differ from the leader's although their leader epochs match,
// because both come from a loglet that was stopped. The follower sets those records aside, and copies the leader's. A
// restart before it is in sync repeats that. The caller holds mu.
func (r *followerRole) suspectsFrom() (offset int64, ok bool) {
	s, ok := r.host.cfg.Findings.Current().Suspect(r.key.topic, r.key.partition)
	if !ok {
		return 0, false
	}
	l, last := r.current(), r.lastEpoch()
	untouched := last >= 0 && last <= s.Epoch && r.suspectsCut != l.uncleanEpoch
	return s.From, untouched && s.Epoch < l.uncleanEpoch && s.From < r.log.End() && !l.inISR(r.host.cfg.BrokerID)
}
