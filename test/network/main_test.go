//go:build integration && linux

package network

import (
	"context"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/executable"
)

var (
	binary string
	site   *Site
	noSite error // why site is nil
)

func TestMain(m *testing.M) {
	site, noSite = Enter()
	executable.Main(&binary, m.Run)
}

// within returns a context for a test step that should take at most d.
func within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*d)
	t.Cleanup(cancel)
	return ctx
}
