package cluster

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/sleep"
)

// A skew is one node's wrong clock. The zero value has none.
type skew struct {
	host     int
	offset   time.Duration
	from, to time.Duration // since the start of the run; a zero to means that it is never corrected
}

// addSkew gives a quarter of the plans a wrong clock. A single node has no second one to be corrected by.
func (p *plan) addSkew(s seed) {
	const month = 30 * 24 * time.Hour
	r := s.stream("clock")
	if r.IntN(4) != 0 || p.founders == 1 {
		return
	}
	p.skew = skew{host: 1 + r.IntN(p.founders), offset: oneOf(r, month, -month, 240*month, -240*month)}
	if p.guest != "" && r.IntN(4) == 0 {
		p.skew.host = guestHost
	}
	if r.IntN(2) == 0 {
		p.skew.from = between(r, time.Second, 8*time.Second)
	}
	if r.IntN(3) == 0 {
		p.skew.to = p.skew.from + between(r, time.Second, 8*time.Second)
	}
	// While a node is down, the later clock dates. That seals a segment, which each replica would compact in its own time.
	p.settings["log.cleaner.backoff.ms"] = "3600000"
	p.inviteEarlyDeletions()
}

// wallClock returns what the machine's clock shows.
func (m *machine) wallClock() time.Time {
	s, elapsed := m.c.plan.skew, time.Since(m.c.trace.began)
	isCorrected := s.to > 0 && elapsed >= s.to
	if m.host != s.host || elapsed < s.from || isCorrected {
		return time.Now()
	}
	return time.Now().Add(s.offset)
}

// watchDates checks that the group coordinator dates nothing too early, which would let it expire early. A broker that
// serves before it has learned the cluster's time has only its own clock, and so ends the check.
func (c *cluster) watchDates(ctx context.Context) {
	s := c.plan.skew
	if s.host == 0 {
		return
	}
	c.trace.add("plan", anyPartition, "the clock of broker %d is off by %v from %v to %v", s.host, s.offset, s.from, s.to)
	earliest := c.trace.began.Add(-clustertime.Tolerance)
	for sleep.For(ctx, time.Second) && !c.servedBlindly.Load() {
		for _, m := range c.all() {
			if !m.recovered.Load() || m.spoiled.Load() {
				continue
			}
			for _, b := range m.offsetBatches() {
				if dated := time.UnixMilli(b.MaxTimestamp()); dated.Before(earliest) {
					c.history.violate(nothingGoesEarly, groupPartition, "%v has offset %d of %s, which is dated %v", m, b.BaseOffset(), offsetsTopic, dated)
				}
			}
		}
	}
}

// checkTimeIsKnown follows a process's log, to notice if it serves before it knows the cluster's time.
func (p *process) checkTimeIsKnown(message string) {
	switch message {
	case "learned the cluster's time":
		p.knowsTime.Store(true)
	case "serving clients":
		if p.m.host == p.m.c.plan.skew.host && !p.knowsTime.Load() {
			p.m.c.trace.add(p.m.String(), anyPartition, "serves without the cluster's time")
			p.m.c.servedBlindly.Store(true)
		}
	}
}
