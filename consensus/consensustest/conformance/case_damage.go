package conformance

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/consensus"
)

// The files that the contract itself names (L2).
const (
	lockFile = "LOCK"
	metaFile = "META.json"
)

// The log is written in batches of up to damageBatch entries, and ends with lastCommits single ones.
const (
	damageBatch = 16
	lastCommits = 3
)

// damage is one change to one file: a flipped bit at an offset, or the loss of everything from there on.
type damage struct {
	file   string
	offset int
	cut    bool
	spares uint64 // no torn tail explains the loss of an entry up to this index
}

func (d damage) String() string {
	if d.cut {
		return fmt.Sprintf("%s is cut at byte %d", d.file, d.offset)
	}
	return fmt.Sprintf("a bit of %s is flipped at byte %d", d.file, d.offset)
}

func (d damage) apply(dir string) error {
	path := filepath.Join(dir, d.file)
	if d.cut {
		return os.Truncate(path, int64(d.offset))
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	data[d.offset] ^= 0x10
	return os.WriteFile(path, data, 0o600)
}

// isRefusal reports whether a plugin refuses d with this exit code. A damaged META.json may name another owner.
func (d damage) isRefusal(code int) bool {
	return code == consensus.ExitStorage || code == consensus.ExitConfig && d.file == metaFile
}

// damagedFiles damages every file in turn. The replica may refuse the damage or be unaffected. It must not deliver what
// was never written, and may lose entries only with the tail of its log.
func damagedFiles(l *lab) {
	n := l.cluster.nodes[0]
	tails := writeFiles(l, n)
	acknowledged := l.checks.acknowledged()
	commands := slices.Sorted(maps.Keys(acknowledged))
	logs := filesWith(l, n, commands[len(commands)-1])
	var damages []damage
	l.must(eachFile(n.dir, func(name string, data []byte) {
		for _, d := range damagesOf(l, name, data, commands[len(commands)/2]) {
			switch {
			case !tails[name]:
				d.spares = l.checks.highestCommitted()
			case d.cut || len(logs) > 0 && !slices.Contains(logs, name):
				d.spares = acknowledged[commands[len(commands)-1-lastCommits]]
			default:
				d.spares = acknowledged[intactIn(data[:d.offset], commands)]
			}
			damages = append(damages, d)
		}
	}))
	healthy := filepath.Join(l.cluster.dir, "healthy") // the replica keeps its path, which its files may hold
	l.must(os.Rename(n.dir, healthy))
	l.checks.tear()
	defer l.checks.forget(acknowledged)
	for _, d := range damages {
		l.must(copyDir(n.dir, healthy))
		l.must(d.apply(n.dir))
		l.checks.forget(acknowledged)
		l.note("%s", d)
		wrong := startDamaged(l, n, d)
		n.kill()
		if wrong != "" {
			l.giveUp("S3", "%s, and the plugin %s; it must refuse damage with exit code %d", d, wrong, consensus.ExitStorage)
		}
		l.must(os.RemoveAll(n.dir))
	}
}

// writeFiles leaves n dead, with a snapshot and a log. It returns the files that the last commits changed, any of which
// may be the end of the log.
func writeFiles(l *lab, n *node) (tails map[string]bool) {
	n.start(consensus.OpenBootstrap)
	l.load.commit(10, 4)
	l.load.converge()
	mustSave(l, n, 4096) // early, so that most of the log is still needed
	l.load.commit(200, damageBatch)
	l.load.converge()
	before, err := checksums(n.dir)
	l.must(err)
	l.load.commit(lastCommits, 1)
	l.load.converge()
	n.kill()
	after, err := checksums(n.dir)
	l.must(err)
	tails = map[string]bool{}
	for name, sum := range after {
		tails[name] = sum != before[name]
	}
	return tails
}

// intactIn returns a command that lies in head with all its predecessors, or "". It stays well clear of the end, where
// one record may hold several batches.
func intactIn(head []byte, commands []string) string {
	const margin = 4 * damageBatch
	found := 0
	for found < len(commands) && bytes.Contains(head, []byte(commands[found])) {
		found++
	}
	if found <= margin {
		return ""
	}
	return commands[found-margin]
}

// damagesOf returns what is done to one file. The short form leaves nothing to chance: the middle, the end, and the
// entry of command if the file has it.
func damagesOf(l *lab, name string, data []byte, command string) []damage {
	used := max(len(bytes.TrimRight(data, "\x00")), 1) // the rest is preallocated space
	all := []damage{{file: name, offset: used / 2}}
	if name == lockFile || name == metaFile {
		return all
	}
	all = append(all, damage{file: name, offset: used - 1, cut: true})
	if at := bytes.Index(data, []byte(command)); at >= 0 {
		all = append(all, damage{file: name, offset: at})
	}
	for range l.scale(0, 4, 16) {
		all = append(all,
			damage{file: name, offset: used/4 + l.random.IntN(max(used/2, 1))},
			damage{file: name, offset: max(used-2-l.random.IntN(20), 0), cut: true})
	}
	return all
}

// startDamaged starts n, and returns what it does wrong, or "".
func startDamaged(l *lab, n *node, d damage) string {
	n.failures = make(chan error, 1)
	if err := n.tryStart(consensus.OpenRecover); err != nil {
		switch code := exitCodeOf(err); {
		case d.isRefusal(code):
			return ""
		case l.cluster.exits.any():
			return howItEnded(code)
		default:
			return fmt.Sprintf("fails to start: %v", err)
		}
	}
	p := n.process()
	var failure error
	var leader *node
	l.within(l.opts.Patience, func() bool {
		select {
		case failure = <-n.failures:
		default:
		}
		leader, _ = l.cluster.ready()
		// After any other failure the process may be about to exit.
		return leader != nil || hasExited(p) || refusesSnapshot(failure) || l.checks.anyBroken()
	})
	lost, index := l.load.missing(n, d.spares)
	switch {
	case l.checks.anyBroken():
		return "uses the damaged data"
	case hasExited(p) && !d.isRefusal(p.ExitCode()):
		return howItEnded(p.ExitCode())
	case hasExited(p) || refusesSnapshot(failure):
		return ""
	case leader == nil && failure != nil:
		return fmt.Sprintf("keeps running, but its host cannot follow it: %v", failure)
	case leader == nil:
		return fmt.Sprintf("neither exits nor leads within %s", l.opts.Patience)
	case lost != "":
		return fmt.Sprintf("leads without committed entry %d, which no torn tail explains", index)
	default:
		return ""
	}
}

// refusesSnapshot reports whether FetchSnapshot has failed as it may when the damage shows only once the file is read.
func refusesSnapshot(err error) bool { return errors.Is(err, consensus.ErrSnapshotInvalid) }
