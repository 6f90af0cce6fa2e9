//go:build integration

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/test/must"
)

func lastLine(text string) string {
	text = strings.TrimSpace(text)
	return text[strings.LastIndex(text, "\n")+1:]
}

// The sick node is the controller, leads every topic, and is the first to be asked. The operator does what the last line says.
//
//test:long
func TestDrainOfASickNode(t *testing.T) {
	for name, sicken := range map[string]func(c tally, n *lab.Node){
		"slow":    func(c tally, n *lab.Node) { c.slowDisk(n, 2*time.Second) },
		"hanging": func(c tally, n *lab.Node) { c.slowDisk(n, 0); must.NoError(c.t, n.HangDisk()) },
		"frozen":  func(c tally, n *lab.Node) { must.NoError(c.t, n.Pause()) },
		"down":    func(c tally, n *lab.Node) { must.NoError(c.t, n.Kill()) },
	} {
		t.Run(name, func(t *testing.T) {
			withTally(t, lab.Options{Nodes: 4, Gated: true, Kafka: threeCopies}, func(ctx context.Context, t *testing.T, c tally) {
				sick, err := c.AwaitController(ctx)
				must.NoError(t, err)
				others := sick.Others()
				c.create(ctx, "two", lab.ISR, sick, others[0])
				c.create(ctx, "three", lab.ISR, sick, others[0], others[1])
				c.create(ctx, "carried", c.Backend, sick, others[0], others[1])
				if name == "slow" {
					c.create(ctx, "one", lab.ISR, sick)
				}
				c.write(ctx)
				sicken(c, sick)

				id := fmt.Sprint(sick.ID)
				out, errs, err := c.Run(ctx, "broker", "drain", id, "-b", sick.Client+","+others[0].Client)
				t.Log(errs, out)
				if next := lastLine(out); err != nil || !strings.HasPrefix(next, "next: before you erase broker "+id+", look for set-aside data") {
					t.Fatalf("the drain ends with %q: %v", next, err)
				}
				sick.MendDisk() // a process cannot exit during a sync
				must.NoError(t, sick.End())
				says(ctx, t, c.Cluster, true, "", "aside", "list", "--data-dir", sick.DataDir())
				c.moveOut(sick.DataDir())
				c.eventually(ctx, "consensus", "remove", id)
				c.eventually(ctx, "broker", "unregister", id)
				c.wantUsable(ctx)
				c.operate(ctx, "cluster", "health", "--wait", "--timeout", "2m")
			})
		})
	}
}

//test:long
func TestDrainShowsSetAsideData(t *testing.T) {
	ctx, c, a, b, _ := startTrio(t, lab.Options{})
	c.create(ctx, "orders", lab.ISR, a, b)
	c.write(ctx)
	c.stopEach(ctx, a)
	c.writeLarge(ctx, b, "orders", 10)
	c.stopEach(ctx, b)
	must.NoError(t, lab.StartNodes(ctx, a))
	c.awaitLeader(ctx, int32(a.ID), "orders")
	must.NoError(t, lab.StartNodes(ctx, b))
	c.awaitISR(ctx, a, 2, "orders")

	var report struct {
		Next    string
		Drained [1]struct {
			Checked  bool
			Complete bool `json:"aside_complete"`
			Aside    []adminrpc.Aside
		}
	}
	drain := func() {
		must.NoError(t, json.Unmarshal([]byte(c.operate(ctx, "broker", "drain", fmt.Sprint(b.ID), "-o", "json")), &report))
	}
	drain()
	entry := c.wantAside(ctx, b, "orders", 100)
	if d := report.Drained[0]; !d.Checked || !d.Complete || len(d.Aside) != 1 || d.Aside[0].Name != entry || !strings.Contains(report.Next, "see quorate aside list") {
		t.Fatalf("got %+v, want the entry %s", report, entry)
	}
	c.operate(ctx, "aside", "read", entry, "--produce", "orders")
	c.operate(ctx, "aside", "remove", entry)
	if drain(); len(report.Drained[0].Aside) > 0 || !strings.HasPrefix(report.Next, "to remove") {
		t.Errorf("got %+v, want no set-aside data", report)
	}
	c.verify(ctx)
}

// The only intact copy is on a broker that was down while its replica was taken away.
//
//test:long
func TestDrainNeedsTheOnlyIntactCopy(t *testing.T) {
	t.Parallel()
	ctx := within(t, time.Minute)
	r := newRotting(ctx, t, backends[0], 3)
	r.command(ctx, true, "", "topic delete agreed")
	emptied := r.c.Node(3)
	must.NoError(t, r.c.AwaitSameLogs(ctx, "isr"))
	must.NoError(t, emptied.Stop(ctx))
	for _, n := range emptied.Others() {
		r.flip(ctx, n, "isr", rotValue(12))
	}
	r.command(ctx, true, "moved to broker 1", "topic reassign isr --from 3 --to 1 --accept-fewer-replicas --wait --timeout 4m")
	r.command(ctx, false, "\nstart broker 3, or let it catch up", "broker drain 3")
	must.NoError(t, lab.StartNodes(ctx, emptied))
	r.awaitCommand(ctx, true, "broker 3 is empty", "broker drain 3")
	must.NoError(t, emptied.Kill())
	r.wantRecords(ctx, "isr", 0, r.written)
}

// A new replica cannot get past damage, although every broker is up.
//
//test:long
func TestDrainEndsIfAMoveCannot(t *testing.T) {
	t.Parallel()
	ctx := within(t, 2*time.Minute)
	r := newRotting(ctx, t, backends[0], 3)
	r.command(ctx, true, "", "topic delete agreed")
	r.command(ctx, true, "", "topic reassign isr --from 3 --to 1 --accept-fewer-replicas --wait --timeout 4m")
	r.command(ctx, true, "", "topic reassign --from 3 --to 1 --wait --timeout 4m") // until its copy is gone
	for _, id := range []int{1, 2} {
		r.flip(ctx, r.c.Node(id), "isr", rotValue(12))
	}
	r.awaitCommand(ctx, false, "could not be repaired", "cluster scrub")
	r.command(ctx, false, "no records are being copied: isr-0\nmend what quorate cluster health names", "broker drain 2 --timeout 5s")
	const skip = "cluster skip-damage isr --partition 0 --offsets 12-12"
	r.awaitCommand(ctx, false, skip, "cluster health -o json")
	r.awaitCommand(ctx, true, "skipped", skip)
	r.command(ctx, true, "broker 2 is empty", "broker drain 2")
	r.wantRecords(ctx, "isr", 13, r.written)
}
