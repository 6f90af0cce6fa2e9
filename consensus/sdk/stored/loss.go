package stored

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// loss remembers an entry that the store has lost. It keeps that in a file, because a restarted replica would otherwise append
// to the shortened log. One goroutine changes it, and any may read it.
type loss struct {
	path   string                   // "" if the backend has no directory
	entry  atomic.Pointer[position] // nil if nothing is lost
	onDisk bool
}

func lossPath(dataDir string, group consensus.GroupID) string {
	if dataDir == "" {
		return ""
	}
	return filepath.Join(dataDir, fmt.Sprint("lost-", group))
}

func (l *loss) load() error {
	value, err := os.ReadFile(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var p position
	content, err := unframe("", value)
	if err == nil {
		p, err = decodePosition(content)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", l.path, err)
	}
	l.entry.Store(&p)
	l.onDisk = true
	return nil
}

// check returns an error if h lacks the entry seen, or does not prove that it has the lost one again.
func (l *loss) check(log string, h *head, seen position) error {
	if lost := l.entry.Load(); lost != nil && !h.has(*lost) {
		return lostError(log, *lost)
	}
	if h.lacks(seen) {
		return lostError(log, seen)
	}
	return nil
}

func lostError(log string, p position) error {
	return fmt.Errorf("%w of the log %s up to entry %d of term %d, as after a restore or a failover to an asynchronous standby", errLost, log, p.index, p.term)
}

// record remembers that p is lost, unless an entry is known to be lost already.
func (l *loss) record(p position) error {
	l.entry.CompareAndSwap(nil, &p)
	if l.onDisk || l.path == "" {
		return nil
	}
	err := durablefs.WriteFile(l.path, frame("", l.entry.Load().encode()))
	l.onDisk = err == nil
	return err
}

// forget is called when the store has the lost entry again, or the log has ended.
func (l *loss) forget() error {
	if err := os.Remove(l.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	l.entry.Store(nil)
	l.onDisk = false
	return nil
}
