//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// tieredNode returns a stopped node with a store, and a function that waits until a number of objects match a pattern.
func tieredNode(ctx context.Context, t *testing.T) (_ rollback, await func(pattern string, want int)) {
	store := t.TempDir()
	r := rollback{t, cluster(t, lab.Options{Binary: current, Backend: "etcd-raft", Nodes: 1, Kafka: map[string]any{
		"log.retention.check.interval.ms": 200, "log.local.retention.ms": 1,
		"remote.log.manager.task.interval.ms": 100, "remote.log.delete.delay.ms": 500,
	}}), map[string][]string{}}
	must.NoError(t, r.c.Node(1).Edit(func(file map[string]any) { file["tiering"] = map[string]any{"url": "file://" + store} }))
	return r, func(pattern string, want int) {
		t.Helper()
		must.NoError(t, lab.Await(ctx, fmt.Sprint(want, " of ", pattern), func(context.Context) (bool, string) {
			found, err := filepath.Glob(filepath.Join(store, pattern))
			return err == nil && len(found) == want, fmt.Sprint(found, err)
		}))
	}
}

// Each version frees the other's objects, and this one adds no folder to the store before the feature level is raised.
//
//test:dist
func TestObjectsAcrossARollback(t *testing.T) {
	t.Parallel()
	old, ctx := released(t, fourthRelease), within(t, 2*time.Minute)
	r, await := tieredNode(ctx, t)
	for i, binary := range []string{old, current, old, current} {
		r.restart(ctx, binary)
		topic, previous := fmt.Sprint("t", i), fmt.Sprint("t", i-1)
		if i > 0 {
			r.verify(ctx)
			quorate(ctx, t, r.c, "topic", "delete", previous)
			delete(r.want, previous)
			await("*/0/*.chunk", 0)
			await("owners", 0)
		}
		quorate(ctx, t, r.c, "topic", "create", topic, "--partitions", "1", "-c", "remote.storage.enable=true")
		r.write(ctx, topic)
		await("*/0/*.chunk", 1)
	}
	quorate(ctx, t, r.c, "cluster", "upgrade")
	await("owners/*", 1)
	quorate(ctx, t, r.c, "topic", "delete", "t3")
	await("*/0/*.chunk", 0)
}

// The copy has the addresses and the path of its original, which is stopped and has left no marks.
//
//test:dist
func TestCopyOfTheFourthReleaseDeletesNothing(t *testing.T) {
	t.Parallel()
	old, ctx := released(t, fourthRelease), within(t, 2*time.Minute)
	r, await := tieredNode(ctx, t)
	r.restart(ctx, old)
	quorate(ctx, t, r.c, "topic", "create", "t", "--partitions", "1", "-c", "remote.storage.enable=true")
	r.write(ctx, "t")
	await("*/0/*.chunk", 1)
	n := r.c.Node(1)
	must.NoError(t, n.Stop(ctx))
	must.NoError(t, os.Rename(n.DataDir(), n.DataDir()+".original"))
	must.NoError(t, os.CopyFS(n.DataDir(), os.DirFS(n.DataDir()+".original")))

	health := func() (string, error) { return runOn(ctx, n, "cluster health") }
	r.restart(ctx, current)
	quorate(ctx, t, r.c, "topic", "delete", "t")
	awaitText(ctx, t, "was moved or copied", health)
	r.restart(ctx, current)
	quorate(ctx, t, r.c, "cluster", "upgrade")
	awaitText(ctx, t, "remote.log.delete.inherited", health)
	await("*/0/*-0-*.chunk", 1) // of the first leader epoch; the copy may have uploaded the record again
}
