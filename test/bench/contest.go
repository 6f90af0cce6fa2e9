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

// kafkaWarmup is how long Kafka runs unmeasured. A JVM that is still compiling needs up to three times the CPU.
const kafkaWarmup = time.Minute

// A contest runs loads on several servers in turns. The servers stay up in between, so that Kafka stays warm.
type contest struct {
	*runner
	nodes      int
	rtt        time.Duration // between the nodes that open starts
	warmup     []scenario    // what Kafka runs before it is measured; nil: producers and consumers
	moreWarmup time.Duration // beyond kafkaWarmup
	servers    []*server
}

// applications returns the part that runs loads on clusters of a size.
func applications(nodes int, loads []scenario) func(context.Context, *runner) ([]row, error) {
	return func(ctx context.Context, r *runner) ([]row, error) {
		return (&contest{runner: r, nodes: nodes}).hold(ctx, loads...)
	}
}

// hold starts the servers, runs the selected loads on them, and stops them.
func (c *contest) hold(ctx context.Context, loads ...scenario) (rows []row, err error) {
	loads = slices.DeleteFunc(slices.Clone(loads), func(l scenario) bool { return !c.loads.MatchString(l.name) })
	if len(loads) == 0 {
		return nil, nil
	}
	defer c.close()
	if err := c.open(ctx); err != nil {
		return nil, err
	}
	for _, l := range loads {
		outcomes, err := c.run(ctx, l)
		if err != nil {
			return rows, fmt.Errorf("%s: %w", l.name, err)
		}
		rows = append(rows, c.rows(l, outcomes)...)
	}
	return rows, nil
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
	c.servers = append(c.servers, s)
	if c.warmup == nil {
		c.warmup = []scenario{fullSpeed, atRate(5000, usualPartitions, target{}), atRate(1000, usualPartitions, target{})}
	}
	for began := time.Now(); time.Since(began) < kafkaWarmup+c.moreWarmup && err == nil; {
		err = warm(ctx, s, c.warmup...)
	}
	return err
}

func warm(ctx context.Context, s *server, loads ...scenario) error {
	t, err := s.newTopic(ctx, loads[0].partitions)
	for _, l := range loads {
		if err == nil {
			_, err = l.run(ctx, t)
		}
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
	err := inTurns(ctx, rounds, c.servers, func(s *server) (err error) {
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

func (c *contest) rows(l scenario, outcomes map[string][]outcome) (rows []row) {
	size := map[int]string{1: "one node", 3: "three nodes"}[c.nodes]
	for _, f := range l.figures {
		values := map[string]samples{}
		for name, turns := range outcomes {
			values[name] = f.values(turns)
		}
		rows = append(rows, row{
			name: fmt.Sprintf("%s, %s: %s", size, l.name, f.name), format: f.format, ours: values[c.binary],
			reference: kafkaName, theirs: values[kafkaName], target: f.target, baselines: values,
		})
	}
	return rows
}
