package kit

import (
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/consensus"
)

var durabilityCases = []Case{
	{Number: 11, Name: "restarts", Level: 1, Nodes: 1, Rules: []string{"T1", "T3", "D3", "S1", "L6"}, run: restarts},
	{Number: 11, Name: "killed under load", Level: 1, Nodes: 1, Rules: []string{"S1", "T1", "T3", "D3", "P3"}, run: killedUnderLoad},
	{Number: 11, Name: "a copy made under load is complete", Level: 1, Nodes: 1, Rules: []string{"S1", "S3"}, run: copied, formerly: "11 what was acknowledged is on disk"},
	{Number: 16, Name: "damaged files", Level: 1, Nodes: 1, Rules: []string{"S3"}, Process: true, run: damagedFiles},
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
		stop := l.load.start(64)
		l.load.commit(1, 1)
		acknowledged := l.checks.acknowledged()
		cut := filepath.Join(l.cluster.dir, "cut")
		err := os.CopyFS(cut, os.DirFS(n.dir))
		stop()
		n.kill()
		l.must(err)
		l.must(os.RemoveAll(n.dir))
		l.must(os.Rename(cut, n.dir))
		l.must(os.Chmod(n.dir, 0o700))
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

// damagedFiles flips a bit in each file in turn. The replica may detect the corruption and exit with 74, or be
// unaffected, but it must not deliver data that was never written.
func damagedFiles(l *lab) {
	n := l.cluster.nodes[0]
	n.start(consensus.OpenBootstrap)
	l.load.commit(200, 16)
	l.load.converge()
	n.kill()
	acknowledged := l.checks.acknowledged()
	healthy := n.dir
	l.checks.tear()
	var files []string
	l.must(filepath.WalkDir(healthy, func(path string, d fs.DirEntry, err error) error {
		if info, statErr := d.Info(); err == nil && statErr == nil && d.Type().IsRegular() && info.Size() > 0 && d.Name() != "LOCK" && d.Name() != "META.json" {
			files = append(files, path)
		}
		return err
	}))
	for i := range l.scale(4, 16, 64) {
		n.dir = filepath.Join(l.cluster.dir, "damaged")
		l.must(os.CopyFS(n.dir, os.DirFS(healthy)))
		l.must(os.Chmod(n.dir, 0o700))
		l.checks.forget(acknowledged)
		rel, err := filepath.Rel(healthy, files[l.random.IntN(len(files))])
		l.must(err)
		damageFile(l, filepath.Join(n.dir, rel), i%2 == 1)
		afterDamage(l, n, rel)
		n.kill()
		l.must(os.RemoveAll(n.dir))
	}
	l.checks.forget(acknowledged)
	l.checks.torn, n.dir = 0, healthy
}

func afterDamage(l *lab, n *node, file string) {
	err := n.tryStart(consensus.OpenRecover)
	if code := exitCodeOf(err); err != nil && code != consensus.ExitStorage {
		l.checks.breaks("S3", "after damage to %s the plugin exits with %d, want %d: %v", file, code, consensus.ExitStorage, err)
	}
	if err != nil {
		return
	}
	// As always, delivered entries are compared with earlier deliveries.
	p := n.process()
	l.within(2*time.Second, func() bool {
		select {
		case <-p.Exited():
			return true
		default:
		}
		leader, _ := l.cluster.ready()
		return leader != nil
	})
}

// damageFile changes a byte in the middle of a file's content, or cuts its tail off.
func damageFile(l *lab, path string, cut bool) {
	data, err := os.ReadFile(path)
	l.must(err)
	used := len(data)
	for used > 1 && data[used-1] == 0 {
		used-- // the rest is preallocated space
	}
	if cut {
		data = data[:used-min(1+l.random.IntN(20), used)]
	} else {
		data[used/4+l.random.IntN(used/2+1)] ^= 0x10
	}
	l.must(os.WriteFile(path, data, 0o600))
}
