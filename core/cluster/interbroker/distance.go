package interbroker

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// MaxDepth is the largest Pace.Depth. A broker reads no more requests ahead on one connection.
	MaxDepth = 16
	// spareDepth covers the time that the other broker takes to answer.
	spareDepth = 2
	// minGap is about what a sync takes. More frequent messages would wait for the same one.
	minGap = time.Millisecond

	// A distance is the shortest round trip of the present period and the last one, so queues do not count.
	distancePeriod = 30 * time.Second
	// enoughTrips keeps the slow answers of a starting broker from counting as distance.
	enoughTrips = 4
	// probeAfter is how long a broker goes without calls before Pace measures the link itself.
	probeAfter = 2 * time.Second
	laneProbes = "distance"
)

// A Pace spreads messages over a link's round trip, so that none waits long for the answer to an earlier one. The zero
// value is that of a broker nearby, where waiting costs less than more messages would.
type Pace struct {
	Depth int           // how many messages may be unanswered
	Gap   time.Duration // the time between them
}

// Distant reports whether messages should overlap.
func (p Pace) Distant() bool { return p.Depth > 0 }

// Span returns the time over which Depth messages are spread. It is a little longer than the round trip.
func (p Pace) Span() time.Duration { return time.Duration(p.Depth) * p.Gap }

// PaceOf returns the pace for a distant broker.
func PaceOf(roundTrip time.Duration) Pace {
	gap := max(roundTrip/(MaxDepth-spareDepth), minGap)
	return Pace{Depth: int(roundTrip/gap) + spareDepth, Gap: gap}
}

// Pace returns the pace that suits the link to a broker. It does not block.
func (p *Pool) Pace(broker int32) Pace {
	d := p.distanceTo(broker)
	roundTrip, outdated := d.estimate(time.Now())
	if outdated {
		p.start(func() { p.measure(broker) })
	}
	if roundTrip <= p.cfg.Near {
		return Pace{}
	}
	return PaceOf(roundTrip)
}

func (p *Pool) measure(broker int32) {
	ctx, cancel := context.WithTimeout(p.ctx, probeAfter)
	defer cancel()
	req := &kmsg.ApiVersionsRequest{ClientSoftwareName: "quorate", ClientSoftwareVersion: "1"}
	if _, err := p.Request(ctx, broker, laneProbes, req); err != nil {
		p.log.Debug("cannot measure the round trip", "broker", broker, "error", err)
	}
}

// measures reports whether most requests of a kind are answered at once.
func measures(req kmsg.Request) bool {
	return req.Key() == int16(kmsg.Envelope) || req.Key() == int16(kmsg.ApiVersions)
}

func (p *Pool) distanceTo(broker int32) *distance {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.distances[broker] == nil {
		p.distances[broker] = &distance{measured: time.Now()}
	}
	return p.distances[broker]
}

// distance estimates a link's round trip.
type distance struct {
	mu            sync.Mutex
	trips         int
	present, last time.Duration
	periodBegan   time.Time
	measured      time.Time // the last trip, or the last attempt at one
}

func (d *distance) add(trip time.Duration, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.trips == 0:
		d.present, d.last, d.periodBegan = trip, trip, now
	case now.Sub(d.periodBegan) >= distancePeriod:
		d.present, d.last, d.periodBegan = trip, d.present, now
	}
	d.present, d.trips, d.measured = min(d.present, trip), min(d.trips+1, enoughTrips), now
}

// estimate returns 0 until the round trip is known. If it is outdated, the caller must measure it.
func (d *distance) estimate(now time.Time) (roundTrip time.Duration, outdated bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if outdated = now.Sub(d.measured) >= probeAfter; outdated {
		d.measured = now
	}
	if d.trips < enoughTrips {
		return 0, outdated
	}
	return min(d.present, d.last), outdated
}
