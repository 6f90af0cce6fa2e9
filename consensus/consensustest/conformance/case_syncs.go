package conformance

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/fsyncpause"
	"github.com/quorate/quorate/consensus/sdk/faults"
)

// probeCommits is how many single commits show which files a replica syncs regularly.
const probeCommits = 8

// syncsOf returns the gate before the system calls of n's process, or nil.
func syncsOf(n *node) *fsyncpause.Gate {
	if p, ok := n.client().(process); ok && p.syncs != nil && p.syncs.Ready() == nil {
		return p.syncs
	}
	return nil
}

// failingSyncs fails the real syncs of each log in turn. Injected faults reach only the code that checks for them, which
// a library's own storage does not.
func failingSyncs(l *lab) {
	n := l.cluster.nodes[0]
	gateAll(l)
	// Each process is asked again, because it may have begun new files.
	for i, logs := 0, syncedLogs(l, n); i < len(logs); i, logs = i+1, syncedLogs(l, n) {
		failSyncsOf(l, n, logs[i], len(logs) == 1)
		n.start(consensus.OpenRecover)
	}
}

// syncedLogs commits, and returns the paths of the files that n syncs for most commits.
func syncedLogs(l *lab, n *node) []string {
	g := syncsOf(n)
	if g == nil {
		l.notRun("syncs cannot be held back here")
	}
	l.cluster.leader()
	g.CountSyncs()
	for range probeCommits {
		l.load.commit(1, 1)
		l.load.converge()
	}
	synced := g.Synced()
	maps.DeleteFunc(synced, func(_ string, count int) bool { return count < probeCommits/2 })
	if len(synced) == 0 {
		l.notRun("the plugin does not call fsync or fdatasync on the same file for most commits")
	}
	return slices.Sorted(maps.Keys(synced))
}

// failSyncsOf expects n to exit once a sync of path has failed. A proposal may still be committed through another file.
func failSyncsOf(l *lab, n *node, path string, onlyLog bool) {
	g, why := syncsOf(n), fmt.Sprintf("every sync of %s fails with EIO", filepath.Base(path))
	_, at := l.cluster.leader()
	n.ending.Store(true)
	l.note("%s", why)
	g.Fail(path)
	var last consensus.Result
	reached := l.within(l.opts.Patience, func() bool {
		last = l.load.await(l.load.propose(n, at.Term, l.load.command()))
		return g.Synced()[path] > 0 || hasExited(n.process())
	})
	if !reached {
		n.kill()
		l.notRun("%s: it stopped syncing %s before the fault", faultMissed, filepath.Base(path))
	}
	if onlyLog && last.Outcome == consensus.Committed {
		reportEarly(l, n, "S2", "%s, and a proposal is committed at %d", why, last.Index)
	}
	storageExit(l, n, why)
}

// startOnSlowDisks starts all replicas, and then delays their syncs until restore is called. It delays the system calls
// where it can, since an injected fault may miss a library's files.
func startOnSlowDisks(l *lab, delay time.Duration) (restore func()) {
	gated := noGate(l.cluster.front) == ""
	for _, n := range l.cluster.nodes {
		n.withFaults()
		n.gated = gated
	}
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(20, 4)
	var undo []func()
	for _, n := range l.cluster.nodes {
		if g := syncsOf(n); g != nil && fsyncpause.Bypass(n.process().PID()) == "" {
			l.note("each sync of replica %d now takes %s", n.id, delay)
			g.Delay(delay)
			undo = append(undo, func() { g.Delay(0) })
			continue
		}
		requireArmed(l, n)
		n.fault(faults.Sync, "delay "+delay.String())
		undo = append(undo, func() { n.fault(faults.Sync, "") })
	}
	n, at := l.cluster.leader()
	began := time.Now()
	r := l.load.await(l.load.propose(n, at.Term, l.load.command()))
	if r.Outcome == consensus.Committed && time.Since(began) < delay {
		l.notRun("%s: a commit took less than the delay of one sync", faultMissed)
	}
	return func() {
		for _, f := range undo {
			f()
		}
	}
}
