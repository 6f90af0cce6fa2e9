//go:build integration

package cluster

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// lingering runs an export on stopped nodes, all at once. It interrupts them when each has printed want,
// because a slow node can miss any fixed --linger. A relative file is in each node's own directory.
func lingering(ctx context.Context, t *testing.T, nodes []*lab.Node, want string, args ...string) {
	t.Helper()
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()
	g, ctx := errgroup.WithContext(ctx)
	var finished atomic.Int64
	for _, n := range nodes {
		cmd := exec.CommandContext(ctx, binary, slices.Concat([]string{"consensus"}, args, []string{"--config", n.ConfigFile(), "--linger", "1h"})...)
		cmd.Dir, cmd.Cancel = n.Dir, func() error { return cmd.Process.Signal(os.Interrupt) }
		g.Go(func() error {
			return watchFor(cmd, want, func() {
				if int(finished.Add(1)) == len(nodes) {
					interrupt()
				}
			})
		})
	}
	must.NoError(t, g.Wait())
}

// watchFor runs a command that must print want and exit with 0. It calls printed as soon as want has appeared.
func watchFor(cmd *exec.Cmd, want string, printed func()) error {
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return err
	}
	var out []string
	seen := false
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		out = append(out, lines.Text())
		if !seen && strings.Contains(lines.Text(), want) {
			seen = true
			printed()
		}
	}
	_ = cmd.Wait() // it reports the interruption even after exit code 0
	if !seen || cmd.ProcessState.ExitCode() != 0 {
		return fmt.Errorf("%s: %s, want exit code 0 and %q:\n%s", cmd, cmd.ProcessState, want, strings.Join(out, "\n"))
	}
	return nil
}
