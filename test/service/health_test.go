//go:build integration

package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// `cluster health` reports the effects of a stopped node, and can wait for its return.
//
//test:dist
func TestHealth(t *testing.T) {
	for _, backend := range []string{"etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) {
			c := newCluster(t, lab.Options{Backend: backend, Nodes: 3, Kafka: map[string]any{"broker.session.timeout.ms": 2000}})
			must.NoError(t, c.Start(within(t, time.Minute)))
			must.NoError(t, c.CreateTopic(within(t, time.Minute), c.Node(1), "orders", 3, 3, nil))
			must.NoError(t, c.CreateTopic(within(t, time.Minute), c.Node(1), "alone", 3, 1, nil)) // one partition on each node
			must.NoError(t, c.Node(3).Kill())
			want := []string{"metadata-voters", "brokers-unfenced", "no-offline-partitions", "full-isr"}
			must.NoError(t, lab.Await(within(t, 30*time.Second), fmt.Sprint(want), func(ctx context.Context) (bool, string) {
				failed, code, err := health(ctx, c.Node(1))
				return err == nil && code == 1 && slices.Equal(failed, want), fmt.Sprint(failed, code, err)
			}))
			must.NoError(t, c.Node(3).Start())
			if failed, code, err := health(t.Context(), c.Node(2), "--wait", "--timeout", "3m"); err != nil || code != 0 {
				t.Errorf("after the node's return: exit code %d, %v failed (%v)", code, failed, err)
			}
		})
	}
}

// health returns the names of the rules that failed, and the exit code.
func health(ctx context.Context, n *lab.Node, flags ...string) (failed []string, code int, err error) {
	out, err := exec.CommandContext(ctx, binary, append([]string{"cluster", "health", "-o", "json", "-b", n.Client}, flags...)...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		code, err = exit.ExitCode(), nil
	}
	var report struct {
		Rules []struct{ Rule, State string }
	}
	err = errors.Join(err, json.Unmarshal(out, &report))
	for _, r := range report.Rules {
		if r.State == "failed" {
			failed = append(failed, r.Rule)
		}
	}
	return failed, code, err
}
