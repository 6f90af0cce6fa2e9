package lab

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

func TestCloseRemovesTemporaryFiles(t *testing.T) {
	c, err := New(Options{Binary: "/bin/sh", Dir: t.TempDir(), Nodes: 1})
	must.NoError(t, err)
	defer c.Close()
	n := c.Node(1)
	must.NoError(t, os.WriteFile(filepath.Join(n.Dir, "serve"), []byte(`mktemp -d "${TMPDIR:-/tmp}/left-XXXXXX"`), 0o600))
	var out strings.Builder
	n.Output = &out
	must.NoError(t, n.Start())
	_, err = n.AwaitEnd(t.Context())
	must.NoError(t, err)
	left := strings.TrimSpace(out.String())
	_, err = os.Stat(left)
	must.NoError(t, err)
	must.NoError(t, c.Close())
	if err := os.Remove(left); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("%s was left behind (%v)", left, err)
	}
}
