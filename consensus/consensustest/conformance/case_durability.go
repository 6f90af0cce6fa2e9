package conformance

import (
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/consensus"
)

var durabilityCases = []Case{
	{Number: 11, Name: "restarts", Level: 1, Nodes: 1, Rules: []string{"T1", "T3", "D3", "S1", "L6"}, run: restarts},
	{Number: 11, Name: "killed under load", Level: 1, Nodes: 1, Rules: []string{"S1", "T1", "T3", "D3", "P3"}, run: killedUnderLoad},
	{Number: 11, Name: "a copy made under load is complete", Level: 1, Nodes: 1, Rules: []string{"S1", "S3"}, run: copied, notOnStore: storesDisks},
	{Number: 16, Name: "damaged files", Level: 1, Nodes: 1, Rules: []string{"S3"}, Process: true, run: damagedFiles, notOnStore: storesDisks},
}

func restarts(l *lab) {
	mode := consensus.OpenBootstrap
	for i := range l.scale(4, 10, 40) {
		l.cluster.startAll(mode)
		mode = consensus.OpenRecover
		l.load.commit(20, 4)
		l.load.converge()
		if n := l.cluster.nodes[0]; i%2 == 0 {
			n.kill()
		} else {
			n.shutDown()
		}
	}
	l.cluster.startAll(mode)
	l.cluster.leader()
	l.load.converge()
}

func killedUnderLoad(l *lab) {
	mode := consensus.OpenBootstrap
	for range l.scale(4, 15, 50) {
		l.cluster.startAll(mode)
		mode = consensus.OpenRecover
		l.cluster.leader()
		stop := l.load.start(32)
		l.pause(time.Duration(10+l.random.IntN(80)) * time.Millisecond)
		l.cluster.nodes[0].kill()
		stop()
	}
	l.cluster.startAll(mode)
	l.load.commit(5, 1)
	l.load.converge()
}

// copied copies the directory of a running replica, and starts from the copy. Everything acknowledged before the copy
// began must have been written; diskCases checks that it was synced.
func copied(l *lab) {
	n := l.cluster.nodes[0]
	n.start(consensus.OpenBootstrap)
	for range l.scale(2, 5, 20) {
		l.load.commit(100, 16)
		stop := sync.OnceValue(l.load.start(64))
		l.load.commit(1, 1)
		acknowledged := l.checks.acknowledged()
		cut := filepath.Join(l.cluster.dir, "cut")
		if n.process() != nil {
			n.signal(syscall.SIGSTOP)
		} else {
			stop()
		}
		atRest, err := copyAtRest(l, cut, n.dir)
		n.kill()
		stop()
		l.must(err)
		if !atRest {
			l.notRun("%s: the backend's files never stopped changing, so they could not be copied", notSetUp)
		}
		l.must(os.RemoveAll(n.dir))
		l.must(os.Rename(cut, n.dir))
		l.load.sequences.settle() // the copy lacks later writes
		l.checks.forget(acknowledged)
		n.start(consensus.OpenRecover)
		l.cluster.leader()
		for name, index := range acknowledged {
			if at := n.copyState().Applied[name]; at != index {
				l.giveUp("S1", "%q was committed at %d, but in the copy it is at %d", name, index, at)
			}
		}
	}
	l.load.commit(5, 1)
	l.load.converge()
}
