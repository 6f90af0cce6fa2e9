//go:build integration

package service

import (
	"context"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// SIGHUP makes a node reload its certificates, and nothing else.
//
//test:dist
func TestHangup(t *testing.T) {
	c := newCluster(t, lab.Options{Backend: "solo", Nodes: 1})
	n := c.Node(1)
	must.NoError(t, n.Start())
	must.NoError(t, n.AwaitReady(within(t, 20*time.Second)))
	must.NoError(t, n.Signal(syscall.SIGHUP))
	logs(t, n, "SIGHUP: looking for new certificates")
	must.NoError(t, createTopic(t, c, "orders"))
	must.NoError(t, n.Stop(within(t, 20*time.Second)))
	logs(t, n, "msg=stopped")
}

// A node that is waiting to join an unreachable cluster is alive, and reports what it is waiting for.
//
//test:dist
func TestProbesWhileJoining(t *testing.T) {
	c := newCluster(t, lab.Options{Backend: "etcd-raft", Nodes: 3})
	n, err := c.Add(4, c.Node(1)) // node 1 is not running
	must.NoError(t, err)
	must.NoError(t, n.Start())
	must.NoError(t, lab.Await(within(t, 20*time.Second), "the reason that it is not ready", func(ctx context.Context) (bool, string) {
		status, text := get(ctx, n, "/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(text, "[-] start: waiting to join cluster lab: "+c.Node(1).Broker), text
	}))
	if status, text := get(t.Context(), n, "/livez"); status != http.StatusOK {
		t.Errorf("/livez: %d %s", status, text)
	}
	if _, text := get(t.Context(), n, "/metrics"); !strings.Contains(text, "quorate_build_info{version=") {
		t.Errorf("/metrics: %s", text)
	}
	must.NoError(t, n.Stop(within(t, 20*time.Second)))
}

// logs waits for a line of the node's log.
func logs(t *testing.T, n *lab.Node, want string) {
	t.Helper()
	must.NoError(t, lab.Await(within(t, 20*time.Second), want, func(context.Context) (bool, string) {
		log, err := n.Log()
		return err == nil && strings.Contains(log, want), log
	}))
}

// get returns the status and the text of a page of the admin listener; 0 and the reason
// if there is none.
func get(ctx context.Context, n *lab.Node, path string) (status int, text string) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+path, http.NoBody)
	if err != nil {
		return 0, err.Error()
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(body)
}
