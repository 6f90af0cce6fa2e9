package cluster

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus/consensustest"
)

// faultKind is one thing that can go wrong with a machine for some time.
type faultKind struct {
	text   string // for the trace, with BROKER, NEXT and TIME filled in
	inject func(*machine, time.Duration)
}

var faultKinds = []faultKind{
	{"BROKER is stopped for TIME", (*machine).stop},
	{"BROKER is killed and stays down for TIME", (*machine).kill},
	{"BROKER loses power for TIME", (*machine).cutPower},
	{"all brokers lose power, BROKER for TIME and the others for a quarter of that", func(m *machine, d time.Duration) {
		m.cutPower(d)
		for _, other := range m.c.machines {
			other.cutPower(d / 4)
		}
	}},
	{"BROKER is cut off from the other brokers for TIME", (*machine).isolate},
	{"BROKER is cut off from clients for TIME", (*machine).cutOffClients},
	{"packets from BROKER to NEXT are held for TIME", func(m *machine, d time.Duration) { m.c.net.cut[m.host][m.next().host].extend(d) }},
	{"packets from NEXT to BROKER are held for TIME", func(m *machine, d time.Duration) { m.c.net.cut[m.next().host][m.host].extend(d) }},
	{"the connections of BROKER are reset", func(m *machine, _ time.Duration) { m.c.net.reset(m.host) }},
	{"the disk of BROKER is slow for TIME", func(m *machine, d time.Duration) { m.drive.slow.extend(d) }},
	{"the disk of BROKER stalls for TIME", func(m *machine, d time.Duration) { m.drive.stalled.extend(d) }},
	{"syncs on BROKER fail and lose their pages for TIME", func(m *machine, d time.Duration) { m.drive.broken.extend(d) }},
	{"BROKER receives no metadata for TIME", func(m *machine, d time.Duration) { m.metadata.lagging.extend(d) }},
	{"the metadata log loses its leader", func(m *machine, _ time.Duration) { m.c.quorum.Depose() }},
	{"the next proposal commits, but its outcome is lost", func(m *machine, _ time.Duration) {
		m.c.quorum.NextOutcome(consensustest.UnknownCommitted)
	}},
}

func (m *machine) next() *machine { return m.c.machines[m.host%brokers] }

// fault is a scheduled fault.
type fault struct {
	faultKind
	machine   int
	at, lasts time.Duration // at counts from the start of the workload
}

// plan is what a seed decides before the run.
type plan struct {
	settings      map[string]string // broker settings
	segmentBytes  string
	classicGroup  bool
	reassignments bool
	faults        []fault // in chronological order
}

const faultsPerSeed = 10

func newPlan(s seed) plan {
	r := s.stream("plan")
	p := plan{
		settings: map[string]string{
			"min.insync.replicas":                           oneOf(r, "1", "2", "2"),
			"replica.lag.time.max.ms":                       oneOf(r, "1000", "2500"),
			"replica.fetch.max.bytes":                       oneOf(r, "200", "1048576"),
			"replica.high.watermark.checkpoint.interval.ms": oneOf(r, "500", "5000"),
			"leader.imbalance.check.interval.seconds":       oneOf(r, "1", "300"),
			"max.connections":                               "100",
			"offsets.topic.num.partitions":                  "1",
			"offsets.topic.replication.factor":              "3",
			"group.min.session.timeout.ms":                  strconv.Itoa(sessionMillis),
			"group.consumer.session.timeout.ms":             strconv.Itoa(sessionMillis),
			"group.consumer.heartbeat.interval.ms":          "500",
			"wal.segment.bytes":                             "65536", // small, so that the ring wraps
			"wal.size.bytes":                                "262144",
		},
		segmentBytes:  oneOf(r, "1000", "1048576"),
		classicGroup:  r.IntN(2) == 0,
		reassignments: r.IntN(3) == 0,
	}
	// Each seed uses only a few kinds, so that rare combinations of them occur repeatedly.
	kinds := r.Perm(len(faultKinds))[:3+r.IntN(5)]
	at := 300 * time.Millisecond
	for range faultsPerSeed {
		at += between(r, 0, oneOf(r, 50*time.Millisecond, time.Second, 3*time.Second))
		lasts := between(r, 10*time.Millisecond, oneOf(r, 500*time.Millisecond, 4*time.Second))
		p.faults = append(p.faults, fault{faultKinds[oneOf(r, kinds...)], r.IntN(brokers), at, lasts})
	}
	return p
}

// injectFaults follows the plan, and returns when the last fault is over.
func (c *cluster) injectFaults(ctx context.Context) {
	var faulty period
	for _, f := range c.plan.faults {
		if !sleep(ctx, f.at-time.Since(c.began)) {
			return
		}
		m := c.machines[f.machine]
		words := strings.NewReplacer("BROKER", m.String(), "NEXT", m.next().String(), "TIME", f.lasts.Round(time.Millisecond).String())
		c.trace.add("FAULT", anyPartition, "%s", words.Replace(f.text))
		f.inject(m, f.lasts)
		faulty.extend(f.lasts)
	}
	if sleep(ctx, faulty.left()+retransmission) {
		c.trace.add("FAULT", anyPartition, "all faults are over")
	}
}

// untilFault returns the time left until the next fault, or an hour after the last.
func (c *cluster) untilFault() time.Duration {
	for _, f := range c.plan.faults {
		if left := f.at - time.Since(c.began); left > 0 {
			return left
		}
	}
	return time.Hour
}
