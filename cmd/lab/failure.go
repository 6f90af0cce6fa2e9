package lab

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
)

// Failure is one way to take a node down and bring it back.
type Failure struct {
	begin func(context.Context, *Node) error
	end   func(*Node) error
}

// The failures of a node. Isolated needs Options.Proxies.
var (
	Killed = Failure{
		func(_ context.Context, n *Node) error { return errors.Join(n.setDistantLinks(Refused), n.Kill()) },
		func(n *Node) error { return errors.Join(n.setDistantLinks(Flowing), n.Start()) },
	}
	Stopped  = Failure{func(ctx context.Context, n *Node) error { return n.Stop(ctx) }, (*Node).Start}
	Paused   = Failure{func(_ context.Context, n *Node) error { return n.Pause() }, (*Node).Resume}
	Isolated = Failure{
		func(_ context.Context, n *Node) error { return n.cluster.Isolate(n.ID, Frozen) },
		func(n *Node) error { return n.cluster.Heal() },
	}
)

// setDistantLinks changes the links to the node in a cluster with Options.Distance. Peers notice a dead node by its
// refused connections, so proxies that only stand for distance must refuse them too.
func (n *Node) setDistantLinks(how Traffic) (err error) {
	if n.cluster.Distance.IsZero() {
		return nil
	}
	err = n.cluster.Cut(faultproxy.Unknown, n.ID, how) // the advertised addresses, which all peers share
	for _, other := range n.Others() {
		err = errors.Join(err, n.cluster.Cut(other.ID, n.ID, how))
	}
	return err
}

// FailLeader makes the leader of a topic under load fail, and returns the longest time without an acknowledgement once
// the node is back in sync. The topic must have one partition, with a replica on every node.
func (c *Cluster) FailLeader(ctx context.Context, f Failure, topic string, l *verifiableload.Load) (time.Duration, error) {
	leader, err := c.Leader(ctx, c.Node(1), topic, 0)
	if err != nil {
		return 0, err
	}
	l.Mark()
	if err := f.begin(ctx, leader); err != nil {
		return 0, err
	}
	other := leader.Others()[0]
	err = Await(ctx, "another leader", func(ctx context.Context) (bool, string) {
		now, err := c.Leader(ctx, other, topic, 0)
		return err == nil && now != leader, fmt.Sprint(err)
	})
	if err != nil {
		return 0, err
	}
	gap, err := AwaitGap(ctx, l)
	if err != nil {
		return 0, err
	}
	if err := f.end(leader); err != nil {
		return 0, err
	}
	return gap, errors.Join(leader.AwaitReady(ctx), leader.AwaitTopic(ctx, topic, len(c.nodes)))
}

// AwaitGap waits for the next acknowledgement, and returns the longest time between
// acknowledgements since the load's mark.
func AwaitGap(ctx context.Context, l *verifiableload.Load) (gap time.Duration, err error) {
	now := time.Now()
	err = Await(ctx, "an acknowledgement", func(context.Context) (acknowledged bool, _ string) {
		gap, acknowledged = l.Since(now)
		return acknowledged, "none"
	})
	return gap, err
}
