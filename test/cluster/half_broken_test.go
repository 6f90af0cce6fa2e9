//go:build integration

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/health"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/must"
)

// Whichever node is asked, health names the fault of the controller first, and calls no running node down. So do the
// consoles and the metrics.
//
//test:gate /etcd-raft/port
//test:long /hashicorp-raft
//test:stress /etcd-raft
func TestHealthNamesTheCause(t *testing.T) {
	for _, backend := range backends {
		for _, tt := range []struct {
			name  string
			cause func(*lab.Cluster, *lab.Node) error
			kind  diagnosis.Kind
			port  diagnosis.Port
			// own is in the console of the ill node, and metric in the metrics of some node.
			own, metric string
		}{
			{"port", func(c *lab.Cluster, n *lab.Node) error { c.BlockPort(n.ID); return nil }, diagnosis.Blocked, diagnosis.ClusterPort, "its cluster port", `port="cluster"} 1`},
			{"disk", func(_ *lab.Cluster, n *lab.Node) error { return n.HangDisk() }, diagnosis.Disk, "", "hangs, or is very slow", "quorate_broker_sidelined 1"},
			{"cut", func(c *lab.Cluster, n *lab.Node) error { return c.Isolate(n.ID, lab.Frozen) }, diagnosis.Isolated, diagnosis.ClusterPort, "This node is cut off", "quorate_cluster_lost 1"},
			{"backends", func(c *lab.Cluster, n *lab.Node) error { c.BlockBackends(n.ID); return nil }, diagnosis.Blocked, diagnosis.MetadataPort, "its port for topics", `port="topics"} 1`},
		} {
			t.Run(backend+"/"+tt.name, func(t *testing.T) {
				c := start(t, lab.Options{Backend: backend, Nodes: 3, Proxies: true, Gated: true})
				ctx := within(t, time.Minute)
				keepWriting(ctx, t, c, backend)
				ill, err := c.AwaitController(ctx)
				must.NoError(t, err)
				if err := ill.CanHangDisk(); err != nil && tt.kind == diagnosis.Disk {
					t.Skipf("SKIPPED, and so not tested: a hanging disk: %v", err)
				}
				must.NoError(t, tt.cause(c, ill))
				for _, asked := range c.Nodes() {
					awaitHealth(ctx, t, asked, fmt.Sprint("only the fault of node ", ill.ID), func(r health.Report) bool {
						others := slices.ContainsFunc(r.Causes, func(c diagnosis.Cause) bool { return int(c.Node) != ill.ID })
						calledDown := strings.Contains(fmt.Sprint(r.Findings), "it is down")
						return !r.Healthy && !others && !calledDown && len(r.Causes) > 0 && r.Causes[0].Kind == tt.kind && r.Causes[0].Port == tt.port
					})
				}
				must.NoError(t, lab.Await(ctx, "the cause below the verdict", func(ctx context.Context) (bool, string) {
					out, _ := exec.CommandContext(ctx, binary, "cluster", "health", "-b", ill.Client).Output() // it exits with 1
					_, below, _ := strings.Cut(string(out), "\n\n")
					first, _, _ := strings.Cut(below, "\n")
					return strings.HasPrefix(first, "cause: ") && strings.Contains(first, fmt.Sprint("node ", ill.ID)), string(out)
				}))
				awaitPage(ctx, t, "/", tt.own, ill)
				awaitPage(ctx, t, "/", "Cause: ", ill.Others()[0])
				awaitPage(ctx, t, "/metrics", tt.metric, c.Nodes()...)
				ill.MendDisk()
				must.NoError(t, c.Heal())
				awaitHealth(ctx, t, ill, "a healthy cluster without causes", func(r health.Report) bool { return r.Healthy && len(r.Causes) == 0 })
			})
		}
	}
}

// keepWriting loads a topic on in-sync replicas and one on the backend until the test ends.
func keepWriting(ctx context.Context, t *testing.T, c *lab.Cluster, backend string) {
	t.Helper()
	for _, mechanism := range []string{lab.ISR, backend} {
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), mechanism, 3, 3, map[string]*string{lab.ReplicationSetting: &mechanism}))
		must.NoError(t, c.AwaitReplication(ctx, mechanism, mechanism))
		l, err := verifiableload.New(verifiableload.Config{Bootstrap: c.Bootstrap(), Topic: mechanism, Partitions: 3, Rate: 15})
		must.NoError(t, err)
		ended := make(chan error, 1)
		go func() { ended <- l.Run(t.Context()) }()
		t.Cleanup(func() { must.NoError(t, <-ended) })
	}
}

// askPause comes before each question. Starting the command and asking every node is enough work to starve a small
// machine if it is repeated at once.
const askPause = 500 * time.Millisecond

// askHealth returns an empty report if the command gave none; text then says why.
func askHealth(ctx context.Context, n *lab.Node) (report health.Report, text string) {
	sleep.For(ctx, askPause) // the command fails too if ctx has ended
	out, err := exec.CommandContext(ctx, binary, "cluster", "health", "-b", n.Client, "-o", "json").Output()
	if invalid := json.Unmarshal(out, &report); invalid != nil {
		return health.Report{}, fmt.Sprintf("%v, %v: %s", err, invalid, out)
	}
	return report, fmt.Sprintf("%+v\n%+v", report.Causes, report.Findings)
}

// awaitHealth waits for a report that satisfies ok. A failure shows the last complete one.
func awaitHealth(ctx context.Context, t *testing.T, n *lab.Node, what string, ok func(health.Report) bool) {
	t.Helper()
	var last string
	must.NoError(t, lab.Await(ctx, fmt.Sprintf("node %d to show %s", n.ID, what), func(ctx context.Context) (bool, string) {
		report, text := askHealth(ctx, n)
		if ctx.Err() == nil {
			last = text
		}
		return ok(report), last
	}))
}

// awaitPage waits until the admin listener of one of the nodes shows a text.
func awaitPage(ctx context.Context, t *testing.T, path, want string, nodes ...*lab.Node) {
	t.Helper()
	attempt := 0
	must.NoError(t, lab.Await(ctx, fmt.Sprintf("%q at %s", want, path), func(ctx context.Context) (bool, string) {
		attempt++
		sleep.For(ctx, askPause) // the request fails too if ctx has ended
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+nodes[attempt%len(nodes)].Admin+path, http.NoBody)
		must.NoError(t, err)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return false, err.Error()
		}
		defer resp.Body.Close()
		page, err := io.ReadAll(resp.Body)
		return err == nil && strings.Contains(string(page), want), fmt.Sprintf("%.6000s", page)
	}))
}
