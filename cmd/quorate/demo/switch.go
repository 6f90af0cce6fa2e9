package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/ops/httpserver"
)

// blockedTimeout is how long a switch may be held up. The nodes need a moment to check the backend and to tell the
// controller.
const blockedTimeout = 15 * time.Second

// switchTo does what an operator would: it changes the config files, sends SIGHUP, and watches the status.
func (c *cluster) switchTo(ctx context.Context, to backend) (string, error) {
	from := c.backend
	if to.sameAs(from) {
		return "", fmt.Errorf("the cluster is already on %s", from.name)
	}
	to, err := to.namedUnlike(from).copiedTo(ctx, c.cfg, c.lab.Dir)
	if err != nil {
		return "", err
	}
	if err := c.revive(ctx); err != nil {
		return "", err
	}
	begun := time.Now()
	c.load.Mark()
	defer c.show("")
	failure, err := c.attempt(ctx, to)
	if err != nil || failure != "" {
		err = errors.Join(err, c.withdraw(ctx, to))
	}
	if err != nil {
		return "", err
	}
	if failure != "" {
		return fmt.Sprintf("the cluster stays on %s: %s; %s", from.name, cli.Printable(failure), c.verdict(ctx)), nil
	}
	c.mu.Lock()
	c.backend = to
	c.mu.Unlock()
	if err := c.removeSection(from); err != nil {
		return "", err
	}
	gap, _ := c.load.Since(begun)
	return fmt.Sprintf("the cluster moved to %s in %.2f s; the longest wait for an acknowledgement was %.2f s; %s",
		to.name, time.Since(begun).Seconds(), gap.Seconds(), c.verdict(ctx)), nil
}

// revive brings every node back, because a move to another backend needs all of them.
func (c *cluster) revive(ctx context.Context) error {
	if err := c.reconnect(); err != nil {
		return err
	}
	for _, n := range c.lab.Nodes() {
		if err := c.unfreeze(n.ID); err != nil {
			return err
		}
		if !n.Running() {
			if err := n.Start(); err != nil {
				return err
			}
		}
		c.setCondition(n.ID, up)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*outageTimeout)
	defer cancel()
	for _, n := range c.lab.Nodes() {
		if err := n.AwaitReady(ctx); err != nil {
			return err
		}
	}
	return nil
}

// attempt wishes a backend and shows the steps. It returns why the cluster did not switch, or "".
func (c *cluster) attempt(ctx context.Context, to backend) (failure string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*outageTimeout)
	defer cancel()
	before, err := c.lab.Node(1).Consensus(ctx)
	if err != nil {
		return "", fmt.Errorf("ask node 1 for its status: %w", err)
	}
	if to.path != "" {
		if err := c.lab.SetSection(to.name, to.section()); err != nil {
			return "", err
		}
	}
	if err := c.lab.Wish(ctx, to.name); err != nil {
		return "", err
	}
	c.show(fmt.Sprintf("set consensus/backend to %s in each node's file, and sent SIGHUP", to.name))
	w := switchWatch{to: to.name, failures: before.Switch.Failures, begun: time.Now(), show: c.show}
	err = lab.Await(ctx, "the switch to "+to.name, func(ctx context.Context) (over bool, seen string) {
		s, err := c.lab.Node(1).Consensus(ctx)
		if err != nil {
			return false, err.Error()
		}
		over, failure = w.see(s, time.Now())
		return over, fmt.Sprintf("%q", s.Switch.Lines())
	})
	return failure, err
}

// withdraw changes the config files back, so that the cluster does not keep trying.
func (c *cluster) withdraw(ctx context.Context, failed backend) error {
	ctx, cancel := context.WithTimeout(ctx, outageTimeout)
	defer cancel()
	if err := errors.Join(c.removeSection(failed), c.lab.Wish(ctx, c.backend.name)); err != nil {
		return err
	}
	return lab.Await(ctx, "the cluster to settle on "+c.backend.name, func(ctx context.Context) (bool, string) {
		s, err := c.lab.Node(1).Consensus(ctx)
		if err != nil {
			return false, err.Error()
		}
		return s.Name == c.backend.name && !s.Switch.Open(), fmt.Sprintf("%q", s.Switch.Lines())
	})
}

// removeSection takes an unused plugin out of the config files.
func (c *cluster) removeSection(b backend) (err error) {
	for _, n := range c.lab.Nodes() {
		err = errors.Join(err, n.RemoveSection(b.name))
	}
	return err
}

// show tells the view how far a switch has come. An empty text ends that.
func (c *cluster) show(progress string) {
	c.mu.Lock()
	c.progress = progress
	c.mu.Unlock()
	if progress != "" && c.announce != nil {
		c.announce(progress)
	}
}

// switchWatch follows one switch through a node's status.
type switchWatch struct {
	to       string
	failures uint64 // before this switch
	begun    time.Time
	show     func(string)
	shown    int // steps
}

// see shows the steps that are new in s, including those that were too short to be seen. It reports whether the switch
// is over, and why it has failed.
func (w *switchWatch) see(s httpserver.ConsensusStatus, now time.Time) (over bool, failure string) {
	reached, done := s.Switch.StepNumber(), s.Name == w.to && s.Switch.Step == "" && len(s.Backends) == 1
	if done {
		reached = len(switchstatus.Steps)
	}
	for ; w.shown < reached; w.shown++ {
		w.show(switchstatus.Status{Step: switchstatus.Steps[w.shown].Name}.Progress())
	}
	switch {
	case s.Switch.Failures > w.failures && s.Switch.GivenUp != "":
		return true, "the switch was given up: " + s.Switch.GivenUp
	case w.shown == 0 && s.Switch.Blocked != "" && now.Sub(w.begun) > blockedTimeout:
		return true, "the switch cannot start: " + s.Switch.Blocked
	default:
		return done, ""
	}
}
