package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/cmd/lab"
)

// killsPerRound is how many leaders are killed on each backend in each round.
const killsPerRound = 3

// failover repeatedly kills the broker that leads a partition, and measures how
// long its producer gets no acknowledgement.
func failover(ctx context.Context, r *runner) (rows []row, err error) {
	for _, backend := range backends {
		gaps, err := r.killLeaders(ctx, backend)
		if err != nil {
			return rows, fmt.Errorf("%s: %w", backend, err)
		}
		rows = append(rows, row{name: "kill -9 of a partition's leader, " + backend + ": time without an acknowledgement", format: "%.2f s", ours: gaps})
	}
	return rows, nil
}

func (r *runner) killLeaders(ctx context.Context, backend string) (seconds samples, err error) {
	opts := r.options(3)
	opts.Backend = backend
	s, err := r.start(ctx, opts)
	if err != nil {
		return nil, err
	}
	defer s.stop()
	if err := s.cluster.CreateTopic(ctx, s.cluster.Node(1), "failover", 1, 3, nil); err != nil {
		return nil, err
	}
	for range killsPerRound * r.rounds {
		gap, wasController, err := killLeader(ctx, s.cluster, "failover")
		if err != nil {
			return nil, fmt.Errorf("%w\n%s", err, s.cluster.Logs(20))
		}
		seconds = append(seconds, gap.Seconds())
		fmt.Fprintf(r.log, "failover on %s: %.2f s; the leader was the controller: %v\n", backend, gap.Seconds(), wasController)
	}
	return seconds, nil
}

// killLeader returns the longest time without an acknowledgement.
func killLeader(ctx context.Context, c *lab.Cluster, topic string) (gap time.Duration, wasController bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), topic, 1, 200, 1)
	if err != nil {
		return 0, false, err
	}
	defer func() { err = errors.Join(err, w.Stop(ctx)) }()
	if err := w.AwaitProgress(ctx, 50); err != nil {
		return 0, false, err
	}
	leader, err := c.Leader(ctx, c.Node(1), topic, 0)
	if err != nil {
		return 0, false, err
	}
	controller, err := c.AwaitController(ctx)
	if err != nil {
		return 0, false, err
	}
	gap, err = c.FailLeader(ctx, lab.Killed, topic, w.Load)
	return gap, controller == leader, err
}
