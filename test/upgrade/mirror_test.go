//go:build integration

package upgrade

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/view/mirrors"
	"github.com/quorate/quorate/test/must"
)

// A mirror keeps copying across an upgrade and a rollback, and a takeover under either version holds.
//
//test:dist
func TestMirrorOfTheFourthRelease(t *testing.T) {
	t.Parallel()
	old := released(t, fourthRelease)
	node := func() rollback {
		return rollback{t, cluster(t, lab.Options{Binary: current, Backend: "etcd-raft", Nodes: 1}), map[string][]string{}}
	}
	source, r, ctx := node(), node(), within(t, 2*time.Minute)
	await := func(what string, ok func(mirrors.Status) bool) { must.NoError(t, r.c.AwaitMirror(ctx, what, ok)) }
	copies := func(topic string) {
		source.write(ctx, topic)
		await("the copy of "+topic, func(s mirrors.Status) bool {
			return len(s.Topics) == 1 && s.Topics[0].Partitions[0].End == int64(len(source.want[topic]))
		})
		r.want[topic] = source.want[topic]
	}
	source.restart(ctx, old)
	quorate(ctx, t, source.c, "topic", "create", "a", "b", "--partitions", "1")
	must.NoError(t, r.c.SetSource("old", map[string]any{"bootstrap": source.c.Bootstrap(), "refresh": "200ms"}))
	r.restart(ctx, old)
	quorate(ctx, t, r.c, "mirror", "create", "old", "--topics", "a")
	quorate(ctx, t, r.c, "mirror", "verify", "old")
	for _, binary := range []string{current, old} {
		r.restart(ctx, binary)
		copies("a")
	}
	quorate(ctx, t, r.c, "mirror", "promote", "old", "--all", "--force")

	r.restart(ctx, current)
	await("the takeover", func(s mirrors.Status) bool { return s.TakenOver })
	quorate(ctx, t, r.c, "mirror", "create", "old", "--topics", "b")
	copies("b")
	quorate(ctx, t, r.c, "mirror", "promote", "old", "--all")
	source.write(ctx, "a", "b")
	await("the later writes", func(s mirrors.Status) bool { return len(s.Tails) == 2 })

	r.restart(ctx, old)
	await("the pause", func(s mirrors.Status) bool { return s.State == mirrors.Paused })
	r.verify(ctx)
}

// The released version carries the commands out, so they must pass the checks of an upgraded broker first.
//
//test:dist
func TestMirrorUnderAnOlderController(t *testing.T) {
	t.Parallel()
	old, ctx := released(t, fourthRelease), within(t, 2*time.Minute)
	source := cluster(t, lab.Options{Binary: current, Backend: "etcd-raft", Nodes: 1})
	c := cluster(t, lab.Options{Binary: current, Backend: "etcd-raft", Nodes: 3})
	must.NoError(t, source.Start(ctx))
	must.NoError(t, c.SetSource("old", map[string]any{"bootstrap": source.Bootstrap(), "refresh": "200ms"}))
	for _, n := range c.Nodes() { // a newer founder could choose a feature level that the others lack
		n.Binary = old
	}
	must.NoError(t, c.Start(ctx))
	must.NoError(t, c.Node(3).Stop(ctx))
	c.Node(3).Binary = current
	must.NoError(t, lab.StartNodes(ctx, c.Node(3)))
	must.NoError(t, lead(ctx, c, c.Node(1)))
	run := func(command, want string) {
		t.Helper()
		awaitText(ctx, t, want, func() (string, error) { return runOn(ctx, c.Node(3), command) })
	}
	quorate(ctx, t, source, "topic", "create", "a", "pii", "taken", "--partitions", "1")
	quorate(ctx, t, c, "topic", "create", "taken")
	run("mirror create old --topics * --exclude pii", "copies 1 topic ")
	run("mirror create old --exclude tmp --dry-run", "no longer excluded: pii")
	run("mirror promote old --all", "nothing was promoted: topic taken")
	run("mirror create old --exclude tmp", "copies 2 topics")
	quorate(ctx, t, c, "mirror", "pause", "old")
	run("mirror promote a --force", "quorate topic alter a --config retention.ms=-1 --config retention.bytes=-1")
	quorate(ctx, t, c, "topic", "alter", "a", "--config", "retention.ms=-1", "--config", "retention.bytes=-1")
	run("mirror promote a --force", "promoted a")
}

func runOn(ctx context.Context, n *lab.Node, command string) (string, error) {
	out, err := exec.CommandContext(ctx, current, append(strings.Fields(command), "--bootstrap", n.Client)...).CombinedOutput()
	return string(out), err
}
