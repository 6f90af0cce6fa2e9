//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// The CA and every node's certificates are rotated under load, in production order: trust a second CA, issue
// certificates from it, then stop trusting the first. No restart is needed, and nodes that restart later reconnect.
// Invalid files change nothing.
//
//test:long /hashicorp-raft
//test:stress /etcd-raft
func TestCertificatesRotate(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, ClusterTLS: true})
			ctx := within(t, 4*time.Minute)
			certs := c.Certificates()
			must.NoError(t, certs.Issue("outsider"))
			must.NoError(t, c.CreateTopic(ctx, c.Node(1), "rotated", 3, 3, nil))
			w, err := lab.StartWorkload(ctx, c.Bootstrap(), "rotated", 3, 200, 1)
			must.NoError(t, err)
			must.NoError(t, w.AwaitProgress(ctx, 100))
			pids := pluginPIDs(t, c)

			rotate(ctx, t, c, "a second authority", certs.AddAuthority)
			rotate(ctx, t, c, "new certificates", c.Renew)
			shown(t, c)
			rotate(ctx, t, c, "the first authority is dropped", certs.DropAuthorities)
			for _, n := range c.Nodes() {
				for what, address := range map[string]string{"broker": n.Broker, "plugin": n.Raft} {
					refused, err := certs.Refused(address, "outsider")
					must.NoError(t, err)
					if !refused {
						t.Errorf("the %s of node %d accepts a certificate from the removed authority", what, n.ID)
					}
				}
			}
			if now := pluginPIDs(t, c); fmt.Sprint(now) != fmt.Sprint(pids) {
				t.Errorf("plugins were restarted: %v, before %v", now, pids)
			}

			corruptCertificate(ctx, t, c, c.Node(1))
			for _, n := range c.Nodes() { // every connection is reestablished with the new certificates
				must.NoError(t, n.KillPlugin())
				must.NoError(t, recovered(ctx, c, n))
			}
			must.NoError(t, errors.Join(c.Node(2).Kill(), c.Node(2).Start()))
			must.NoError(t, c.Node(2).AwaitReady(ctx))
			must.NoError(t, c.Node(1).AwaitTopic(ctx, "rotated", 3))
			must.NoError(t, w.AwaitProgress(ctx, 100))
			must.NoError(t, w.Stop(ctx))
			for _, n := range c.Nodes() {
				must.NoError(t, w.Verify(ctx, n.Client))
			}
		})
	}
}

// rotate changes files and waits until every node has loaded them, for its broker and for its plugin.
func rotate(ctx context.Context, t *testing.T, c *lab.Cluster, what string, change func() error) {
	t.Helper()
	before := map[string]int{}
	for _, n := range c.Nodes() {
		for _, user := range []string{"cluster/tls", "consensus/peer/tls"} {
			before[fmt.Sprint(n.ID, user)] = renewals(t, n, user)
		}
	}
	must.NoError(t, change())
	for _, n := range c.Nodes() {
		for _, user := range []string{"cluster/tls", "consensus/peer/tls"} {
			must.NoError(t, lab.Await(ctx, fmt.Sprintf("%s at node %d, %s", what, n.ID, user), func(context.Context) (bool, string) {
				now := renewals(t, n, user)
				return now > before[fmt.Sprint(n.ID, user)], fmt.Sprint(now, " renewals")
			}))
		}
	}
}

func renewals(t *testing.T, n *lab.Node, user string) int {
	t.Helper()
	log, err := n.Log()
	must.NoError(t, err)
	return strings.Count(log, `msg="certificates renewed" component=certificates for=`+user+" ")
}

// shown checks that every inter-node listener presents a certificate from the newest CA.
func shown(t *testing.T, c *lab.Cluster) {
	t.Helper()
	must.NoError(t, c.Certificates().Issue("visitor"))
	for _, n := range c.Nodes() {
		for what, address := range map[string]string{"broker": n.Broker, "plugin": n.Raft} {
			cert, err := c.Certificates().Shown(address, "visitor")
			must.NoError(t, err)
			if !c.Certificates().SignedByNewest(cert) {
				t.Errorf("the %s of node %d still presents certificate %d", what, n.ID, cert.SerialNumber)
			}
		}
	}
}

// corruptCertificate temporarily replaces a node's certificate file with garbage.
func corruptCertificate(ctx context.Context, t *testing.T, c *lab.Cluster, n *lab.Node) {
	t.Helper()
	file := c.Certificates().Cert(fmt.Sprintf("node-%d", n.ID))
	good, err := os.ReadFile(file)
	must.NoError(t, err)
	must.NoError(t, os.WriteFile(file, []byte("not a certificate"), 0o600))
	must.NoError(t, lab.Await(ctx, "the node to report the invalid file", func(context.Context) (bool, string) {
		log, err := n.Log()
		return err == nil && strings.Count(log, "new certificates cannot be used: the old ones are kept") == 2, "not yet for both"
	}))
	shown(t, c)
	must.NoError(t, os.WriteFile(file, good, 0o600))
}

func pluginPIDs(t *testing.T, c *lab.Cluster) []int {
	t.Helper()
	var pids []int
	for _, n := range c.Nodes() {
		pid, err := n.PluginPID()
		must.NoError(t, err)
		pids = append(pids, pid)
	}
	return pids
}
