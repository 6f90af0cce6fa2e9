//go:build integration

package tiering

import (
	"context"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/executable"
)

var binary string

func TestMain(m *testing.M) { executable.Main(&binary, m.Run) }

// step returns the context for one step of a test.
func step(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*20*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// await polls until ok reports true. Its second result describes what it saw.
func await(t *testing.T, what string, ok func(context.Context) (bool, any)) {
	t.Helper()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for ctx := step(t); ; <-tick.C {
		expired := ctx.Err() != nil
		done, seen := ok(step(t))
		if done {
			return
		}
		if expired {
			t.Fatalf("waited in vain for %s: %+v", what, seen)
		}
	}
}
