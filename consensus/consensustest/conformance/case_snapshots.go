package conformance

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing/iotest"
	"time"

	"github.com/quorate/quorate/consensus"
)

var snapshotCases = []Case{
	{Number: 18, Name: "snapshots appear whole or not at all", Level: 1, Nodes: 1, Rules: []string{"S4"}, run: wholeSnapshots},
	{Number: 18, Name: "compaction", Level: 1, Nodes: 1, Rules: []string{"S5", "D5", "D3"}, run: compaction},
	{Number: 18, Name: "a snapshot is asked for", Level: 1, Nodes: 1, Rules: []string{"S6"}, run: snapshotWanted},
	{Number: 12, Name: "killed while it saves snapshots", Level: 1, Nodes: 1, Rules: []string{"S4", "S5", "D3", "S1"}, run: killedWhileSaving},
	{Number: 18, Name: "a follower gets the snapshot", Level: 2, Nodes: 3, Rules: []string{"D5", "S5", "D3"}, run: laggard},
	{Number: 18, Name: "snapshots older than the log", Level: 2, Nodes: 3, Rules: []string{"S4", "S5", "D3"}, run: olderSnapshots},
	{Number: 12, Name: "killed while it installs a snapshot", Level: 3, Nodes: 3, Rules: []string{"S4", "S5", "D5", "D3"}, run: killedWhileInstalling},
}

// mustSave saves a snapshot of n's state.
func mustSave(l *lab, n *node, size int) consensus.SnapshotMeta {
	meta, err := n.save(size)
	if err != nil {
		l.giveUp("S4", "replica %d: save a snapshot at %d: %v", n.id, meta.Index, err)
	}
	return meta
}

// noSnapshot checks that no snapshot is visible.
func noSnapshot(l *lab, n *node, when string) {
	if _, r, err := n.client().Snapshot(l.ctx, consensus.Metadata); !errors.Is(err, consensus.ErrNoSnapshot) {
		if err == nil {
			_ = r.Close() // it should not be there at all
		}
		l.checks.breaks("S4", "%s: %v", when, err)
	}
}

func wholeSnapshots(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(10, 4)
	l.load.converge()
	n := l.cluster.nodes[0]
	noSnapshot(l, n, "before the first snapshot")
	meta := n.copyState().meta()
	broken := io.MultiReader(bytes.NewReader(make([]byte, 3<<20)), iotest.ErrReader(errors.New("the host is gone")))
	if err := n.saveFrom(meta, broken); err == nil {
		l.checks.breaks("S4", "an incomplete snapshot was stored")
	}
	noSnapshot(l, n, "after an incomplete snapshot")
	meta = mustSave(l, n, l.scale(1<<20, 32<<20, 100<<20))
	wantSnapshot(l, n, meta)
	for _, index := range []uint64{meta.Index, meta.Index - 1} {
		stale := consensus.SnapshotMeta{Index: index, Term: meta.Term, Format: meta.Format}
		if err := n.saveBytes(stale, []byte("{}")); !errors.Is(err, consensus.ErrSnapshotStale) {
			l.checks.breaks("S4", "the newest snapshot is at %d, and saving another snapshot at %d returned %v", meta.Index, index, err)
		}
	}
	n.kill()
	l.cluster.startAll(consensus.OpenRecover)
	wantSnapshot(l, n, meta)
}

// wantSnapshot checks that want is the newest snapshot, and that its content is correct.
func wantSnapshot(l *lab, n *node, want consensus.SnapshotMeta) {
	meta, r, err := n.client().Snapshot(l.ctx, consensus.Metadata)
	if err != nil {
		l.checks.breaks("S4", "replica %d: read the snapshot back: %v", n.id, err)
		return
	}
	m, err := readMachine(meta, r)
	if err != nil || m.Index != want.Index || m.Term != want.Term {
		l.checks.breaks("S4", "replica %d: saved %+v, read back %+v: %v", n.id, want, meta, err)
		return
	}
	if chain, ok := l.checks.chain(m.Index); ok && chain != m.Chain {
		l.checks.breaks("S4", "replica %d: the snapshot's content has changed", n.id)
	}
}

// logKept begins the reason why a case that needs a compacted log was not run. No rule says when the metadata's log is
// compacted, so that costs no certificate.
const logKept = "the backend kept its log behind a snapshot"

// backlogs returns the growing numbers of entries with which a case tries to get the log compacted.
func backlogs(l *lab) []int { return []int{200, 1500, 12_000}[:l.scale(2, 3, 3)] }

func compaction(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	n := l.cluster.nodes[0]
	dropped, counts := false, backlogs(l)
	for round := range l.scale(3, 6, 20) {
		count := 100
		if !dropped && round < len(counts) {
			count = counts[round]
		}
		l.load.commit(count, 16)
		l.load.converge()
		old := n.copyState()
		meta := old.meta()
		l.load.commit(10, 4)
		data, err := old.bytes(0)
		l.must(err)
		if err := n.saveBytes(meta, data); err != nil {
			l.giveUp("S4", "save a snapshot at %d: %v", meta.Index, err)
		}
		dropped = l.within(5*l.cluster.timing.ElectionTimeout, func() bool {
			_, err := readEntries(l, n.client(), consensus.Metadata, 1, 1, l.opts.Patience)
			if err != nil && !errors.Is(err, consensus.ErrCompacted) {
				l.giveUp("D5", "a subscription from index 1 yields neither that entry nor the snapshot at %d: %v", meta.Index, err)
			}
			return err != nil
		}) || dropped
		if entries, err := readEntries(l, n.client(), consensus.Metadata, meta.Index+1, 10, l.opts.Patience); err != nil {
			l.checks.breaks("S5", "reading past the snapshot at %d: %d entries, %v", meta.Index, len(entries), err)
		}
		if round%2 == 1 {
			n.kill()
			l.cluster.startAll(consensus.OpenRecover)
			l.cluster.leader()
		}
		l.load.converge()
	}
	if !dropped {
		l.notRun("%s, even after %d entries; the case needs it to keep no more than retain_entries", logKept, n.applied())
	}
}

func snapshotWanted(l *lab) {
	l.cluster.tuning.SnapshotRequestEntries = 50
	l.cluster.startAll(consensus.OpenBootstrap)
	n := l.cluster.nodes[0]
	wanted := func() uint64 {
		index, _ := n.client().SnapshotWanted(consensus.Metadata)
		return index
	}
	l.load.commit(70, 16)
	l.load.converge()
	l.cluster.eventually("S6", "a snapshot is requested after 70 of 50 entries", func() bool { return wanted() != 0 })
	index := wanted()
	l.cluster.eventually("S6", "the index of the requested snapshot is delivered", func() bool { return n.applied() >= index })
	mustSave(l, n, 0)
	l.cluster.eventually("S6", "the snapshot request is withdrawn once it is satisfied", func() bool { return wanted() == 0 })
}

// killedWhileSaving kills a replica at random points during a save. It may restart with or without the snapshot, but
// must keep its log.
func killedWhileSaving(l *lab) {
	n := l.cluster.nodes[0]
	n.start(consensus.OpenBootstrap)
	for range l.scale(6, 20, 100) {
		l.load.commit(20, 8)
		l.load.converge()
		saved := make(chan struct{})
		l.load.background.Go(func() {
			defer close(saved)
			_, _ = n.save(2 << 20) // it may be interrupted
		})
		l.pause(time.Duration(l.random.IntN(30)) * time.Millisecond)
		n.kill()
		<-saved
		n.start(consensus.OpenRecover)
		l.cluster.leader()
		l.load.converge()
	}
}

// fallBehind stops a follower, commits count entries, and saves a snapshot of size bytes on the other replicas.
func fallBehind(l *lab, count, size int) *node {
	l.load.commit(50, 16)
	l.load.converge()
	leader, _ := l.cluster.leader()
	down := l.cluster.others(leader)[l.random.IntN(len(l.cluster.nodes)-1)]
	down.kill()
	l.load.commit(count, 16)
	l.load.converge()
	for _, n := range l.cluster.others(down) {
		// A leader may already have sent its own snapshot.
		if meta, err := n.save(size); err != nil && !errors.Is(err, consensus.ErrSnapshotStale) {
			l.giveUp("S4", "replica %d: save a snapshot at %d: %v", n.id, meta.Index, err)
		}
	}
	l.load.commit(50, 16)
	return down
}

// sendSnapshot lets a follower fall further and further behind, until it catches up from a snapshot and not from the
// log. restart brings it back.
func sendSnapshot(l *lab, size int, restart func(*node)) *node {
	counts := backlogs(l)
	for _, count := range counts {
		down := fallBehind(l, count, size)
		had := down.applied()
		restart(down)
		l.load.converge()
		ctx, cancel := context.WithTimeout(l.ctx, 2*l.opts.Patience)
		meta, r, err := openSnapshot(ctx, down.client())
		if err == nil {
			_, err = readMachine(meta, r)
		}
		cancel()
		if err != nil && !errors.Is(err, consensus.ErrNoSnapshot) {
			l.giveUp("D5", "replica %d has caught up, but its snapshot cannot be read: %v", down.id, err)
		}
		if meta.Index > had {
			return down
		}
	}
	l.notRun("%s, and a follower caught up on %d entries from it; the case needs it to keep no more than retain_entries", logKept, slices.Max(counts))
	return nil
}

func laggard(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	for range l.scale(1, 3, 10) {
		down := sendSnapshot(l, l.scale(100_000, 4<<20, 16<<20), func(n *node) { n.start(consensus.OpenRecover) })
		l.load.commit(50, 16)
		l.load.converge()
		down.kill() // the installed snapshot must survive a restart
		down.start(consensus.OpenRecover)
		l.load.commit(10, 4)
		l.load.converge()
	}
}

// olderSnapshots saves snapshots that lag behind the log. A backend that labels them with its own position loses
// entries.
func olderSnapshots(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	l.load.commit(50, 16)
	leader, _ := l.cluster.leader()
	down := l.cluster.others(leader)[0]
	down.kill()
	l.load.converge()
	old := leader.copyState()
	l.load.commit(100, 16)
	data, err := old.bytes(0)
	l.must(err)
	if err := leader.saveBytes(old.meta(), data); err != nil {
		l.checks.breaks("S4", "a snapshot at %d while the log is at %d: %v", old.Index, leader.applied(), err)
	}
	wantSnapshot(l, leader, old.meta())
	l.load.commit(20, 4)
	down.start(consensus.OpenRecover)
	l.load.converge()
	l.cluster.killAll()
	l.cluster.startAll(consensus.OpenRecover)
	l.load.commit(5, 1)
	l.load.converge()
}

// killedWhileInstalling kills a replica that is receiving a snapshot.
func killedWhileInstalling(l *lab) {
	l.cluster.startAll(consensus.OpenBootstrap)
	for range l.scale(1, 3, 20) {
		sendSnapshot(l, l.scale(4<<20, 16<<20, 64<<20), func(down *node) {
			for range 3 {
				down.start(consensus.OpenRecover)
				l.pause(time.Duration(l.random.IntN(100)) * time.Millisecond)
				down.kill()
			}
			down.start(consensus.OpenRecover)
			l.load.commit(10, 4)
		})
	}
}
