//go:build integration

package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/ops/httpserver"
)

// Scripts that kill and start the nodes of a cluster with consensus topics.
//
//test:long /etcd-raft
//test:stress /hashicorp-raft
func TestReplication(t *testing.T) {
	for n, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			c := startNodes(t, backend, 4)
			params := scriptParams(filepath.Join("testdata", "replication"), append(addresses(c), "QUORATE_BOOTSTRAP="+c.Node(1).Client, "BACKEND="+backend, "OTHER="+backends[1-n]))
			params.Cmds = maps.Clone(params.Cmds)
			params.Cmds["node"] = func(ts *testscript.TestScript, _ bool, args []string) { node(ts, c, args) }
			testscript.Run(t, params)
		})
	}
}

// node kill ID ends a node, and node start ID starts it and waits until it is ready. node occupy ID BACKEND takes the
// port on which that backend would carry the node's topics.
func node(ts *testscript.TestScript, c *lab.Cluster, args []string) {
	if len(args) < 2 {
		ts.Fatalf("usage: node kill|start|occupy ID [BACKEND]")
	}
	id, err := strconv.Atoi(args[1])
	ts.Check(err)
	switch n := c.Node(id); args[0] {
	case "kill":
		ts.Check(n.Kill())
	case "start":
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		ts.Check(lab.StartNodes(ctx, n))
	case "occupy":
		occupy(ts, false, []string{topicsAddress(ts, n, args[2])})
	default:
		ts.Fatalf("node cannot %s", args[0])
	}
}

// topicsAddress waits until a node offers a backend for topics, and returns its address.
func topicsAddress(ts *testscript.TestScript, n *lab.Node, backend string) (address string) {
	await(ts, "an offer of "+backend, func(ctx context.Context) (bool, string) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/replication", http.NoBody)
		ts.Check(err)
		resp, err := http.DefaultClient.Do(req)
		ts.Check(err)
		defer resp.Body.Close()
		var status httpserver.ReplicationStatus
		ts.Check(json.NewDecoder(resp.Body).Decode(&status))
		for _, o := range status.Offers {
			if o.Backend == backend {
				address = o.Address
			}
		}
		return address != "", fmt.Sprint(status.Offers)
	})
	return address
}
