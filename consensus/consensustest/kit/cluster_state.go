package kit

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/consensus"
)

// eventually waits for done, and ends the case on a timeout or if the kit has
// lost contact with every plugin that should be running.
func (cl *cluster) eventually(rule, what string, done func() bool) {
	var lost error
	reached := cl.t.within(cl.t.opts.Patience, func() bool {
		if done() {
			return true
		}
		lost = cl.allLost()
		return lost != nil
	})
	if lost != nil {
		cl.t.leaderless = true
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
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			s, err := c.Status(ctx, consensus.Metadata)
			cancel()
			fmt.Fprintf(&b, "; replica %d: applied %d, %s in term %d of %d, log %d to %d, commit %d, %v", n.id, n.applied(),
				s.Leadership.Role, s.Leadership.Term, s.Leadership.Leader, s.FirstIndex, s.LastIndex, s.CommitIndex, err)
		}
	}
	return b.String()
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
		reporter, ok := p.(BreakReporter)
		if !ok {
			return nil
		}
		broken := reporter.Broken()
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

// lastWords returns the replicas' last error output.
func (cl *cluster) lastWords() (words []string) {
	for _, n := range cl.nodes {
		n.mu.Lock()
		for _, line := range n.words {
			words = append(words, fmt.Sprintf("replica %d: %s", n.id, line))
		}
		n.mu.Unlock()
	}
	return words
}
