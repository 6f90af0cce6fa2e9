//go:build integration

package service

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
)

// The executable that the service runs is the same node as the full one.
func TestServerWithoutTheTools(t *testing.T) {
	server := filepath.Join(t.TempDir(), "quorate")
	run(t, "go", "build", "-o", server, "../../cmd/server")

	t.Run("command line", func(t *testing.T) {
		if got, want := run(t, server, "serve", "--help"), run(t, binary, "serve", "--help"); got != want {
			t.Errorf("got help\n%s\nwant\n%s", got, want)
		}
		for line, want := range map[string]string{
			"topic list -b a:1": "only runs a node",
			"--config x.yaml":   "a command must come first",
			"serve --nonsense":  "unknown flag: --nonsense",
		} {
			out, err := exec.CommandContext(t.Context(), server, strings.Fields(line)...).CombinedOutput()
			if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 2 || !strings.Contains(string(out), want) {
				t.Errorf("%s: got %v and %q, want exit code 2 and %q", line, err, out, want)
			}
		}
	})

	for _, backend := range []string{"etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) {
			c := newCluster(t, lab.Options{Backend: backend, Nodes: 3})
			c.Node(1).Binary, c.Node(2).Binary = server, server
			must(t, c.Start(within(t, time.Minute)))
			must(t, c.CreateTopic(within(t, time.Minute), c.Node(1), "orders", 1, 3, nil))
			bootstrap := strings.Join(c.Bootstrap(), ",")
			run(t, binary, "produce", "orders", "first", "-b", bootstrap)

			// Each executable takes over the other's data directory.
			for _, n := range c.Nodes() {
				must(t, n.Stop(within(t, time.Minute)))
			}
			c.Node(1).Binary, c.Node(3).Binary = binary, server
			must(t, c.Start(within(t, time.Minute)))
			run(t, binary, "cluster", "health", "--wait", "--timeout", "3m", "-b", bootstrap)
			run(t, binary, "produce", "orders", "second", "-b", bootstrap)
			got, _, err := c.Run(within(t, time.Minute), "consume", "orders", "-o", "start", "-e", "-b", bootstrap)
			if err != nil || got != "first\nsecond\n" {
				t.Errorf("got %q and %v, want both records", got, err)
			}
		})
	}
}
