package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/cmd/lab"
)

// calm is how long every partition must have worked before an outage counts as over. A half-broken node may keep
// acknowledging records until the others react to it.
const calm = 3 * time.Second

// cut drops what one node sends to another, but not the reverse.
func (c *cluster) cut(ctx context.Context, from, to int) (string, error) {
	if from == to {
		return "", errors.New("cut needs two different nodes, for instance: cut 1 2")
	}
	return c.impair(ctx, from, halfCut, fmt.Sprintf("what node %d sends to node %d is lost", from, to), func() error {
		return c.lab.Cut(from, to, lab.Frozen)
	})
}

// block drops the connections to a node's cluster/bind.
func (c *cluster) block(ctx context.Context, node int) (string, error) {
	return c.impair(ctx, node, blocked, fmt.Sprintf("the cluster port of node %d is blocked", node), func() error {
		c.lab.BlockPort(node)
		return nil
	})
}

// hang holds back the syncs of a node's broker and plugins.
func (c *cluster) hang(ctx context.Context, node int) (string, error) {
	n := c.lab.Node(node)
	return c.impair(ctx, node, diskHung, fmt.Sprintf("the disk of node %d hangs", node), func() error {
		c.mu.Lock()
		c.resume[node] = func() error { n.MendDisk(); return nil }
		c.mu.Unlock()
		return n.HangDisk()
	})
}

// impair leaves a node half broken and reports how the cluster copes. Unlike after lose, the node may keep its partitions.
func (c *cluster) impair(ctx context.Context, node int, to condition, subject string, do func() error) (string, error) {
	for _, n := range c.lab.Nodes() {
		switch now := c.condition(n.ID); now {
		case up:
		case killed:
			return "", fmt.Errorf("this fault needs three working nodes; restart %d first", n.ID)
		default:
			return "", fmt.Errorf("this fault needs three working nodes, and node %d is %s; heal first", n.ID, now)
		}
	}
	before := c.partitionsNow(ctx)
	c.load.Mark()
	if err := do(); err != nil {
		return "", err
	}
	c.setCondition(node, to)
	gap, steady := c.load.AwaitSteady(ctx, calm, outageTimeout)
	if !steady {
		return fmt.Sprintf("%s; after %v some partitions still acknowledge nothing", subject, outageTimeout), nil
	}
	return fmt.Sprintf("%s; %s; %s", subject, moves(before, c.partitionsNow(ctx), gap), c.verdict(ctx)), nil
}

// moves describes the changes of leaders, whichever node they concern.
func moves(before, after []partitionState, gap time.Duration) string {
	wait := fmt.Sprintf("the longest wait for an acknowledgement was %.2f s", gap.Seconds())
	if len(before) != len(after) {
		return wait // no node answered
	}
	var deposed []string
	for p, was := range before {
		if id := fmt.Sprint(was.leader); was.leader != after[p].leader && !slices.Contains(deposed, id) {
			deposed = append(deposed, id)
		}
	}
	if deposed == nil {
		return "no leader changed, and " + wait
	}
	slices.Sort(deposed)
	return noun(deposed) + " replaced as leader, and " + wait
}
