//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// fixed is the kind of puppet that has fixed members, no transfer of leadership, and ballots for terms.
const fixed = "fixed"

// buildPuppet builds the plugin in the directory puppet, once.
var buildPuppet = sync.OnceValues(func() (string, error) {
	path := filepath.Join(scratch, "puppet")
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", path, "./puppet").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the puppet: %w\n%s", err, out)
	}
	return path, nil
})

// puppet is an external plugin that obeys a test's orders on all nodes. The command's comment lists the orders.
type puppet struct {
	name, control string
	section       lab.Section
}

func newPuppet(t *testing.T, name, builtIn string) puppet {
	t.Helper()
	path, err := buildPuppet()
	must.NoError(t, err)
	control := filepath.Join(t.TempDir(), name)
	return puppet{name, control, lab.Section{Path: path, Args: []string{name, builtIn, control}}}
}

// order replaces the puppet's order; an empty one lets it work.
func (p puppet) order(t *testing.T, order string) {
	t.Helper()
	if err := os.Remove(p.control + ".met"); !errors.Is(err, fs.ErrNotExist) {
		must.NoError(t, err)
	}
	must.NoError(t, os.WriteFile(p.control+".new", []byte(order), 0o600))
	must.NoError(t, os.Rename(p.control+".new", p.control))
}

// awaitMet waits until a proposal has met the order, and returns the node and the process where it did.
func (p puppet) awaitMet(ctx context.Context, t *testing.T, c *lab.Cluster) (n *lab.Node, pid int) {
	t.Helper()
	var id int
	must.NoError(t, lab.Await(ctx, p.name+" to reach the step", func(context.Context) (bool, string) {
		content, err := os.ReadFile(p.control + ".met")
		if err == nil {
			_, err = fmt.Sscanf(string(content), "%d %d\n", &id, &pid)
		}
		return err == nil, fmt.Sprint(err)
	}))
	return c.Node(id), pid
}
