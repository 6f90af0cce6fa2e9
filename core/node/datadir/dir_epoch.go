package datadir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// maxDirEpochs is how many directories of one backend the data directory remembers. A start without the right disk creates
// another directory, which must not outdate the one on that disk.
const maxDirEpochs = 8

// A DirEpoch ties a backend's directory for topics, which may be on another disk, to the data directory. It is a counter
// that both hold. Only one goroutine may use it at a time.
type DirEpoch struct {
	inner, outer string
	own          counter
	others       []counter // the most recent first
}

type counter struct {
	id    string // of the directory and all its copies
	count uint64
}

// appendTo writes the count twice, so that damage is not taken for another count.
func (c counter) appendTo(b []byte) []byte { return fmt.Appendln(b, c.id, c.count, c.count) }

// Epoch reads the directory's epoch. older reports that the directory has been replaced by an earlier copy of itself, or
// belongs to another replica; the epoch is then that of a new directory. Earlier versions write no epoch, so a missing or
// damaged one proves nothing.
func (t TopicsDir) Epoch(replica uint64) (_ *DirEpoch, older bool, _ error) {
	dataDir := filepath.Dir(filepath.Dir(t.Root))
	e := &DirEpoch{inner: filepath.Join(t.current(), "stamp"), outer: filepath.Join(dataDir, filepath.Base(t.Root)+".stamp")}
	inner, innerErr := readCounters(e.inner)
	outer, outerErr := readCounters(e.outer)
	owner := fmt.Sprint(replica, "-")
	if len(inner) > 0 {
		e.own, older = inner[0], !strings.HasPrefix(inner[0].id, owner)
	}
	for _, c := range outer {
		if c.id != e.own.id || c.count > e.own.count {
			e.others, older = append(e.others, c), older || c.id == e.own.id
		}
	}
	if e.own.id == "" || older {
		e.own = counter{id: owner + rand.Text()}
	}
	return e, older, errors.Join(innerErr, outerErr)
}

// Advance makes every existing copy of the directory an older one. The order of the writes keeps a crash from doing
// that to the directory itself.
func (e *DirEpoch) Advance() error {
	e.own.count++
	content := e.own.appendTo(nil)
	if err := durablefs.WriteFile(e.inner, content); err != nil {
		return err
	}
	for _, c := range e.others[:min(len(e.others), maxDirEpochs-1)] {
		content = c.appendTo(content)
	}
	return durablefs.WriteFile(e.outer, content)
}

// readCounters skips damaged lines.
func readCounters(path string) (all []counter, _ error) {
	content, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range strings.Lines(string(content)) {
		var c counter
		var again uint64
		if _, err := fmt.Sscan(line, &c.id, &c.count, &again); err == nil && c.count == again {
			all = append(all, c)
		}
	}
	return all, nil
}
