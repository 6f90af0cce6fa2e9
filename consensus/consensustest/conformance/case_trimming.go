package conformance

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/quorate/quorate/consensus"
)

// The bounds of the rules G4 and G5. They allow for a few preallocated segments of 64 MiB, and for caches and windows.
const (
	topicDiskSlack    = 256 << 20
	topicMemoryGrowth = 256 << 20
)

// trimming writes and saves snapshots in one group. Beside it are groups whose few old entries must not keep a shared
// log from being freed.
func trimming(l *lab) {
	n := l.cluster.nodes[0]
	n.start(consensus.OpenBootstrap)
	group := func(id consensus.GroupID, size int) *topicGroup {
		g := newTopicGroup(l, "G5", id, l.cluster.nodes, size)
		g.open(consensus.OpenBootstrap, n)
		return g
	}
	idle, unsaved, destroyed, busy, trickle := group(2, smallEntry), group(3, smallEntry), group(4, smallEntry), group(5, largeEntry), group(6, smallEntry)
	idle.commit(10)
	idle.checkpoint()
	for _, g := range []*topicGroup{idle, unsaved, destroyed} {
		g.commit(3)
	}
	destroyed.destroy(n)

	const above = 2 // entries above the busy group's snapshot
	for range l.scale(12, 24, 64) {
		busy.commit(checkpointEntries - above)
		busy.converge()
		stable := busy.stable()
		busy.commit(above)
		busy.check(busy.save(stable), "save a snapshot")
		if l.described.OnStore() {
			awaitTrimmed(l, busy)
			break
		}
		written := int(busy.writer.committed.Load()) * largeEntry
		used := awaitFreed(l, trickle, above*largeEntry, fmt.Sprintf("%s were written and all but %d entries are behind a snapshot", size(written), above))
		if l.short() && used <= written-checkpointEntries*largeEntry/2 {
			break // the short form stops at the first proof that space is freed
		}
	}
	if count := l.scale(0, 320, 1024); count > 0 && !l.described.OnStore() {
		g := group(7, largeEntry)
		g.commit(count)
		g.destroy(n)
		awaitFreed(l, trickle, above*largeEntry, fmt.Sprintf("a group with %s of entries was destroyed", size(count*largeEntry)))
	}

	n.kill()
	n.start(consensus.OpenRecover)
	survivors := []*topicGroup{idle, unsaved, busy}
	for _, g := range survivors {
		g.open(consensus.OpenRecover, n)
	}
	for _, g := range survivors {
		g.converge()
	}
}

// awaitFreed waits until the only replica uses little more disk than the needed bytes, and returns its usage. It commits
// to trickle meanwhile, because a backend may free space only when it writes.
func awaitFreed(l *lab, trickle *topicGroup, needed int, after string) (used int) {
	n := l.cluster.nodes[0]
	freed := l.within(l.opts.Patience, func() bool {
		trickle.commit(1)
		used = allocatedIn(l, n.dir)
		return used <= needed+topicDiskSlack
	})
	if !freed {
		l.giveUp("G4", "%s, but %s later the data directory still takes %s; three other groups hold a few small, old entries", after, l.opts.Patience, size(used))
	}
	return used
}

// memberAway lets the log grow while a follower is frozen, or dead if it is not a process. No snapshot is saved
// meanwhile, so the follower can catch up only from the log.
func memberAway(l *lab) {
	useBrokerTiming(l)
	l.cluster.startAll(consensus.OpenBootstrap)
	g := newTopicGroup(l, "G5", 2, l.cluster.nodes, largeEntry)
	g.open(consensus.OpenBootstrap, g.voters...)
	g.commit(2)
	g.checkpoint()
	memory := watchMemory(l)
	leader, _ := g.leader()
	away := l.cluster.others(leader)[0]
	if p := away.process(); p != nil {
		away.signal(syscall.SIGSTOP)
		defer func() {
			if away.process() == p {
				away.kill() // a frozen process cannot be stopped
			}
		}()
	} else {
		away.kill()
	}
	count := l.scale(24, 512, 1024)
	done := g.commitLater(count)
	g.await("commits", func() bool {
		memory.check("while a member missed", count)
		return done()
	})
	away.kill()
	away.start(consensus.OpenRecover)
	g.open(consensus.OpenRecover, away)
	g.await("the member that was away to catch up", func() bool {
		memory.check("while a member caught up on", count)
		return g.converged()
	})
	g.checkpoint()
	g.commit(2)
	g.converge()
}

// memoryWatch compares the replicas' memory with what it was at first. It sees only processes, and only on Linux.
type memoryWatch struct {
	l      *lab
	before map[*node]int
}

func watchMemory(l *lab) memoryWatch {
	w := memoryWatch{l, map[*node]int{}}
	for _, n := range l.cluster.nodes {
		w.before[n] = privateBytes(n.process())
	}
	return w
}

// check ends the case if a replica has grown too much.
func (w memoryWatch) check(when string, entries int) {
	for n, before := range w.before {
		if now := privateBytes(n.process()); now > before+topicMemoryGrowth {
			w.l.giveUp("G5", "%s %s of entries, the memory of replica %d grew from %s to %s", when, size(entries*largeEntry), n.id, size(before), size(now))
		}
	}
}

// privateBytes returns a process's resident memory without mapped files, or 0 if it is unavailable.
func privateBytes(p Process) int {
	if p == nil {
		return 0
	}
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.PID()))
	var total, resident, mapped int
	if err == nil {
		_, err = fmt.Sscan(string(data), &total, &resident, &mapped)
	}
	if err != nil {
		return 0
	}
	return (resident - mapped) * os.Getpagesize()
}

// allocatedIn returns the disk space that a directory's files take. Holes take none. Files may vanish during the walk.
func allocatedIn(l *lab, dir string) (bytes int) {
	l.must(filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = d.Info()
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			bytes += int(stat.Blocks) * 512
		}
		return nil
	}))
	return bytes
}
