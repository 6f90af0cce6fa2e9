//go:build integration && linux

package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/adminclient/health"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// try runs a command as the administrator. It returns the standard output even if the command fails.
func (y *year) try(ctx context.Context, line string) (string, error) { return tryOn(ctx, y.c, line) }

func tryOn(ctx context.Context, c *lab.Cluster, line string) (string, error) {
	args := strings.Fields(line)
	if args[0] != "consensus" && args[0] != "config" && !strings.HasPrefix(line, "backup verify") && !strings.HasPrefix(line, "backup prune") {
		args = append(args, "--bootstrap", strings.Join(c.Bootstrap(), ","))
	}
	stdout, stderr, err := c.Run(ctx, args...)
	if err != nil {
		err = fmt.Errorf("quorate %s: %w\n%s%s", line, err, stdout, stderr)
	}
	return stdout, err
}

// quorate runs a command that must succeed at the first attempt.
func (y *year) quorate(ctx context.Context, format string, args ...any) string {
	y.t.Helper()
	return y.on(ctx, y.c, format, args...)
}

// on is like quorate, for any cluster.
func (y *year) on(ctx context.Context, c *lab.Cluster, format string, args ...any) string {
	y.t.Helper()
	y.note("quorate "+format, args...)
	out, err := tryOn(ctx, c, fmt.Sprintf(format, args...))
	y.must(err)
	return out
}

// despite runs a command that must succeed although a fault strikes meanwhile.
func (y *year) despite(ctx context.Context, f fault, line string) {
	y.t.Helper()
	y.note("quorate %s", line)
	var g errgroup.Group
	g.Go(func() error {
		_, err := y.try(ctx, line)
		return err
	})
	y.inject(ctx, f)
	y.must(g.Wait())
}

// await repeats a costly check until it succeeds.
func (y *year) await(ctx context.Context, what string, check func() error) {
	y.t.Helper()
	for err := check(); err != nil; {
		sleep.For(ctx, 2*time.Second)
		next := check()
		if ctx.Err() != nil { // the failure before says more than the timeout
			y.t.Fatalf("waited for %s, saw %v", what, err)
		}
		err = next
	}
}

// awaitOutput repeats a command until it prints a text, whatever its exit code.
func (y *year) awaitOutput(ctx context.Context, c *lab.Cluster, line, text string) {
	y.t.Helper()
	y.await(ctx, fmt.Sprintf("%q from quorate %s", text, line), func() error {
		out, err := tryOn(ctx, c, line)
		if strings.Contains(out, text) {
			return nil
		}
		return cmp.Or(err, errors.New(out))
	})
}

func (y *year) awaitHealthy(ctx context.Context) {
	y.t.Helper()
	y.quorate(ctx, "cluster health --wait --timeout 4m")
}

// awaitClean waits until health has neither a failure nor a warning. It does not wait for the periodic election of
// preferred leaders.
func (y *year) awaitClean(ctx context.Context) {
	y.await(ctx, "a clean health report", func() error {
		y.must(allAlive(y.c))
		var report health.Report
		out, err := y.try(ctx, "cluster health -o json")
		if invalid := json.Unmarshal([]byte(out), &report); invalid != nil {
			return cmp.Or(err, invalid)
		}
		found := slices.DeleteFunc(report.Findings, func(f health.Finding) bool { return f.State == health.OK })
		if len(found) == 0 && len(report.Causes) == 0 {
			return err
		}
		err = nil
		if report.Healthy && slices.ContainsFunc(found, func(f health.Finding) bool { return f.Rule == "preferred-leaders" }) {
			_, err = y.try(ctx, "topic elect")
		}
		return errors.Join(fmt.Errorf("%+v, with the causes %+v", found, report.Causes), err)
	})
	y.must(y.c.AwaitWell(ctx))
	y.note("health is clean")
}

// removeOldLogs removes the backends' logs that a restore or a rejoin has set aside, and the partitions of the given
// topics. Anything else stays, and keeps health from becoming clean.
func (y *year) removeOldLogs(ctx context.Context, topics ...string) {
	y.awaitHealthy(ctx)
	y.must(y.c.AwaitSettled(ctx))
	var entries []struct {
		adminrpc.Aside
		Node int `json:"node"`
	}
	y.must(json.Unmarshal([]byte(y.quorate(ctx, "aside list -o json")), &entries))
	names := map[int][]string{}
	for _, e := range entries {
		if e.Kind == "backend-log" || slices.Contains(topics, e.Topic) {
			names[e.Node] = append(names[e.Node], e.Name)
		}
	}
	for id, some := range names {
		y.quorate(ctx, "aside remove --node %d %s", id, strings.Join(some, " "))
	}
}
