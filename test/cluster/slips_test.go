//go:build integration

package cluster

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

func (c tally) awaitText(ctx context.Context, text string, args ...string) {
	c.t.Helper()
	must.NoError(c.t, lab.Await(ctx, text, func(ctx context.Context) (bool, string) {
		out, errs, err := c.Run(ctx, append(args, "-b", c.live()[0])...)
		return strings.Contains(out+errs, text), fmt.Sprint(out, errs, err)
	}))
}

//test:long
func TestSlipRemovesTheWrongVoter(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		must.NoError(t, c.Node(3).Kill())
		c.awaitText(ctx, "isr-1-0: no leader", "cluster", "health")
		must.NoError(t, lab.Await(ctx, "the refusal", func(ctx context.Context) (bool, string) {
			out, errs, err := c.Run(ctx, "consensus", "remove", "2")
			if err == nil {
				t.Fatal(out)
			}
			return strings.Contains(errs, "only 1 of 2 voters would run"), errs
		}))
		must.NoError(t, lab.StartNodes(ctx, c.Node(3)))
		c.eventually(ctx, "consensus", "demote", "2")
		c.verify(ctx)
	})
}

//test:long
func TestSlipsWhileEmptyingABroker(t *testing.T) {
	ctx := within(t, time.Minute)
	c := tally{start(t, lab.Options{Backend: backends[0], Nodes: 3, Kafka: map[string]any{
		"authorizer.enable": true, "allow.everyone.if.no.acl.found": true,
	}}), t, map[string]int{}}
	c.create(ctx, "pair", lab.ISR, c.Node(1), c.Node(2))
	c.write(ctx)
	refused := func(want, line string) {
		t.Helper()
		says(ctx, t, c.Cluster, false, want, append(strings.Fields(line), "-b", c.live()[0])...)
	}
	refused("pair-0 would lose a replica", "topic reassign --from 1 --to 2")

	c.operate(ctx, "acl", "add", "--user", "owner", "--operation", "all", "--topic", "pair")
	awaitEqualMetadata(ctx, t, c.Cluster)
	refused("may not describe every topic", "topic reassign --from 1 --to 3")
	refused("may not describe every topic", "broker drain 1")
	c.operate(ctx, "acl", "add", "--user", "ANONYMOUS", "--operation", "all", "--topic", "*")
	awaitEqualMetadata(ctx, t, c.Cluster)

	must.NoError(t, c.Node(3).Stop(ctx))
	waited := make(chan string, 1)
	go func() {
		out, errs, err := c.Run(ctx, "topic", "reassign", "--from", "1", "--to", "3", "--wait", "--timeout", "4m", "-b", c.Node(1).Client)
		waited <- fmt.Sprint(out, errs, err)
	}()
	c.awaitText(ctx, "of 1 partition", "topic", "reassign", "--cancel")
	if got := <-waited; !strings.Contains(got, "pair-0 is still on broker 1") {
		t.Errorf("waiting for a cancelled move: %s", got)
	}

	must.NoError(t, lab.StartNodes(ctx, c.Node(3)))
	c.eventually(ctx, "broker", "drain", "1")
	c.write(ctx) // which needs two replicas
	c.verify(ctx)
}

// The operator skips the scrub, and erases a node as soon as a command says that its replicas have moved.
//
//test:long
func TestSlipErasesAnEmptiedBroker(t *testing.T) {
	ctx := within(t, 4*time.Minute)
	r := newRotting(ctx, t, backends[0], 3)
	r.command(ctx, true, "", "topic delete agreed") // which cannot have two replicas
	emptied := r.c.Node(3)
	for _, n := range emptied.Others() {
		r.flip(ctx, n, "isr", rotValue(12))
	}
	r.command(ctx, true, "moved to broker 1", "topic reassign --from 3 --to 1 --accept-fewer-replicas --wait --timeout 4m")
	must.NoError(t, emptied.Kill())
	if left, err := filepath.Glob(filepath.Join(emptied.DataDir(), "*-stray")); err != nil || len(left) > 0 {
		t.Errorf("the node still has %v: %v", left, err)
	}
	r.wantRecords(ctx, "isr", 0, r.written)
	must.NoError(t, lab.StartNodes(ctx, emptied))
	r.awaitCommand(ctx, true, "", "cluster scrub")

	for _, n := range emptied.Others() {
		r.flip(ctx, n, "isr", rotValue(30))
	}
	r.command(ctx, true, "moved to broker 1", "topic reassign isr --from 2 --to 1 --accept-fewer-replicas --wait --timeout 4m")
	const noneIntact = "isr-0: broker 1: its replica is damaged\nstart broker 2"
	r.disturbTheChecks(ctx, r.c.Node(2), func(drain *os.Process) error { return drain.Signal(os.Interrupt) })
	r.command(ctx, false, noneIntact, "broker drain 2 --timeout 10s")
	must.NoError(t, r.c.Node(2).Stop(ctx))
	r.command(ctx, false, noneIntact, "broker drain 2")
	r.command(ctx, false, "could not be repaired", "cluster scrub")
	must.NoError(t, lab.StartNodes(ctx, r.c.Node(2)))
	r.awaitCommand(ctx, true, "skipped", "cluster skip-damage isr --partition 0 --offsets 30-30")
	r.awaitCommand(ctx, true, "broker 2 is empty", "broker drain 2")
	must.NoError(t, r.c.Node(2).Stop(ctx))
	r.awaitCommand(ctx, true, "", "cluster scrub")
}

// disturbTheChecks requires that a drain which is disturbed while it waits fails, warns of erasing the broker, and ends with
// the next step.
func (r *rotting) disturbTheChecks(ctx context.Context, n *lab.Node, disturb func(drain *os.Process) error) {
	drain := exec.CommandContext(ctx, r.c.Binary, "broker", "drain", fmt.Sprint(n.ID), "--timeout", "10s", "-b", r.c.Node(1).Client)
	stderr, err := drain.StderrPipe()
	must.NoError(r.T, err)
	must.NoError(r.T, drain.Start())
	var said string
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		if strings.Contains(lines.Text(), "still to check") && !strings.Contains(said, "still to check") {
			must.NoError(r.T, disturb(drain.Process))
		}
		said += lines.Text()
	}
	if err := drain.Wait(); err == nil || !strings.Contains(said, "do not erase") || !strings.HasSuffix(said, "run the command again to finish") {
		r.Fatalf("got %v: %s", err, said)
	}
}

// The flag stays in the unit, and after a later crash the commit log's disk is not mounted.
//
//test:long
func TestSlipLeavesUnsafeTruncateInTheUnit(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		n := c.Node(3)
		c.Flags = []string{"--unsafe-truncate"}
		c.stopEach(ctx, n)
		must.NoError(t, lab.StartNodes(ctx, n))
		c.write(ctx)
		must.NoError(t, n.Kill())
		wal, unmounted := filepath.Join(n.DataDir(), "wal"), filepath.Join(c.Dir, "unmounted")
		must.NoError(t, os.Rename(wal, unmounted))
		refusalOf(ctx, t, n, "--unsafe-truncate was ignored")
		must.NoError(t, os.Rename(unmounted, wal))
		must.NoError(t, lab.StartNodes(ctx, n))
		c.wantUsable(ctx)
	})
}

//test:long
func TestSlipLeavesTakeOverInTheUnit(t *testing.T) {
	withEveryKindOfTopic(t, func(ctx context.Context, t *testing.T, c tally) {
		n := c.Node(3)
		c.Flags = []string{"--take-over"}
		c.stopEach(ctx, n)
		must.NoError(t, lab.StartNodes(ctx, n))
		c.write(ctx) // the node records the flag before its first client, but may be ready earlier
		rollBack := c.snapshot(ctx, n, "")
		c.write(ctx)
		c.stopEach(ctx, n)
		rollBack()
		must.NoError(t, c.Readdress(n))
		refusalOf(ctx, t, n, "--take-over was ignored")
		c.Flags = nil
		refusalOf(ctx, t, n, saysMaybeCopy)
		c.startOnceWith(ctx, n, "--take-over")
	})
}
