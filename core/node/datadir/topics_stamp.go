package datadir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	sdkdir "github.com/quorate/quorate/consensus/sdk/datadir"
)

// maxStamps is how many directories of one backend the data directory remembers. A start without the right disk creates
// another directory, which must not outdate the one on that disk.
const maxStamps = 8

// A Stamp ties a backend's directory for topics, which may be on another disk, to the data directory. It is a counter
// that both hold. Only one goroutine may use it at a time.
type Stamp struct {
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

// Stamp reads the directory's stamp. older reports that the directory has been replaced by an earlier copy of itself, or
// belongs to another replica; the stamp is then that of a new directory. Earlier versions write no stamp, so a missing or
// damaged one proves nothing.
func (t TopicsDir) Stamp(replica uint64) (_ *Stamp, older bool, _ error) {
	dataDir := filepath.Dir(filepath.Dir(t.Root))
	s := &Stamp{inner: filepath.Join(t.current(), "stamp"), outer: filepath.Join(dataDir, filepath.Base(t.Root)+".stamp")}
	inner, innerErr := readCounters(s.inner)
	outer, outerErr := readCounters(s.outer)
	owner := fmt.Sprint(replica, "-")
	if len(inner) > 0 {
		s.own, older = inner[0], !strings.HasPrefix(inner[0].id, owner)
	}
	for _, c := range outer {
		if c.id != s.own.id || c.count > s.own.count {
			s.others, older = append(s.others, c), older || c.id == s.own.id
		}
	}
	if s.own.id == "" || older {
		s.own = counter{id: owner + rand.Text()}
	}
	return s, older, errors.Join(innerErr, outerErr)
}

// Advance makes every existing copy of the directory an older one. The order of the writes keeps a crash from doing
// that to the directory itself.
func (s *Stamp) Advance() error {
	s.own.count++
	content := s.own.appendTo(nil)
	if err := sdkdir.WriteFile(s.inner, content); err != nil {
		return err
	}
	for _, c := range s.others[:min(len(s.others), maxStamps-1)] {
		content = c.appendTo(content)
	}
	return sdkdir.WriteFile(s.outer, content)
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
