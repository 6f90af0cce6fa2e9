//go:build integration

package tiering

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// mirrorOfTiered returns the topic "orders" of a source, and a cluster that has copied and tiered it.
func mirrorOfTiered(t *testing.T, st store, nodes int) (*ledger, site) {
	source := newSite(t, directory(t), lab.Options{Nodes: 1}).started()
	source.createTiered("orders")
	l := source.ledger("orders")
	l.write(8)
	source.awaitTiered("orders")

	target := newSite(t, st, lab.Options{Nodes: nodes, Env: []string{"QUORATE_CLUSTER__ID=target"}})
	target.onAll(func(_ context.Context, n *lab.Node) error {
		return n.Edit(func(file map[string]any) {
			file["mirror"] = map[string]any{"sources": map[string]any{"old": map[string]any{"bootstrap": source.Node(1).Client, "refresh": "200ms"}}}
		})
	})
	target.started().run("mirror", "create", "old", "--topics", "orders")
	target.awaitCopy(l, -1)
	target.awaitTiered("orders")
	return l, target
}

// awaitCopy waits until ListOffsets answers as at the source.
func (s site) awaitCopy(source *ledger, timestamp int64) {
	admin := kadm.NewClient(s.client())
	for p := range int32(partitions) {
		await(s.t, "the copy", func(ctx context.Context) (bool, any) {
			got, err := admin.ListOffsetsAfterMilli(ctx, timestamp, source.topic)
			return err == nil && got[source.topic][p].Offset == source.listOffset(p, timestamp), got
		})
	}
}

func (s site) awaitOutput(want string, args ...string) {
	await(s.t, want, func(ctx context.Context) (bool, any) {
		out, _ := s.try(ctx, args...) // a problem changes the exit code
		return strings.Contains(out, want), out
	})
}

//test:long
func TestTieredMirrorOfATieredTopic(t *testing.T) {
	st := directory(t)
	l, target := mirrorOfTiered(t, st, 3)

	t.Log("only the source deletes records")
	deleted, err := kadm.NewClient(target.client()).DeleteRecords(step(t), kadm.OffsetsList{{Topic: "orders", At: 1}}.Offsets())
	if err = errors.Join(err, deleted.Error()); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("DeleteRecords returned %v", err)
	}
	l.deleteBefore(0, l.listOffset(0, -1)/2)
	target.awaitCopy(l, -2)

	t.Log("a new leader continues, although its last record is in a store that is down")
	target.alter("orders", "local.retention.bytes=0")
	await(t, "empty local logs", func(context.Context) (bool, any) {
		return onDisk(target.Node(1), "orders", 0)+onDisk(target.Node(2), "orders", 0)+onDisk(target.Node(3), "orders", 0) == 0, nil
	})
	st.kill()
	restart := target.killLeader("orders", 0)
	l.write(8)
	target.awaitCopy(l, -1)
	st.revive()
	restart()
	target.awaitTiered("orders")
	target.run("mirror", "verify", "old")
	target.run("mirror", "promote", "orders")

	copied := target.ledger("orders")
	copied.records, copied.clock = l.records, l.clock
	copied.write(4)
	target.awaitTiered("orders")
	must.NoError(t, copied.franz(true).readTo(step(t), 100))
}

//test:long
func TestMirrorOfATopicThatLeavesItsStore(t *testing.T) {
	l, target := mirrorOfTiered(t, directory(t), 1)
	off := []string{"remote.storage.enable=false", "remote.log.delete.on.disable=true"}
	l.alter("orders", append(off, "local.retention.bytes=-2", "retention.bytes=100001")...)
	target.awaitOutput("100001", "topic", "describe", "orders", "-o", "json")
	l.alter("orders", "cleanup.policy=compact")
	target.awaitOutput("conflict with those here", "mirror", "status", "old", "-o", "json")
	target.alter("orders", off...)
	target.awaitOutput(`"compact"`, "topic", "describe", "orders", "-o", "json")
}
