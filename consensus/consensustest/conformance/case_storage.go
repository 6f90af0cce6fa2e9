package conformance

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/faults"
)

var storageCases = notOnStore(storesDisks, []Case{
	{Number: 6, Name: "more proposals than the window takes", Level: 1, Nodes: 1, Rules: []string{"P2", "P6", "P3"}, Faults: true, run: overrun},
	{Number: 16, Name: "writes and syncs fail", Level: 1, Nodes: 1, Rules: []string{"S1", "S2", "L8"}, Faults: true, run: failingStorage},
	{Number: 16, Name: "each log's real sync fails", Level: 1, Nodes: 1, Rules: []string{"S2", "L8"}, Process: true, Gate: true, run: failingSyncs},
	{Number: 16, Name: "reads fail at recovery", Level: 1, Nodes: 1, Rules: []string{"S2", "L8", "D3"}, Process: true, Faults: true, run: failingReads},
	{Number: 16, Name: "the file system is full", Level: 1, Nodes: 1, Rules: []string{"S1", "S2", "L8"}, Process: true, run: fullFileSystem},
	{Number: 16, Name: "a leader's disk fails under load", Level: 3, Nodes: 3, Rules: []string{"S1", "S2", "P3", "D3"}, Process: true, Faults: true, run: leadersDiskFails},
	{Number: 17, Name: "syncs are seen while they last", Level: 1, Nodes: 1, Rules: []string{"L3"}, Process: true, Faults: true, run: slowSyncsAreSeen},
	{Number: 17, Name: "slow disks elect nobody", Level: 3, Nodes: 3, Rules: []string{"T7", "P3"}, Faults: true, Alone: true, run: slowDisks},
}...)

// The most proposals that overrun keeps in flight, and a bound for the size of each.
const (
	maxFlood   = 1 << 16
	floodBytes = 64
)

// overrun overfills the window while the disk is slow. Exactly the excess proposals must be rejected, immediately.
func overrun(l *lab) {
	n := l.cluster.nodes[0]
	n.withFaults()
	n.start(consensus.OpenBootstrap)
	l.load.commit(20, 4)
	requireArmed(l, n)
	limit := int(l.described.Limits.MaxInflightProposals)
	requireFloodable(l, limit)
	overrun, slow := 0, 2*time.Second
	for round := 0; overrun < l.scale(1, 3, 10) && round < 3+l.scale(1, 3, 10); round++ {
		_, at := l.cluster.leader()
		fault := n.inject(faults.Sync, "delay "+slow.String())
		results := flood(l, n, at.Term, limit+limit/4+1)
		last := l.load.await(results[len(results)-1])
		select {
		case r := <-results[0]:
			// The disk was faster than the proposals, or the plugin waited for it.
			l.log.Warn("the window was not overrun in time", "first", r.Outcome.String())
			results[0] = answered(r)
			slow = min(2*slow, l.opts.Patience/2)
		default:
			overrun++
			if last.Outcome != consensus.Rejected || !errors.Is(last.Err, consensus.ErrOverloaded) {
				l.checks.breaks("P6", "the limit is %d and no proposal has been decided, but proposal %d is %s: %v", limit, len(results), last.Outcome, last.Err)
			}
		}
		results[len(results)-1] = answered(last)
		l.within(l.opts.Patience, func() bool { return fault.watch.opened() || len(results[0]) > 0 })
		fault.requireSeen()
		fault.clear()
		withinWindow(l, at.Term, results, limit)
		l.load.commit(20, 4)
	}
	if overrun == 0 {
		l.checks.breaks("P6", "proposals beyond the window of %d are refused only once earlier ones are decided", limit)
	}
	l.load.converge()
}

func requireFloodable(l *lab, limit int) {
	if window := l.described.Limits.MaxInflightBytes; limit > maxFlood || window > 0 && window < uint64(limit)*floodBytes {
		l.notRun("the kit cannot fill a window of %d proposals and %d bytes", limit, window)
	}
}

func answered(r consensus.Result) <-chan consensus.Result {
	results := make(chan consensus.Result, 1)
	results <- r
	return results
}

// flood proposes count commands without waiting, continuing from the sequencer's last committed sequence.
func flood(l *lab, n *node, term uint64, count int) []<-chan consensus.Result {
	l.load.sequences.mu.Lock()
	next := max(l.load.sequences.next[term], 1)
	l.load.sequences.mu.Unlock()
	c := n.client()
	results := make([]<-chan consensus.Result, count)
	for i := range results {
		command, sequence := l.load.command(), next+uint64(i)
		l.checks.proposed(command, n.id, term)
		env := consensus.Envelope{ExpectedTerm: term, Sequence: sequence, Payload: []byte(command)}
		answer, out := c.Enqueue(consensus.Proposal{Group: consensus.Metadata, Term: term, Sequence: sequence, Data: env.Append(nil)}), make(chan consensus.Result, 1)
		l.load.background.Go(func() {
			select {
			case r := <-answer:
				l.checks.result(command, r)
				out <- r
			case <-l.ctx.Done():
			}
		})
		results[i] = out
	}
	return results
}

// withinWindow checks that the proposals that fit the window were committed, and resumes the sequencer after them.
func withinWindow(l *lab, term uint64, window []<-chan consensus.Result, limit int) {
	committed, refused := 0, 0
	for i, results := range window {
		r := l.load.await(results)
		switch {
		case r.Outcome == consensus.Committed && committed == i:
			committed++
		case errors.Is(r.Err, consensus.ErrOverloaded):
			refused++
			if i < limit {
				l.giveUp("P6", "proposal %d of a window of %d is refused: %v", i+1, limit, r.Err)
			}
		case r.Outcome != consensus.Rejected:
			l.giveUp("P2", "proposal %d, after %d that were committed and others that were refused, is %s: %v", i+1, committed, r.Outcome, r.Err)
		}
	}
	l.figure("overloaded", float64(refused))
	l.load.sequences.mu.Lock()
	defer l.load.sequences.mu.Unlock()
	l.load.sequences.next[term] = max(l.load.sequences.next[term], 1) + uint64(committed)
}

// failingStorage makes writes and syncs fail. Nothing more is committed, the process exits with 74, and earlier commits
// survive.
func failingStorage(l *lab) {
	n := l.cluster.nodes[0]
	n.withFaults()
	n.start(consensus.OpenBootstrap)
	l.load.commit(20, 4)
	requireArmed(l, n)
	// A write comes first, because it shows whether the faults reach every file.
	ways := [][2]string{{faults.Write, "error ENOSPC"}, {faults.Sync, "error EIO"}, {faults.Write, "error EIO"}, {faults.Sync, "error ENOSPC"}}
	for i := range l.scale(2, 4, 20) {
		failOperation(l, ways[i%len(ways)][0], ways[i%len(ways)][1])
		n.start(consensus.OpenRecover)
		l.cluster.leader()
		l.load.converge()
		l.load.commit(20, 4)
	}
	l.load.converge()
}

// failOperation injects an error into the leader, proposes, and expects the leader to exit. It returns that replica,
// whose disk works again.
func failOperation(l *lab, operation, what string) *node {
	n, at := l.cluster.leader()
	n.ending.Store(true)
	fault, command := n.inject(operation, what), l.load.command()
	why := fmt.Sprintf("every %s fails with %q", operation, what)
	r := l.load.await(l.load.propose(n, at.Term, command))
	if r.Outcome == consensus.Rejected && len(l.cluster.nodes) > 1 {
		l.load.commit(1, 1) // it may have lost its leadership, and then writes only what its successor sends
	}
	l.within(l.opts.Patience, func() bool { return fault.watch.opened() || n.hasApplied(command) })
	fault.requireSeen()
	storageExit(l, n, why)
	if operation == faults.Write {
		if files := filesWith(l, n, command); len(files) > 0 {
			l.notRun("%s: it wrote an entry to %s without checking %s", faultMissed, strings.Join(files, " and "), faults.DirKey)
		}
	}
	if r.Outcome == consensus.Committed && len(l.cluster.nodes) == 1 { // followers could commit it without their leader
		l.checks.breaks("S2", "%s, and a proposal is committed at %d", why, r.Index)
	}
	fault.clear()
	return n
}

// storageExit expects n to exit with 74. An in-process replica cannot exit, so it must reject all proposals instead,
// even after the disk recovers.
func storageExit(l *lab, n *node, why string) {
	p := n.process()
	if p == nil {
		at := n.leadership()
		if at.Role == consensus.LeaderReady {
			if r := l.load.await(l.load.propose(n, at.Term, l.load.command())); r.Outcome == consensus.Committed {
				l.checks.breaks("S2", "%s, but the replica keeps working", why)
			}
		}
		n.kill()
		return
	}
	n.ending.Store(true)
	if !l.within(l.opts.Patience, func() bool { return hasExited(p) }) {
		l.checks.breaks("S2", "%s, but the process keeps running", why)
	} else if code := p.ExitCode(); code != consensus.ExitStorage {
		l.checks.breaks("L8", "%s, and the process exits with %d, want %d", why, code, consensus.ExitStorage)
	}
	n.kill()
	if l.checks.anyBroken() {
		l.abandon() // further rounds would report the same
	}
}

func hasExited(p Process) bool {
	select {
	case <-p.Exited():
		return true
	default:
		return false
	}
}

// failingReads makes reads fail during recovery. The replica must exit with 74, and a later start must recover
// everything.
func failingReads(l *lab) {
	n := l.cluster.nodes[0]
	n.withFaults()
	n.start(consensus.OpenBootstrap)
	l.load.commit(200, 16)
	l.load.converge()
	requireArmed(l, n)
	n.kill()
	fault := n.inject(faults.Read, "error EIO")
	if err := n.tryStart(consensus.OpenRecover); err == nil {
		// It may not have read anything yet, in which case it must fail soon.
		p := n.process()
		n.ending.Store(true)
		l.within(l.opts.Patience, func() bool { return fault.watch.opened() || hasExited(p) || n.applied() >= l.checks.highestCommitted() })
		fault.requireSeen()
		if !l.within(3*l.cluster.timing.ElectionTimeout, func() bool { return hasExited(p) }) {
			if leader, _ := l.cluster.ready(); leader != nil {
				l.checks.breaks("S2", "every read of the log fails, but the replica recovers and becomes the leader")
			}
		}
		n.kill()
	} else if code := exitCodeOf(err); code != consensus.ExitStorage {
		l.checks.breaks("L8", "every read of the log fails, and the plugin exits at startup with %d, want %d: %v", code, consensus.ExitStorage, err)
	}
	fault.clear()
	n.start(consensus.OpenRecover)
	l.cluster.leader()
	l.load.converge()
	l.load.commit(5, 1)
	l.load.converge()
}

// tmpfsBytes is the size of the file system to fill. It holds a few log segments.
const tmpfsBytes = 256 << 20

// fullFileSystem fills a replica's file system. The replica must exit with 74 or continue in the space it has. Its
// commits must be intact once space is freed.
func fullFileSystem(l *lab) {
	n := l.cluster.nodes[0]
	if err := mountTmpfs(n.dir, tmpfsBytes); err != nil {
		l.notRun("a small file system cannot be mounted: %v", err)
	}
	l.cluster.cleanups = append(l.cluster.cleanups, func() { l.checkMachine(unmountTmpfs(n.dir)) })
	l.must(os.Chmod(n.dir, 0o700))
	err := n.tryStart(consensus.OpenBootstrap)
	if exitCodeOf(err) == consensus.ExitStorage { // it may preallocate more, or need O_DIRECT
		l.notRun("the plugin does not start on a tmpfs of %s: %v", size(tmpfsBytes), err)
	}
	n.mustHaveStarted(err)
	l.load.commit(20, 4)
	filler := filepath.Join(n.dir, "ballast")
	_, at := l.cluster.leader()
	n.ending.Store(true) // a write of its own may end it before the first proposal
	fillFileSystem(l, filler)
	padding := make([]byte, 256<<10)
	ended := false
	for range 2 * tmpfsBytes / len(padding) {
		_, _ = rand.Read(padding) // it never fails; a backend may compress anything else
		if r := l.load.await(l.load.propose(n, at.Term, l.load.command()+string(padding))); r.Outcome != consensus.Committed {
			ended = true
			break
		}
	}
	if !ended {
		l.giveUp("S2", "%d MiB were committed on a full file system of %d MiB", 2*tmpfsBytes>>20, tmpfsBytes>>20)
	}
	storageExit(l, n, "the file system is full")
	l.must(os.Remove(filler))
	n.start(consensus.OpenRecover)
	l.cluster.leader()
	l.load.converge()
	l.load.commit(5, 1)
	l.load.converge()
}

// fillFileSystem writes a file until there is no room.
func fillFileSystem(l *lab, path string) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	l.must(err)
	block := make([]byte, 64<<10)
	for err == nil {
		_, err = f.Write(block)
	}
	if !isFull(err) {
		l.must(err)
	}
	l.must(f.Close())
}

// leadersDiskFails makes the leader's disk fail. The other replicas continue, and the leader restarts with everything
// it acknowledged.
func leadersDiskFails(l *lab) {
	for _, n := range l.cluster.nodes {
		n.withFaults()
	}
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(20, 4)
	l.load.converge()
	for _, n := range l.cluster.nodes {
		requireArmed(l, n)
	}
	// Only without load is it certain that the proposal precedes the exit, and shows the files that the faults miss.
	failOperation(l, faults.Write, "error EIO").start(consensus.OpenRecover)
	stop := l.load.start(16)
	for i := range l.scale(2, 8, 40) {
		l.load.advance(20)
		failed := failOperation(l, []string{faults.Sync, faults.Write}[i%2], "error EIO")
		l.load.advance(20)
		failed.start(consensus.OpenRecover)
	}
	stop()
	l.load.converge()
}

// slowSyncsAreSeen checks that a slow sync shows up in the health check and does not block the loop.
func slowSyncsAreSeen(l *lab) {
	n := l.cluster.nodes[0]
	n.withFaults()
	n.start(consensus.OpenBootstrap)
	l.load.commit(20, 4)
	requireArmed(l, n)
	_, at := l.cluster.leader()
	fault := n.inject(faults.Sync, "delay 700ms")
	command := l.load.command()
	pending := l.load.propose(n, at.Term, command)
	l.within(l.opts.Patience, func() bool { return fault.watch.opened() || n.hasApplied(command) })
	fault.requireSeen()
	var longest time.Duration
	l.cluster.eventually("L3", "a sync of 700 ms shows as current_sync_ms", func() bool {
		_, sync, err := n.process().Ask(l.ctx)
		if err != nil {
			l.giveUp("L3", "health during a slow sync: %v", err)
		}
		longest = max(longest, sync)
		return longest >= 100*time.Millisecond
	})
	l.figure("current_sync_ms", float64(longest.Milliseconds()))
	fault.clear()
	l.load.mustCommit(pending)
	l.cluster.eventually("L3", "a finished sync is no longer reported", func() bool {
		_, sync, err := n.process().Ask(l.ctx)
		return err == nil && sync < 700*time.Millisecond
	})
	l.load.commit(5, 1)
	l.load.converge()
}

// slowDisks checks that disk delays below the election timeout add latency but cause no election.
func slowDisks(l *lab) {
	l.cluster.timing = consensus.Timing{Heartbeat: 100 * time.Millisecond, ElectionTimeout: time.Second}
	restore := startOnSlowDisks(l, 150*time.Millisecond)
	stop := l.load.start(8)
	l.cluster.persists("T7", func() (what string, stalled bool) {
		leader, before := l.cluster.leader()
		began := l.checks.count()
		stalled = l.cluster.watch(time.Duration(l.scale(3, 6, 60))*time.Second, func() {})
		l.cluster.eventually("P3", "something is committed on slow disks, or another leader elected", func() bool {
			_, now := l.cluster.ready()
			return l.checks.count() > began || now.Term > before.Term
		})
		_, after := l.cluster.leader()
		l.figure("commits_on_slow_disks", float64(l.checks.count()-began))
		if after.Term == before.Term {
			return "", stalled
		}
		return fmt.Sprintf("every sync takes 150 ms, the election timeout is %s, and replica %d lost its leadership in term %d: the term is now %d",
			l.cluster.timing.ElectionTimeout, leader.id, before.Term, after.Term), stalled
	})
	restore()
	stop()
	l.load.converge()
}
