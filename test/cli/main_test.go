//go:build integration

package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/executable"
)

// backends lists the interchangeable backends.
var backends = []string{"etcd-raft", "hashicorp-raft"}

// bin is a directory with the quorate binary, for PATH.
var bin string

func TestMain(m *testing.M) {
	serveIfStorePlugin()
	var binary string
	executable.MainWithDir(&binary, &bin, func() int {
		if err := errors.Join(os.Symlink(binary, filepath.Join(bin, "quorate")), linkStorePlugin()); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return m.Run()
	})
}

// Scripts that need no cluster.
func TestNode(t *testing.T) {
	scripts(t, "node", nil)
}

// The everyday commands work the same through every node. Command-specific behaviour is tested once per backend.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
func TestCluster(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			c := start(t, backend)
			for _, n := range c.Nodes() {
				t.Run(fmt.Sprintf("node-%d", n.ID), func(t *testing.T) {
					scripts(t, "everyday", []string{"QUORATE_BOOTSTRAP=" + n.Client, fmt.Sprintf("ME=node%d", n.ID)})
				})
			}
			env := append(addresses(c), "QUORATE_BOOTSTRAP="+c.Node(1).Client, "BACKEND="+backend, "SHOUTED="+strings.ToUpper(backend))
			t.Run("together", func(t *testing.T) { scripts(t, "cluster", env) })
			t.Run("alone", func(t *testing.T) { scripts(t, "consensus", env) }) // it moves leaders
		})
	}
}

// scripts runs the scripts of a directory below testdata, each with its own directory
// to work in.
func scripts(t *testing.T, folder string, env []string) {
	testscript.Run(t, scriptParams(filepath.Join("testdata", folder), env))
}

// knownSum is the executable's checksum from test/run.sh. Scripts inherit no variables.
var knownSum = "TEST_QUORATE_SHA256=" + os.Getenv("TEST_QUORATE_SHA256")

func scriptParams(dir string, env []string) testscript.Params {
	return testscript.Params{
		Dir:           dir,
		Cmds:          commands,
		Condition:     condition,
		UpdateScripts: os.Getenv("UPDATE_SCRIPTS") != "",
		Setup: func(e *testscript.Env) error {
			e.Vars = append(append(e.Vars, knownSum), env...)
			e.Setenv("PATH", bin+string(os.PathListSeparator)+e.Getenv("PATH"))
			return nil
		},
	}
}

// condition evaluates the scripts' bracketed conditions, such as root, who can write anywhere.
func condition(name string) (bool, error) {
	if name == "root" {
		return os.Getuid() == 0, nil
	}
	return false, fmt.Errorf("unknown condition %q", name)
}

// start starts three nodes that end with the test.
func start(t *testing.T, backend string) *lab.Cluster {
	t.Helper()
	return startNodes(t, backend, 3)
}

func startNodes(t *testing.T, backend string, nodes int) *lab.Cluster {
	t.Helper()
	c, err := lab.New(lab.Options{
		Binary: filepath.Join(bin, "quorate"), Dir: t.TempDir(), Backend: backend, Nodes: nodes,
		Kafka: map[string]any{"offsets.topic.num.partitions": 4, "group.initial.rebalance.delay.ms": 0},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Logs(30))
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := c.Start(ctx); err != nil {
		t.Fatal(err)
	}
	return c
}

// addresses returns the script variables: NODE1 and so on for clients, RAFT1 and so on for replicas, ADMIN1 and so
// on, and all admin listeners.
func addresses(c *lab.Cluster) []string {
	var env, admin []string
	for _, n := range c.Nodes() {
		env = append(env, fmt.Sprintf("NODE%d=%s", n.ID, n.Client), fmt.Sprintf("RAFT%d=%s", n.ID, n.Raft), fmt.Sprintf("ADMIN%d=%s", n.ID, n.Admin))
		admin = append(admin, n.Admin)
	}
	return append(env, "QUORATE_ADMIN="+strings.Join(admin, ","))
}
