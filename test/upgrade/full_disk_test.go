//go:build integration

package upgrade

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/volume"
)

// Nodes below the floor take records until the feature level is raised, and the operator is warned before that.
//
//test:dist
func TestUpgradeBelowTheDiskFloor(t *testing.T) {
	old := released(t, fourthRelease)
	ctx := within(t, 3*time.Minute)
	c, err := lab.New(lab.Options{Binary: old, Dir: t.TempDir(), Backend: "etcd-raft", Nodes: 3})
	must.NoError(t, err)
	defer func() { must.NoError(t, c.Close()) }()
	for _, n := range c.Nodes() {
		volume.Mount(t, n.DataDir(), 100)
	}
	must.NoError(t, c.Start(ctx), c.CreateTopic(ctx, c.Node(1), "orders", 3, 3, nil))
	c.Binary = current
	await := func(command, pattern string) {
		t.Helper()
		must.NoError(t, lab.Await(ctx, command+": "+pattern, func(ctx context.Context) (bool, string) {
			stdout, stderr, _ := c.Run(ctx, strings.Fields(command)...) // the output shows a failure
			return regexp.MustCompile(pattern).MatchString(stdout + stderr), stdout + stderr
		}))
	}
	at := " -b " + strings.Join(c.Bootstrap(), ",")
	restart := func(n *lab.Node, binary string) {
		must.NoError(t, n.Stop(ctx))
		n.Binary = binary
		must.NoError(t, n.Start(), n.AwaitReady(ctx))
		for _, partition := range []string{"0", "1", "2"} {
			await("produce orders x -p "+partition+at, "1 record produced")
		}
	}
	for _, n := range c.Nodes() {
		must.NoError(t, os.WriteFile(filepath.Join(n.DataDir(), "ballast"), make([]byte, 75<<20), 0o600))
		await("config validate "+n.ConfigFile(), "warning: .* less than disk.min.free.bytes")
		restart(n, current)
	}
	// The setting does not stand in the way of a rollback.
	await("broker config set disk.min.free.bytes=1000000"+at, "1000000")
	restart(c.Node(1), old)
	restart(c.Node(1), current)
	await("broker config unset disk.min.free.bytes"+at, "disk.min.free.bytes")

	await("cluster upgrade --dry-run"+at, "(?s)can be raised.*warning: broker 3 .*disk.min.free.bytes")
	await("cluster upgrade"+at, "(?s)was raised.*warning: broker 3 .*disk.min.free.bytes")
	await("produce orders x --timeout 2s"+at, `the disk of broker \d is full`)
	await("broker config set disk.min.free.bytes=1000000"+at, "1000000")
	await("produce orders x"+at, "1 record produced")
}
