package snapshot

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// Position identifies a snapshot by the last entry it covers. Index 0 means no snapshot.
type Position struct{ Term, Index uint64 }

// Naming maps positions to file names and back.
type Naming struct {
	// Format is a format string for two integers that suits both fmt.Sprintf and fmt.Sscanf.
	Format string
	// IndexFirst puts the index before the term.
	IndexFirst bool
}

// DefaultNaming returns the naming that OpenStore uses: term and index in hexadecimal.
func DefaultNaming() Naming { return Naming{Format: "%016x-%016x.snap"} }

// Name returns the file name of the snapshot at p.
func (n Naming) Name(p Position) string {
	if n.IndexFirst {
		return fmt.Sprintf(n.Format, p.Index, p.Term)
	}
	return fmt.Sprintf(n.Format, p.Term, p.Index)
}

func (n Naming) parse(name string) (p Position, ok bool) {
	_, err := fmt.Sscanf(name, n.Format, &p.Term, &p.Index)
	if n.IndexFirst {
		p.Term, p.Index = p.Index, p.Term
	}
	return p, err == nil && name == n.Name(p)
}

// directory holds snapshot files, which appear atomically (rule S4). It does not
// interpret their content, and it ignores files that are neither snapshots nor drafts.
// After Recover, its methods may be called concurrently.
type directory struct {
	Path   string
	Naming Naming
}

// Recover creates the directory if necessary and removes leftover drafts. The parent
// directory must exist.
func (d directory) Recover() error {
	if err := os.Mkdir(d.Path, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	// The previous process may have crashed between a rename and its sync. The name must
	// be durable before the caller compacts the entries that the snapshot covers.
	if err := errors.Join(durablefs.Sync(filepath.Dir(d.Path)), durablefs.Sync(d.Path)); err != nil {
		return err
	}
	return d.remove(isDraft)
}

// isDraft reports whether Store.Create could have chosen the name: digits and the draft suffix.
func isDraft(name string) bool {
	number, ok := strings.CutSuffix(name, durablefs.DraftSuffix)
	return ok && number != "" && strings.Trim(number, "0123456789") == ""
}

// File returns the path of the snapshot at p.
func (d directory) File(p Position) string { return filepath.Join(d.Path, d.Naming.Name(p)) }

// Newest returns the position of the snapshot file with the highest index.
func (d directory) Newest() (Position, error) {
	files, err := os.ReadDir(d.Path)
	var newest Position
	for _, f := range files {
		if p, ok := d.Naming.parse(f.Name()); ok && p.Index > newest.Index {
			newest = p
		}
	}
	return newest, err
}

// RemoveBelow removes the snapshots with a lower index. Open files remain readable.
func (d directory) RemoveBelow(index uint64) error {
	return d.remove(func(name string) bool {
		p, ok := d.Naming.parse(name)
		return ok && p.Index < index
	})
}

// RemoveExcept removes every snapshot but keep, including newer ones.
func (d directory) RemoveExcept(keep Position) error {
	return d.remove(func(name string) bool {
		p, ok := d.Naming.parse(name)
		return ok && p != keep
	})
}

func (d directory) remove(match func(name string) bool) error {
	files, err := os.ReadDir(d.Path)
	for _, f := range files {
		if match(f.Name()) {
			err = errors.Join(err, removeFile(filepath.Join(d.Path, f.Name())))
		}
	}
	return err
}

func removeFile(path string) error {
	if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
