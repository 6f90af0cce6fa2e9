package conformance

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
)

// eventually waits for done, and ends the case on a timeout, if a replica has crashed, or if the kit has
// lost contact with every plugin that should be running.
func (cl *cluster) eventually(rule, what string, done func() bool) {
	var lost error
	reached := cl.t.within(cl.t.opts.Patience, func() bool {
		if done() {
			return true
		}
		if cl.crash(crashGrace) != nil {
			cl.t.abandon() // the crash is the finding, and says nothing about rule
		}
		lost = cl.allLost()
		return lost != nil
	})
	if lost != nil {
		cl.t.leaderless = true
		if cl.crash(0) != nil {
			cl.t.abandon()
		}
		cl.t.giveUp(rule, "waited for %s: %v", what, lost)
	}
	if !reached {
		cl.t.giveUp(rule, "timed out after %s waiting for: %s%s", cl.t.opts.Patience, what, cl.status())
	}
}

// status returns every replica's status, for reports.
func (cl *cluster) status() string {
	var b bytes.Buffer
	for _, n := range cl.nodes {
		if c := n.client(); c != nil {
			fmt.Fprintf(&b, "; replica %d: %s", n.id, statusText(c, consensus.Metadata, n.applied()))
		}
	}
	return b.String()
}

// statusText describes one replica of a group, whose host has applied the log up to an index.
func statusText(c consensus.Client, group consensus.GroupID, applied uint64) string {
	if p, ok := c.(Process); ok && hasExited(p) {
		return howItEnded(p.ExitCode())
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	s, err := c.Status(ctx, group)
	if err != nil {
		return fmt.Sprintf("applied %d, no status: %v", applied, err)
	}
	leader := "no leader"
	if s.Leadership.Leader != 0 {
		leader = fmt.Sprintf("leader %d", s.Leadership.Leader)
	}
	return fmt.Sprintf("applied %d, %s in term %d, %s, log %d to %d, commit %d, snapshot %d", applied,
		s.Leadership.Role, s.Leadership.Term, leader, s.FirstIndex, s.LastIndex, s.CommitIndex, s.SnapshotIndex)
}

// ready returns the node that leads in the highest term, is ready, and has
// applied its ready index.
func (cl *cluster) ready() (*node, consensus.Leadership) {
	var leader *node
	var at consensus.Leadership
	for _, n := range cl.allNodes() {
		if s := n.leadership(); s.Role == consensus.LeaderReady && n.applied() >= s.ReadyIndex && (leader == nil || s.Term > at.Term) {
			leader, at = n, s
		}
	}
	return leader, at
}

// leader waits for a ready leader.
func (cl *cluster) leader() (leader *node, at consensus.Leadership) {
	cl.t.leaderless = true
	cl.eventually("T4", "a leader that is ready", func() bool {
		leader, at = cl.ready()
		return leader != nil
	})
	cl.t.leaderless = false
	return leader, at
}

// allLost returns the reason if the kit has lost contact with every plugin that should be running.
func (cl *cluster) allLost() (why error) {
	for _, n := range cl.allNodes() {
		p := n.process()
		if p == nil {
			continue
		}
		broken := p.Broken()
		if broken == nil {
			return nil
		}
		if hasExited(p) {
			broken = fmt.Errorf("the plugin has exited with %d: %w", p.ExitCode(), broken)
		}
		why = fmt.Errorf("replica %d: %w", n.id, broken)
	}
	return why
}

// lastWords returns the replicas' last error output. Routine lines are left out if an exit explains the failure.
func (cl *cluster) lastWords() (words []string) {
	for _, n := range cl.nodes {
		n.mu.Lock()
		for _, line := range n.words {
			if !cl.exits.any() || !strings.HasPrefix(line, "INFO ") && !cl.exits.quotes(line) {
				words = append(words, fmt.Sprintf("replica %d: %s", n.id, line))
			}
		}
		n.mu.Unlock()
	}
	return words
}
