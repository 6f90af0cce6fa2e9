//go:build integration

package tiering

import (
	"context"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
)

// The mirror reads the source's history from one store, and uploads it to another.
//
//test:long
func TestTieredMirrorOfATieredTopic(t *testing.T) {
	source := newSite(t, directory(t), lab.Options{Nodes: 1}).started()
	source.createTiered("orders")
	l := source.ledger("orders")
	l.write(8)
	source.awaitTiered("orders")

	target := newSite(t, directory(t), lab.Options{Nodes: 3, Env: []string{"QUORATE_CLUSTER__ID=target"}})
	target.onAll(func(_ context.Context, n *lab.Node) error {
		return n.Edit(func(file map[string]any) {
			file["mirror"] = map[string]any{"sources": map[string]any{"old": map[string]any{"bootstrap": source.Node(1).Client, "refresh": "200ms"}}}
		})
	})
	target.started().run("mirror", "create", "old", "--topics", "orders")
	target.alter("orders", "remote.storage.enable=true")
	target.awaitTiered("orders")
	restart := target.killLeader("orders", 0)
	l.write(8)
	restart()
	await(t, "the copy", func(context.Context) (bool, any) {
		tiers := target.awaitTiered("orders")
		return tiers[0].RemoteEnd == l.listOffset(0, -1) && tiers[1].RemoteEnd == l.listOffset(1, -1), tiers
	})
	target.run("mirror", "verify", "old")
	target.run("mirror", "promote", "orders")

	copied := target.ledger("orders")
	copied.records, copied.clock = l.records, l.clock
	copied.write(4)
	target.awaitTiered("orders")
	must(t, copied.franz(true).readTo(step(t), 100))
}
