package snapshot

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDirRemovesOnlyWhatItIsAskedTo(t *testing.T) {
	// The brackets would break a glob pattern.
	d := directory{Path: filepath.Join(t.TempDir(), "data[1]"), Naming: Naming{Format: "%02d-%02d.snap", IndexFirst: true}}
	leaves := func(err error, want string) {
		t.Helper()
		entries, readErr := os.ReadDir(d.Path)
		var names []string
		for _, e := range entries {
			names = append(names, e.Name())
		}
		if got := strings.Join(names, " "); err != nil || readErr != nil || got != want {
			t.Fatalf("files %q, want %q; errors: %v, %v", got, want, err, readErr)
		}
	}
	leaves(d.Recover(), "")
	leaves(os.WriteFile(filepath.Join(d.Path, "1-1.snap"), nil, 0o600), "1-1.snap")
	for _, p := range []Position{{1, 7}, {2, 8}, {2, 9}, {}} {
		draft, err := (&Store{dir: d}).Write(func(io.Writer) error { return nil })
		if err == nil && p.Index != 0 { // the last draft is abandoned
			err = errors.Join(draft.Publish(p), draft.Discard())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	leaves(d.Recover(), "07-01.snap 08-02.snap 09-02.snap 1-1.snap")
	if got, err := d.Newest(); err != nil || got != (Position{2, 9}) {
		t.Errorf("Newest: got %+v, %v; want term 2, index 9", got, err)
	}
	leaves(d.RemoveBelow(8), "08-02.snap 09-02.snap 1-1.snap")
	leaves(d.RemoveExcept(Position{2, 8}), "08-02.snap 1-1.snap")
}
