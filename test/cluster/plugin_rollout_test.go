//go:build integration

package cluster

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

const rolledOut = "my-raft"

// installBuild renames a launcher into place, which runs a command before the plugin, and puts its checksum in $BUILD.
func installBuild(t *testing.T, n *lab.Node, command string) lab.Section {
	t.Helper()
	path := filepath.Join(n.Dir, rolledOut)
	text := fmt.Appendf(nil, "#!/bin/sh\n%s\nBUILD=$(sha256sum <\"$0\") exec '%s' plugin serve etcd-raft\n", command, binary)
	must.NoError(t, os.WriteFile(path+".new", text, 0o700), os.Rename(path+".new", path))
	return lab.Section{Path: path, SHA256: fmt.Sprintf("%x", sha256.Sum256(text))}
}

// startOnBuilds starts three nodes, each with its own file of a plugin that carries the metadata and the topics.
func startOnBuilds(t *testing.T) *lab.Cluster {
	t.Helper()
	c := newCluster(t, lab.Options{Backend: rolledOut, Replication: rolledOut, Nodes: 3, Sections: map[string]lab.Section{rolledOut: {Path: "/bin/sh"}}})
	for _, n := range c.Nodes() {
		must.NoError(t, n.SetSection(rolledOut, installBuild(t, n, "sleep 1000 &")))
	}
	must.NoError(t, c.Start(within(t, time.Minute)))
	return c
}

// awaitBuild waits until both of the node's plugin processes run a build.
func awaitBuild(t *testing.T, n *lab.Node, build lab.Section) {
	t.Helper()
	must.NoError(t, lab.Await(within(t, 2*time.Minute), "the build "+build.SHA256, func(ctx context.Context) (bool, string) {
		status, err := n.Consensus(ctx)
		pid, topicsErr := n.TopicPluginPID(rolledOut)
		env, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
		topics := strings.Contains(string(env), "BUILD="+build.SHA256)
		return topics && status.Plugin.State == "running" && status.Plugin.SHA256 == build.SHA256,
			fmt.Sprintf("%+v (%v); for topics: %v (%v)", status.Plugin, err, topics, topicsErr)
	}))
}

// awaitVerdict waits until the output of cluster health has all texts, or without any, until it succeeds.
func awaitVerdict(t *testing.T, c *lab.Cluster, texts ...string) {
	t.Helper()
	must.NoError(t, lab.Await(within(t, 2*time.Minute), fmt.Sprintf("health with %q", texts), func(ctx context.Context) (bool, string) {
		out, stderr, err := c.Run(ctx, "cluster", "health", "--bootstrap", strings.Join(c.Bootstrap(), ","))
		ok := err == nil || len(texts) > 0
		for _, text := range texts {
			ok = ok && strings.Contains(out, text)
		}
		return ok, out + stderr
	}))
}

// TestPluginRollout follows "A new build of a plugin" in docs/operations/upgrade.md.
func TestPluginRollout(t *testing.T) {
	c := startOnBuilds(t)
	underLoad(t, c, func(t *testing.T, w *lab.Workload) {
		for _, n := range c.Nodes() {
			ctx := within(t, 2*time.Minute)
			prints := func(want string, args ...string) {
				if out, stderr, err := c.Run(ctx, args...); err != nil || !strings.Contains(out, want) {
					t.Fatalf("%v: got %v, want %q:\n%s%s", args, err, want, out, stderr)
				}
			}
			must.NoError(t, c.AwaitReplication(ctx, rolledOut, faultTopic))
			build := installBuild(t, n, ": version 2")
			prints(build.SHA256, "plugin", "info", build.Path)
			must.NoError(t, n.SetSection(rolledOut, build))
			prints("is valid", "config", "validate", n.ConfigFile())
			must.NoError(t, n.Reload(ctx), n.Stop(ctx), n.Start(), n.AwaitReady(ctx))
			awaitVerdict(t, c)
			awaitBuild(t, n, build)
			prints(build.SHA256[:8], "consensus", "status", "--admin", n.Admin)
			must.NoError(t, w.AwaitProgress(ctx, 100))
		}
	})
}

// Both plugin processes of a node crash at each step of a rollout, and the node is never restarted.
func TestPluginCrashesDuringRollout(t *testing.T) {
	c := startOnBuilds(t)
	underLoad(t, c, func(t *testing.T, w *lab.Workload) {
		ctx, n := within(t, 3*time.Minute), c.Node(2)
		admit := func(build lab.Section) { must.NoError(t, n.SetSection(rolledOut, build), n.Reload(ctx)) }
		crash := func() {
			// A plugin is known by its open files. One that is starting opens some only for a moment.
			must.NoError(t, lab.Await(ctx, "the plugin for topics", func(context.Context) (bool, string) {
				err := n.KillTopicPlugin(rolledOut)
				return err == nil, fmt.Sprint(err)
			}))
			must.NoError(t, n.KillPlugin())
		}
		must.NoError(t, c.AwaitReplication(ctx, rolledOut, faultTopic))
		awaitBuild(t, n, installBuild(t, n, "sleep 1000 &"))

		second := installBuild(t, n, ": version 2")
		admit(second)
		crash()
		awaitBuild(t, n, second)

		must.NoError(t, os.Remove(second.Path))
		crash()
		awaitVerdict(t, c, "does not run on node 2", second.Path+" does not exist")
		broken := installBuild(t, n, "echo unknown format >&2; exit 78")
		awaitVerdict(t, c, "has the SHA-256 "+broken.SHA256, "says "+second.SHA256)
		admit(broken)
		awaitVerdict(t, c, "unknown format")
		must.NoError(t, w.AwaitProgress(ctx, 100))

		third := installBuild(t, n, ": version 3")
		must.NoError(t, os.Rename(third.Path, third.Path+"-3"))
		third.Path += "-3"
		admit(third)
		awaitBuild(t, n, third)
		awaitVerdict(t, c)
	})
}
