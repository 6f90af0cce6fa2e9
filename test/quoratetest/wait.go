package quoratetest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// patience ends a wait before `go test` ends the process, which would show neither the reason nor the log.
	patience     = 2 * time.Minute
	pollInterval = 10 * time.Millisecond
)

// hopeless is an error that waiting does not cure.
type hopeless struct{ error }

func (h hopeless) Unwrap() error { return h.error }

// WaitReady waits until the cluster has settled after a fault or a repair. The nodes that are running and not cut off
// then serve clients, lead all partitions that have a replica on them, are in sync, and agree on all that. Topics have
// reached the backend that their quorate.replication names, unless a replica is missing.
//
// WaitReady fails at once if those nodes are not a majority.
func (c *Cluster) WaitReady(ctx context.Context) error {
	return c.await(ctx, "wait for the cluster to be ready", func(ctx context.Context, live brokers) error {
		v, err := live.view(ctx)
		if err != nil {
			return err
		}
		return v.settled()
	})
}

// Leader returns the node that leads a partition. After a fault, it waits until the nodes that are running and not cut
// off agree on one of them.
func (c *Cluster) Leader(ctx context.Context, topic string, partition int) (*Node, error) {
	var leader int32
	err := c.await(ctx, fmt.Sprintf("find the leader of %s-%d", topic, partition), func(ctx context.Context, live brokers) error {
		v, err := live.view(ctx)
		if err == nil {
			leader, err = v.leader(topic, partition)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return c.nodes[leader-1], nil
}

// await calls try until it returns nil or a hopeless error.
func (c *Cluster) await(ctx context.Context, what string, try func(context.Context, brokers) error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Addrs()...), kgo.ClientID("quoratetest"))
	if err != nil {
		return fmt.Errorf("quoratetest: %s: %w", what, err)
	}
	defer client.Close()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var last error
	for {
		for _, n := range c.nodes {
			if r := n.run.Load(); r != nil && r.failure() != nil {
				return r.failure()
			}
		}
		live, err := c.live(client)
		if err == nil {
			err = try(ctx, live)
		}
		if err == nil {
			return nil
		}
		if errors.As(err, new(hopeless)) {
			return fmt.Errorf("quoratetest: %s: %w", what, err)
		}
		if last == nil || ctx.Err() == nil { // an interrupted attempt says nothing about the cluster
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("quoratetest: %s: %w: %w", what, last, ctx.Err())
		case <-tick.C:
		}
	}
}

// live returns the nodes that are running and not cut off, once they all serve clients.
func (c *Cluster) live(client *kgo.Client) (live brokers, starting error) {
	live = brokers{}
	for i, seed := range client.SeedBrokers() {
		n := c.nodes[i]
		r := n.run.Load()
		if r == nil || c.network.isCut(n.id) {
			continue
		}
		live[int32(n.id)] = seed
		if !r.serving.Load() {
			starting = fmt.Errorf("node %d does not serve clients yet", n.id)
		}
	}
	if 2*len(live) <= len(c.nodes) {
		return nil, hopeless{fmt.Errorf("%d of %d nodes are running and connected, which is no majority: call Restart or Reconnect first", len(live), len(c.nodes))}
	}
	return live, starting
}
