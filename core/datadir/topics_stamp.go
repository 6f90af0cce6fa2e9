package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	sdkdir "github.com/quorate/quorate/consensus/sdk/datadir"
)

// A Stamp ties a backend's directory for topics, which may be on another disk, to the data directory. It is a counter
// that both hold. Only one goroutine may use it at a time.
type Stamp struct {
	inner, outer string
	count        uint64
}

// Stamp reads the directory's stamp. older reports that the directory has been replaced by an earlier copy of itself.
// Earlier versions write no stamp, so a missing or unreadable one proves nothing.
func (t TopicsDir) Stamp() (_ *Stamp, older bool, _ error) {
	dataDir := filepath.Dir(filepath.Dir(t.Root))
	s := &Stamp{inner: filepath.Join(t.current(), "stamp"), outer: filepath.Join(dataDir, filepath.Base(t.Root)+".stamp")}
	inner, innerErr := readCount(s.inner)
	outer, outerErr := readCount(s.outer)
	s.count = max(inner, outer)
	return s, inner != 0 && inner < outer, errors.Join(innerErr, outerErr)
}

// Advance makes every existing copy of the directory an older one. The order of the writes keeps a crash from doing
// that to the directory itself.
func (s *Stamp) Advance() error {
	s.count++
	content := fmt.Appendf(nil, "%d %d\n", s.count, s.count) // twice, so that damage is not taken for a count
	if err := sdkdir.WriteFile(s.inner, content); err != nil {
		return err
	}
	return sdkdir.WriteFile(s.outer, content)
}

// readCount returns 0 if the file is missing or damaged.
func readCount(path string) (uint64, error) {
	content, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	var count, again uint64
	if _, err := fmt.Sscan(string(content), &count, &again); err == nil && count == again {
		return count, nil
	}
	return 0, nil
}
