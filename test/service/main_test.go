//go:build integration

package service

import (
	"context"
	"os/exec"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/executable"
	"github.com/quorate/quorate/test/must"
)

var binary string

func TestMain(m *testing.M) { executable.Main(&binary, m.Run) }

// newCluster returns a cluster that ends with the test. Nothing is started.
func newCluster(t *testing.T, opts lab.Options) *lab.Cluster {
	t.Helper()
	opts.Binary, opts.Dir = binary, t.TempDir()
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

// run runs a program that must succeed, and returns what it prints.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
	return string(out)
}
