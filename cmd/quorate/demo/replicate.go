package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
)

// replicateWith does what an operator would: it gives the nodes the backend, and changes the topic's setting.
func (c *cluster) replicateWith(ctx context.Context, to backend) (string, error) {
	from := c.carrier
	if to.sameAs(from) {
		return "", fmt.Errorf("%s is already on %s", topic, from.name)
	}
	to, err := to.copiedTo(ctx, c.cfg, c.lab.Dir)
	if err != nil {
		return "", err
	}
	if to.path != "" {
		// A name is never reused, because its process and its directory outlive the topic's stay for a while.
		c.carriers++
		if c.carriers > 1 {
			to.name = fmt.Sprintf("%s-%d", to.name, c.carriers)
		}
	}
	if err := c.revive(ctx); err != nil {
		return "", err
	}
	begun := time.Now()
	c.load.Mark()
	defer c.show("")
	if err := c.offer(ctx, to); err != nil {
		return "", err
	}
	if failure := c.moveTopic(ctx, to.name); failure != nil {
		err := c.moveTopic(ctx, from.name)
		if err == nil { // until then, the topic may need the section
			err = c.removeSection(to)
		}
		if err != nil {
			return "", fmt.Errorf("%s did not move to %s: %s; nor did it return to %s: %w", topic, to.name, cli.Printable(failure.Error()), from.name, err)
		}
		return fmt.Sprintf("%s stays on %s: %s; %s", topic, from.name, cli.Printable(failure.Error()), c.verdict(ctx)), nil
	}
	c.carrier = to
	took := time.Since(begun)
	if from.path != "" {
		if err := c.removeSection(from); err != nil {
			return "", err
		}
	}
	gap, err := c.acknowledgedSince(ctx, time.Now())
	if err != nil {
		return fmt.Sprintf("%s moved to %s, but after %v some partitions still acknowledge nothing", topic, to.name, outageTimeout), nil
	}
	return fmt.Sprintf("%s moved to %s in %.2f s; the longest wait for an acknowledgement was %.2f s; %s",
		topic, to.name, took.Seconds(), gap.Seconds(), c.verdict(ctx)), nil
}

// offer adds a plugin to the config files, and has the nodes read them.
func (c *cluster) offer(ctx context.Context, b backend) error {
	if b.path == "" {
		return nil
	}
	if err := c.lab.SetSection(b.name, b.section()); err != nil {
		return err
	}
	for _, n := range c.lab.Nodes() {
		if err := n.Reload(ctx); err != nil {
			return err
		}
	}
	c.show(fmt.Sprintf("added consensus/backends/%s to each node's file, and sent SIGHUP", b.name))
	return nil
}

// moveTopic sets the topic's mechanism and waits until all partitions are on it. The error gives the cluster's reason.
func (c *cluster) moveTopic(ctx context.Context, mechanism string) error {
	// The controller refuses a new backend until the nodes have checked it.
	err := until(ctx, blockedTimeout, func(ctx context.Context) error { return c.lab.SetReplication(ctx, mechanism, topic) })
	if err != nil {
		return err
	}
	c.show(fmt.Sprintf("set %s=%s for %s", lab.ReplicationSetting, mechanism, topic))
	return until(ctx, outageTimeout, func(ctx context.Context) error {
		report, err := c.lab.Node(1).Replication(ctx, topic)
		if err != nil || report.Topics[topic].Settled(mechanism) {
			return err
		}
		return errors.New(obstacles(report))
	})
}

// until repeats try until it succeeds or the time is up, and returns its last result. Each try has a timeout of its own,
// so that the last one reports the obstacle and not its interruption.
func until(ctx context.Context, timeout time.Duration, try func(context.Context) error) (last error) {
	trying, stop := context.WithTimeout(ctx, timeout)
	defer stop()
	_ = lab.Await(trying, "the cluster", func(context.Context) (bool, string) { // last says more than its error
		ctx, cancel := context.WithTimeout(ctx, blockedTimeout)
		defer cancel()
		last = try(ctx)
		return last == nil, ""
	})
	return last
}

// obstacles says why the topic is not on the mechanism that it asks for.
func obstacles(report logletstatus.Report) string {
	wanted := report.Topics[topic].Mechanism()
	for _, t := range report.Troubles {
		if t.Backend == wanted {
			return fmt.Sprintf("%s fails on node %d: %s", t.Backend, t.Broker, t.Why)
		}
	}
	if reasons := report.Topics[topic].Reasons(); len(reasons) > 0 {
		return reasons[0].String() // the others usually say the same of another node
	}
	return "the move did not finish"
}
