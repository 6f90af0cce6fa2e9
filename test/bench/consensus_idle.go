package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/core/sleep"
)

// consensusIdle moves one topic with many idle partitions from mechanism to mechanism, because creating a topic for
// each would take minutes.
func consensusIdle(ctx context.Context, r *runner) (rows []row, err error) {
	s, err := r.start(ctx, r.options(3))
	if err != nil {
		return nil, err
	}
	defer s.stop()
	t, err := s.on(verifiableload.ISR).newTopic(ctx, idlePartitions)
	if err != nil {
		return nil, err
	}
	outcomes := map[string][]outcome{}
	for _, m := range mechanisms {
		began := time.Now()
		t.server = s.on(m)
		if err := t.moveAndRestart(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w\n%s", m, err, s.cluster.Logs(20))
		}
		fmt.Fprintf(r.log, "%d partitions have moved to %s and restarted in %v\n", idlePartitions, m, time.Since(began).Round(time.Second))
		for range r.rounds {
			o, err := t.idle(ctx)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", m, err)
			}
			outcomes[m] = append(outcomes[m], o)
			fmt.Fprintf(r.log, "idle on %s: %.1f %% of a core, %.0f MB\n", m, o.cpuPercent(), o.megabytes)
		}
		// Polling during the turns would be the cluster's only work.
		if outcomes[m][0].fellBack, err = t.astray(ctx); err != nil {
			return nil, err
		}
	}
	for _, f := range []figure{
		{"CPU", "%.1f %% of a core", outcome.cpuPercent, target{atMost: 1.2}},
		{"memory", "%.0f MB", func(o outcome) float64 { return o.megabytes }, target{atMost: 1.2}},
	} {
		rows = append(rows, besideISR(fmt.Sprintf("%d idle partitions", idlePartitions), f, outcomes)...)
	}
	return rows, nil
}

// moveAndRestart moves the cluster's only topic to the server's mechanism. The restart removes the garbage that this
// has left in the heap.
func (t topic) moveAndRestart(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	if err := t.cluster.SetReplication(ctx, t.mechanism, t.name); err != nil {
		return err
	}
	if err := t.await(ctx); err != nil {
		return err
	}
	var kills errgroup.Group
	for _, n := range t.cluster.Nodes() {
		kills.Go(n.Kill) // together, because a graceful stop would move every leader
	}
	if err := errors.Join(kills.Wait(), t.cluster.Start(ctx)); err != nil {
		return err
	}
	t.pids = brokers(t.cluster)
	if err := t.await(ctx); err != nil {
		return err
	}
	plugins := 2 // for the metadata and for the topic
	if t.mechanism == verifiableload.ISR {
		plugins = 1
	}
	return errors.Join(t.awaitPlugins(ctx, plugins), t.awaitIdle(ctx))
}

// idle measures a turn without clients.
func (t topic) idle(ctx context.Context) (o outcome, err error) {
	o.Took = shortTurn
	if o.cpu, err = t.cpuOf(func() error { return sleep.OrError(ctx, shortTurn) }); err != nil {
		return o, err
	}
	plugins, err := t.cluster.Plugins()
	if err != nil {
		return o, err
	}
	o.megabytes, err = memoryOf(append(plugins, t.pids...)...)
	return o, err
}
