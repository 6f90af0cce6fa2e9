//go:build integration

package upgrade

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/executable"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/releases"
)

// The released commits. The gate builds none of them: a test that runs one belongs in the tier dist.
const (
	firstRelease  = "c58f4ae"  // feature level 1
	secondRelease = "277b7e80" // feature level 3
	thirdRelease  = "1f3c9c68" // feature level 5
	fourthRelease = "f82efde0" // feature level 6
	fifthRelease  = "98cc8575" // feature level 7
	sixthRelease  = "c7212b9e" // feature level 8
)

// current is the binary of this version.
var current string

func TestMain(m *testing.M) { executable.Main(&current, m.Run) }

// released returns the binary of a released version, or skips the test loudly if the
// clone is too shallow to have its commit.
func released(t *testing.T, release string) string {
	t.Helper()
	binary, err := releases.Binary(release, "../../bin/releases")
	if errors.Is(err, releases.ErrNoHistory) {
		t.Logf("SKIPPED, and so not tested: upgrades from %s: its commit is not in this clone: git fetch --unshallow", release)
		t.SkipNow()
	}
	must.NoError(t, err)
	return binary
}

// cluster makes the nodes of a cluster, which end with the test, and starts none. If
// the test failed, their logs are shown.
func cluster(t *testing.T, opts lab.Options) *lab.Cluster {
	t.Helper()
	opts.Dir = t.TempDir()
	c, err := lab.New(opts)
	must.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(60))
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// within returns a context for a test step that should take at most d.
func within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*d)
	t.Cleanup(cancel)
	return ctx
}
