package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/test/lab"
)

const idlePartitions = 2000

// pluginKilledBesideIdle kills the controller's plugin while its broker leads many idle partitions.
func pluginKilledBesideIdle(ctx context.Context, r *runner) (out []figure, err error) {
	for _, backend := range backends {
		silence, err := r.silence(ctx, backend)
		if err != nil {
			return out, fmt.Errorf("%s: %w", backend, err)
		}
		out = append(out, judged(fmt.Sprintf("plugin killed on a leader of %d idle partitions, %s: longest silence", idlePartitions, backend),
			"<= 2 s", fmt.Sprintf("%.2f s", silence.Seconds()), silence.Seconds() <= 2, nil))
	}
	return out, nil
}

func (r *runner) silence(ctx context.Context, backend string) (time.Duration, error) {
	s, err := r.three(ctx, backend)
	if err != nil {
		return 0, err
	}
	defer s.stop()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	controller, err := s.cluster.AwaitController(ctx)
	if err != nil {
		return 0, err
	}
	return silenceAfterPluginKill(ctx, s.cluster, controller)
}

// silenceAfterPluginKill returns the longest time without an acknowledgement on a partition that n leads.
func silenceAfterPluginKill(ctx context.Context, c *lab.Cluster, n *lab.Node) (time.Duration, error) {
	const topic, perSecond = "busy", 200
	replicas := append([]*lab.Node{n}, n.Others()...)
	if err := errors.Join(c.CreateTopicOn(ctx, "idle", idlePartitions, replicas...), c.CreateTopicOn(ctx, topic, 1, replicas...)); err != nil {
		return 0, err
	}
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), topic, 1, perSecond, 1)
	if err != nil {
		return 0, err
	}
	// Four seconds outlast the broker's session, which could expire without its plugin.
	err = errors.Join(w.AwaitProgress(ctx, perSecond), n.KillPlugin(), w.AwaitProgress(ctx, 4*perSecond), n.AwaitReady(ctx))
	return w.LongestGap(), errors.Join(err, w.Stop(ctx))
}
