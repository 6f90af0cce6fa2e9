//go:build integration

package security

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// awaitPassword waits until every node accepts the password in a directory.
func (c *cluster) awaitPassword(t *testing.T, dir string) {
	t.Helper()
	for _, n := range c.Nodes() {
		client := c.connect(t, n.Client, "SCRAM-SHA-512", c.file(dir))
		must.NoError(t, lab.Await(step(t), "a login with "+dir, func(ctx context.Context) (bool, string) {
			err := client.Ping(ctx)
			return err == nil, fmt.Sprint(err)
		}))
	}
}

func (c *cluster) wantRejected(t *testing.T, dir string) {
	t.Helper()
	for _, n := range c.Nodes() {
		for _, mechanism := range mechanisms[:3] {
			if err := c.connect(t, n.Client, mechanism, c.file(dir)).Ping(step(t)); !errors.Is(err, kerr.SaslAuthenticationFailed) {
				t.Errorf("node %d, %s, %s: got %v, want a failed authentication", n.ID, mechanism, dir, err)
			}
		}
	}
}

// The first user's password is the hard case: the nodes still have a file with the old one.
//
//test:gate /hashicorp-raft
//test:long /etcd-raft
func TestPasswordChange(t *testing.T) {
	const old, changed = "right/admin", "wrong/admin"
	for i, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := startCluster(t, backend, 0)
			open := c.connect(t, c.Node(1).Client, "PLAIN", c.file(old))
			must.NoError(t, produce(step(t), open, "before"))

			c.admin(t, "user", "passwd", "admin", "--new-password-file", c.file(changed+"/password"))
			began := time.Now()
			c.awaitPassword(t, changed)
			t.Logf("logged in to all nodes with the new password after %v", time.Since(began))
			must.NoError(t, produce(step(t), open, "after"))
			c.wantRejected(t, old)

			for _, migrate := range []bool{false, true} {
				for _, n := range c.Nodes() {
					must.NoError(t, n.Stop(step(t)))
				}
				if migrate {
					c.migrate(t, backends[1-i])
				}
				must.NoError(t, c.Start(step(t)))
				c.awaitPassword(t, changed)
				c.awaitPassword(t, "right/alice")
				c.wantRejected(t, old)
			}
		})
	}
}

func (c *cluster) migrate(t *testing.T, backend string) {
	everywhere := func(command ...string) {
		g, ctx := errgroup.WithContext(step(t)) // run concurrently, because the commands need a quorum
		for _, n := range c.Nodes() {
			g.Go(func() error {
				args := slices.Concat([]string{"consensus"}, command, []string{"--config", n.ConfigFile(), "--file", n.Dir + "/metadata.export"})
				if _, stderr, err := c.Run(ctx, args...); err != nil {
					return fmt.Errorf("%s on node %d: %w\n%s", command, n.ID, err, stderr)
				}
				return nil
			})
		}
		must.NoError(t, g.Wait())
	}
	everywhere("export")
	info, err := os.Stat(c.Node(1).Dir + "/metadata.export")
	must.NoError(t, err)
	if info.Mode().Perm() != 0o600 {
		t.Errorf("got export file mode %v, want 0600 because it contains credentials", info.Mode())
	}
	must.NoError(t, c.SetBackend(backend))
	c.secureConfigs(t)
	everywhere("snapshot", "restore")
}

// The first user is created even if a founding node is missing and the password file arrives late.
//
//test:long
func TestFirstUserAfterIncompleteStart(t *testing.T) {
	c := newCluster(t, backends[0], 0)
	must.NoError(t, c.Forget(3))
	file := c.file("right/node-1/admin.password")
	must.NoError(t, os.Rename(file, file+".late"))
	must.NoError(t, c.Start(step(t)))
	c.wantRejected(t, "right/admin")
	must.NoError(t, os.Rename(file+".late", file))
	c.awaitPassword(t, "right/admin")
}
