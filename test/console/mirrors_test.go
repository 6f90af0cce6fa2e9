//go:build integration

package console

import (
	"context"
	"errors"
	"net/http"
	"os"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
	"github.com/quorate/quorate/test/must"
)

func TestMirrors(t *testing.T) {
	c := shared(t)
	b := visit(t, admin, "./")
	b.Follow("Mirrors")
	b.Want("No mirrors")

	must.NoError(t, c.Source.Start(step(t)))
	atSource := func(args ...string) {
		t.Helper()
		if _, stderr, err := c.Source.Run(step(t), append(args, "--bootstrap", c.Source.Node(1).Client)...); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, stderr)
		}
	}
	atSource("topic", "create", "legacy-orders", "legacy-stock", "--partitions", "2")
	atSource("produce", "legacy-orders", "a", "b")
	atSource("consume", "legacy-orders", "-g", "legacy-billing", "-o", "start", "-n", "1")
	_, err := mirrors.Create.Do(step(t), c.Kafka.Broker(1), mirrors.Order{Source: "old", Topics: []string{"legacy-*"}})
	must.NoError(t, err)
	t.Cleanup(func() {
		_, err := mirrors.Delete.Do(step(t), c.Kafka.Broker(1), mirrors.Deletion{Source: "old", Topics: true})
		_, _ = c.Admin.DeleteGroup(step(t), "legacy-billing") // it may have gone with its topic
		must.NoError(t, errors.Join(err, c.Source.Node(1).End()))
		c.awaitMetadata(t)
	})
	b.Reload("old 2 following 0")
	b.Check("mirrors")

	b.Go("topics?q=legacy")
	b.Want("legacy-orders mirror")
	b.Follow("legacy-orders")
	b.Want("This topic is a mirror of old.")
	b.WantNot("Add partitions", "Empty")
	b.Follow("old")
	b.Reload("legacy-billing copied ready to move")
	resetMirroredGroup(t, c, b, atSource)
	b.Go("mirrors/old")
	atSource("topic", "delete", "legacy-stock")
	b.Reload("legacy-stock 2 stopped")
	b.Want("legacy-orders 2 following 0", ": stopped: ")
	b.Check("mirror")
	b.Go("problems")
	b.Reload("mirror old: legacy-stock-")
	equal(t, "the status of an unknown mirror", b.Try("mirrors/typo"), http.StatusNotFound)
	equal(t, "the status for a viewer", visit(t, viewer, "topics").Try("mirrors/old"), http.StatusForbidden)
}

func (c *cluster) configureSource(context.Context) error {
	dir, err := os.MkdirTemp(workDir, "source")
	if err == nil {
		c.Source, err = lab.New(lab.Options{Binary: binary, Dir: dir, Backend: "solo", Nodes: 1, Kafka: section{"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}})
	}
	if err != nil {
		return err
	}
	closers = append(closers, c.Source.Close)
	return c.SetSource("old", section{"bootstrap": c.Source.Bootstrap(), "refresh": "200ms"})
}
