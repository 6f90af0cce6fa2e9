package host

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

func TestKnownSumIsOnlyForItsFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "quorate")
	must.NoError(t, os.WriteFile(path, []byte("abc"), 0o600))
	must.NoError(t, os.Chtimes(path, time.Time{}, time.Unix(2, 0)))
	const computed = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
	for known, want := range map[string]string{
		"3 2000000000 f00d": "f00d",
		"4 2000000000 f00d": computed,
		"3 4000000000 f00d": computed,
		"":                  computed,
	} {
		if got := sumUnlessKnown(path, known); got != want {
			t.Errorf("with %q: got %s, want %s", known, got, want)
		}
	}
}
