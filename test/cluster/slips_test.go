//go:build integration

package cluster

import (
	"context"
	"fmt"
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
