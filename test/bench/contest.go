package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A contest runs loads on several servers in turns. The servers stay up in between, so that Kafka stays warm.
type contest struct {
	*runner
	nodes      int
	rtt        time.Duration // between the nodes that open starts
	warmup     []scenario    // what Kafka runs before it is measured; nil: the loads of hold, or else a mix
	moreWarmup time.Duration // beyond kafkaWarmup
	syncing    bool          // Kafka also takes turns in which it syncs
	servers    []*server
}

// applications returns the part that runs loads on clusters of a size.
func applications(nodes int, loads []scenario) func(context.Context, *runner) ([]row, error) {
	return func(ctx context.Context, r *runner) ([]row, error) {
		return (&contest{runner: r, nodes: nodes, syncing: true}).hold(ctx, loads...)
	}
}

// hold starts the servers, runs the selected loads on them, and stops them.
func (c *contest) hold(ctx context.Context, loads ...scenario) (rows []row, err error) {
	loads = slices.DeleteFunc(slices.Clone(loads), func(l scenario) bool { return !c.loads.MatchString(l.name) })
	if len(loads) == 0 {
		return nil, nil
	}
	if c.warmup == nil {
		// Each load has code of its own for the JVM to compile. Many partitions would take too long to create.
		c.warmup = slices.DeleteFunc(slices.Clone(loads), func(l scenario) bool { return l.partitions > usualPartitions })
	}
	defer c.close()
	if err := c.open(ctx); err != nil {
		return nil, err
	}
	for _, l := range loads {
		measured, err := c.measure(ctx, l)
		if err != nil {
			return rows, fmt.Errorf("%s: %w", l.name, err)
		}
		for _, r := range measured {
			fmt.Fprintln(c.log, r.line(c.columns()))
		}
		rows = append(rows, measured...)
	}
	return rows, nil
}

// measure runs a load and returns its rows.
func (c *contest) measure(ctx context.Context, l scenario) ([]row, error) {
	if l.saturates { // compiles Kafka's code for this load, and grows the clients' heap
		if err := warm(ctx, c.servers[len(c.servers)-1], l); err != nil {
			return nil, err
		}
	}
	outcomes, err := c.run(ctx, l)
	if err != nil {
		return nil, err
	}
	if !l.saturates {
		return c.rows(l, outcomes), nil
	}
	if err := c.settle(ctx); err != nil {
		return nil, err
	}
	speed, err := c.diskSpeed()
	if err != nil {
		return nil, fmt.Errorf("measure the disk: %w", err)
	}
	limits := map[string]string{}
	for name, turns := range outcomes {
		limits[name] = bottleneck(turns, speed)
	}
	return append(c.rows(l, outcomes),
		row{name: c.rowName(l, "the disk's own throughput"), format: "%.0f MB/s", ours: samples{speed}},
		row{name: c.rowName(l, "limited by"), text: limits[c.binary], reference: kafkaName, otherTexts: limits},
	), nil
}

// openBuilds starts Quorate and the baselines. Each warms up for one turn, in which it creates its commit log's files.
func (c *contest) openBuilds(ctx context.Context) error {
	for _, binary := range append([]string{c.binary}, c.baselines...) {
		opts := c.options(c.nodes)
		opts.Binary, opts.Distance.RTT = binary, c.rtt
		s, err := c.start(ctx, opts)
		if err != nil {
			return err
		}
		c.servers = append(c.servers, s)
		if err := warm(ctx, s, fullSpeed); err != nil {
			return err
		}
	}
	return nil
}

// open starts the servers and warms them up.
func (c *contest) open(ctx context.Context) error {
	if err := c.openBuilds(ctx); err != nil || c.kafka == "" {
		return err
	}
	s, err := c.launchKafka(ctx, &kafkaCluster{rtt: c.rtt}, c.nodes, awaitKafka)
	if err != nil {
		return err
	}
	if c.syncing {
		c.servers = append(c.servers, syncingKafka(s))
	}
	c.servers = append(c.servers, s) // last, because measure warms up the last server
	if len(c.warmup) == 0 {
		c.warmup = []scenario{fullSpeed, atRate(5000, usualPartitions, target{}), atRate(1000, usualPartitions, target{})}
	}
	for n, began := 0, time.Now(); (n < len(c.warmup) || time.Since(began) < c.kafkaWarmup+c.moreWarmup) && err == nil; n++ {
		err = warm(ctx, s, c.warmup[n%len(c.warmup)])
	}
	return err
}

func warm(ctx context.Context, s *server, l scenario) error {
	t, err := s.newTopic(ctx, l.partitions)
	if err == nil {
		_, err = l.run(ctx, t)
	}
	if err != nil {
		return fmt.Errorf("warm up %s: %w", s.name, err)
	}
	return t.delete(ctx)
}

func (c *contest) close() {
	for _, s := range c.servers {
		s.stop()
	}
}

// run returns the outcomes of a load by server name.
func (c *contest) run(ctx context.Context, l scenario) (map[string][]outcome, error) {
	outcomes, topics := map[string][]outcome{}, map[*server]topic{}
	rounds := c.rounds
	if l.noisy {
		rounds *= 2
	}
	servers := slices.DeleteFunc(slices.Clone(c.servers), func(s *server) bool {
		if s.name == syncingKafkaName {
			return !c.syncingLoads.MatchString(l.name)
		}
		return s.cluster != nil && s.cluster.Binary != c.binary && !c.baselineLoads.MatchString(l.name)
	})
	err := inTurns(ctx, rounds, servers, func(s *server) (err error) {
		t, exists := topics[s]
		if !exists || l.bulk {
			if t, err = s.newTopic(ctx, l.partitions); err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			topics[s] = t
			if err := errors.Join(c.settle(ctx), s.awaitIdle(ctx)); err != nil {
				return err
			}
		}
		saveProfile := c.profile(ctx, s, strings.TrimSpace(fmt.Sprint(c.nodes, " ", l.name, " ", s.variant())))
		o, err := t.watched(ctx, func() (outcome, error) { return l.run(ctx, t) })
		saveProfile()
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		outcomes[s.name] = append(outcomes[s.name], o)
		c.logTurn(l, s, o)
		if l.bulk {
			return t.delete(ctx)
		}
		return nil
	})
	return outcomes, err
}

func (c *contest) logTurn(l scenario, s *server, o outcome) {
	fmt.Fprintf(c.log, "%-34s %-16s", l.name, filepath.Base(s.name))
	for _, f := range l.figures {
		fmt.Fprintf(c.log, "  %s "+f.format, f.name, f.of(o))
	}
	fmt.Fprintln(c.log)
}

func (c *contest) rowName(l scenario, figure string) string {
	return fmt.Sprintf("%s, %s: %s", map[int]string{1: "one node", 3: "three nodes"}[c.nodes], l.name, figure)
}

func (c *contest) rows(l scenario, outcomes map[string][]outcome) (rows []row) {
	for _, f := range l.figures {
		values := map[string]samples{}
		for name, turns := range outcomes {
			values[name] = f.values(turns)
		}
		rows = append(rows, row{
			name: c.rowName(l, f.name), format: f.format, ours: values[c.binary],
			reference: kafkaName, theirs: values[kafkaName], target: f.target, baselines: values,
		})
	}
	return rows
}
