//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/consensus/consensustest/ports"
	"github.com/quorate/quorate/test/must"
)

// A goOn is a signal that tells an operator that the work on a node is over,
// so that the next node may be taken away.
type goOn struct {
	name string
	says func(ctx context.Context, c *lab.Cluster, n *lab.Node) (yes bool, seen string)
}

var signals = []goOn{{"cluster health", healthSays}, {"/readyz?caught-up", probeSays}}

// healthSays leaves out --wait, whose pauses would hide a wrong answer that lasts only a moment.
func healthSays(ctx context.Context, c *lab.Cluster, _ *lab.Node) (bool, string) {
	out, errs, err := c.Run(ctx, "cluster", "health", "-b", strings.Join(c.Bootstrap(), ","))
	return err == nil, out + errs
}

func probeSays(ctx context.Context, _ *lab.Cluster, n *lab.Node) (bool, string) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/readyz?caught-up", http.NoBody)
	if err != nil {
		return false, err.Error()
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false, err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return err == nil && resp.StatusCode == http.StatusOK, string(body)
}

// await returns what the signal showed when it first said to go on.
func (s goOn) await(ctx context.Context, c *lab.Cluster, n *lab.Node) (seen string, err error) {
	err = lab.Await(ctx, fmt.Sprintf("%s after the start of node %d", s.name, n.ID), func(ctx context.Context) (yes bool, _ string) {
		yes, seen = s.says(ctx, c, n)
		return yes, seen
	})
	return seen, err
}

// check waits for the signal, and fails if it came before the next node could be taken away.
func (s goOn) check(ctx context.Context, c *lab.Cluster, n *lab.Node) error {
	seen, err := s.await(ctx, c, n)
	if err != nil {
		return err
	}
	if err := standsIn(ctx, c, n); err != nil {
		return fmt.Errorf("%s says to go on after node %d, but %w:\n%s", s.name, n.ID, err, seen)
	}
	return nil
}

// A script replaces all three disks in turn, and waits for nothing but one signal. Each node is erased the moment that
// the signal allows it, so an early signal would cost the majority or the records.
//
//test:gate
func TestSignalsAllowTheNextDisk(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3}, func(_ context.Context, t *testing.T, c tally) {
		ctx := within(t, time.Minute)
		c.create(ctx, "plain", lab.ISR, c.Nodes()...)
		c.create(ctx, "carried", c.Backend, c.Nodes()...)
		for _, s := range signals {
			c.write(ctx)
			awaitHealthy(ctx, t, c.Cluster)
			for _, n := range c.Nodes() {
				loseDisk(t, n)
				must.NoError(t, n.Rejoin(n.Others()...))
				must.NoError(t, n.Start())
				must.NoError(t, s.check(ctx, c.Cluster, n))
			}
			c.verify(ctx)
		}

		// Neither a demoted voter nor an observer holds up a signal, although only two voters are left.
		demoted := c.Node(3)
		c.eventually(ctx, "consensus", "transfer-leader", "--to", diskOf(t, c.Node(1)))
		c.eventually(ctx, "consensus", "demote", diskOf(t, demoted))
		must.NoError(t, demoted.Stop(ctx))
		must.NoError(t, demoted.Start())
		observer := grow(ctx, t, c.Cluster, 1, "observer")[0]
		for _, s := range signals {
			for _, n := range []*lab.Node{demoted, observer} {
				_, err := s.await(ctx, c.Cluster, n)
				must.NoError(t, err)
			}
		}
	})
}

// A node that has stopped looks well in the metadata until its session ends, and here that takes longer than the test.
// Health must fail all the same. It must pass if only the client cannot reach the node.
//
//test:gate
func TestHealthTellsAStoppedNodeFromAnUnreachableOne(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, Kafka: map[string]any{"broker.session.timeout.ms": 600_000}}, func(_ context.Context, t *testing.T, c tally) {
		ctx := within(t, time.Minute)
		observer := grow(ctx, t, c.Cluster, 1, "observer")[0] // it has no replica whose silence could show
		awaitHealthy(ctx, t, c.Cluster)
		health := []string{"cluster", "health", "--timeout", "5m", "-b", c.Node(1).Client}
		must.NoError(t, observer.Pause())
		says(ctx, t, c.Cluster, false, "broker 4 answers neither this client nor the controller", health...)
		must.NoError(t, observer.Resume())

		must.NoError(t, observer.Stop(ctx))
		unused, err := ports.ReserveWith(1)
		must.NoError(t, err)
		t.Cleanup(func() { must.NoError(t, unused.Release()) })
		must.NoError(t, observer.Edit(func(file map[string]any) {
			file["listeners"].([]any)[0].(map[string]any)["advertise"] = fmt.Sprint("127.0.0.1:", unused.Numbers[0])
		}))
		must.NoError(t, observer.Start())
		must.NoError(t, observer.AwaitReady(ctx))
		says(ctx, t, c.Cluster, true, "not checked: broker 4 did not answer", append(health, "--wait")...)
	})
}

// standsIn returns why a node with a new disk could not stand in for another one yet. It asks once, and does not wait.
func standsIn(ctx context.Context, c *lab.Cluster, n *lab.Node) error {
	status, err := n.Consensus(ctx)
	if err != nil {
		return err
	}
	var voters []int32
	for _, m := range status.Config.Members {
		if m.Role == "voter" {
			voters = append(voters, m.Broker)
		}
	}
	if len(voters) != len(c.Nodes()) || !slices.Contains(voters, int32(n.ID)) {
		return fmt.Errorf("it knows these members: %s", members(status))
	}
	controller, err := c.AwaitController(ctx) // no other node is sure to have the newest metadata
	if err != nil {
		return err
	}
	var behind error
	err = controller.AwaitPartitions(ctx, "in any state", func(p lab.Partition) bool {
		if len(p.ISR) < len(p.Replicas) {
			behind = fmt.Errorf("a partition is not in sync: %+v", p)
		}
		return true
	})
	return errors.Join(err, behind)
}
