//go:build integration && linux

package network

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
)

var (
	binary string
	site   *Site
	noSite error // why site is nil
)

// TestMain enters the site, and builds the binary unless QUORATE_BINARY names one.
func TestMain(m *testing.M) {
	site, noSite = Enter()
	os.Exit(run(m))
}

func run(m *testing.M) int {
	if binary = os.Getenv("QUORATE_BINARY"); binary != "" || site == nil {
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "quorate-network-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	binary = filepath.Join(dir, "quorate")
	if out, err := exec.Command("go", "build", "-o", binary, "../../cmd/quorate").CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build quorate: %v; no module can be fetched from here, so run make build first\n%s", err, out)
		return 1
	}
	return m.Run()
}

// within returns a context for a test step that should take at most d.
func within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*d)
	t.Cleanup(cancel)
	return ctx
}
