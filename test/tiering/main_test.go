//go:build integration

package tiering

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

var binary = os.Getenv("QUORATE_BINARY")

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	if binary != "" {
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "quorate-tiering-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	binary = filepath.Join(dir, "quorate")
	if out, err := exec.Command("go", "build", "-o", binary, "../../cmd/quorate").CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build quorate: %v\n%s", err, out)
		return 1
	}
	return m.Run()
}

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
