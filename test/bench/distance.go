package main

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// The round trips between nodes in different zones of a region, and in different regions. Clients have no delay.
const (
	zoneRTT   = 2 * time.Millisecond
	regionRTT = 40 * time.Millisecond
)

func atDistance(rtt time.Duration, l scenario, figures ...figure) scenario {
	l.name, l.figures = fmt.Sprintf("%d ms round trip, %s", rtt.Milliseconds(), l.name), figures
	return l
}

func throughput(t target) figure {
	return figure{"throughput", "%.0f MB/s", outcome.MegabytesPerSecond, t}
}

// acrossZones compares Quorate with Kafka. The same kind of proxy delays the traffic of both.
func acrossZones(ctx context.Context, r *runner) ([]row, error) {
	c := &contest{runner: r, nodes: 3, rtt: zoneRTT}
	return c.hold(ctx, atDistance(zoneRTT, fullSpeed, throughput(target{atLeast: 1})))
}

// acrossRegions measures every mechanism on a network whose delay outweighs all other costs.
func acrossRegions(ctx context.Context, r *runner) (rows []row, err error) {
	opts := r.options(3)
	opts.Distance.RTT = regionRTT
	far, err := r.start(ctx, opts)
	if err != nil {
		return nil, err
	}
	defer far.stop()
	if err := warm(ctx, far, fullSpeed); err != nil {
		return nil, err
	}
	// Full speed comes first, because it waits for the plugins to end, and the topics of the other loads stay.
	if rows, err = r.throughputAtDistance(ctx, far); err != nil {
		return nil, err
	}
	c := &contest{runner: r, nodes: 3, servers: far.onEach("")}
	trips := figure{"p50 latency", "%.2f round trips", func(o outcome) float64 { return o.p50() / float64(regionRTT.Milliseconds()) }, target{atMost: 1.25}}
	for _, rate := range []int{200, 1000} {
		l := atDistance(regionRTT, medianAt(rate), trips)
		if !r.loads.MatchString(l.name) {
			continue
		}
		outcomes, err := c.run(ctx, l)
		if err != nil {
			return rows, fmt.Errorf("%s: %w\n%s", l.name, err, far.cluster.Logs(20))
		}
		for _, m := range mechanisms {
			rows = append(rows, topicRow(m, l.name, trips, outcomes[m]))
		}
	}
	return rows, nil
}

// throughputAtDistance compares each mechanism with itself on a cluster without delay. That cluster has proxies too,
// because they take CPU time from the nodes.
func (r *runner) throughputAtDistance(ctx context.Context, far *server) (rows []row, err error) {
	const undelayed = ", no delay"
	f := throughput(target{atLeast: 0.7})
	l := atDistance(regionRTT, fullSpeed, f)
	l.noisy = false // six turns on six servers would add minutes
	if !r.loads.MatchString(l.name) {
		return nil, nil
	}
	opts := r.options(3)
	opts.Proxies = true
	near, err := r.start(ctx, opts)
	if err != nil {
		return nil, err
	}
	defer near.stop()
	if err := warm(ctx, near, fullSpeed); err != nil {
		return nil, err
	}
	c := &contest{runner: r, nodes: 3, servers: slices.Concat(far.onEach(""), near.onEach(undelayed))}
	outcomes, err := c.run(ctx, l)
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", l.name, err, far.cluster.Logs(20))
	}
	for _, m := range mechanisms {
		measured := topicRow(m, l.name, f, outcomes[m])
		measured.reference, measured.theirs = "no delay", f.values(outcomes[m+undelayed])
		rows = append(rows, measured)
	}
	return rows, nil
}
