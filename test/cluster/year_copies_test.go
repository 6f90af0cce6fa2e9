//go:build integration && linux

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
)

// backUpOnline follows backup.md. A location serves until the next offline restore, which founds the cluster anew.
func (y *year) backUpOnline(ctx context.Context) {
	const restored = "restored"
	location, f := filepath.Join(y.c.Dir, fmt.Sprint("safe-", y.restores)), oneOf(y.random, y.flows...)
	ends := f.records.Ends()
	y.must(f.group.AwaitCommitted(ctx, ends)) // a mirrored topic has them by then
	y.quorate(ctx, "backup create %s", location)
	y.quorate(ctx, "backup prune %s --keep 1min", location)
	y.quorate(ctx, "backup verify %s", location)
	y.quorate(ctx, "backup restore %s %s --as %s -c remote.storage.enable=false -c quorate.replication=%s", location, f.topic, restored, lab.ISR)
	for p, end := range ends {
		y.wantPrefix(y.read(ctx, restored, int32(p)), y.read(ctx, f.topic, int32(p)), end)
	}
	y.quorate(ctx, "topic delete %s", restored)
}

func (y *year) wantPrefix(copied, original []*kgo.Record, atLeast int64) {
	y.t.Helper()
	same := func(a, b *kgo.Record) bool { return a.Offset == b.Offset && bytes.Equal(a.Value, b.Value) }
	if int64(len(copied)) < atLeast || len(copied) > len(original) || !slices.EqualFunc(copied, original[:len(copied)], same) {
		y.t.Fatalf("the copy has %d records, want at least the first %d of the original's %d", len(copied), atLeast, len(original))
	}
}

// stage runs a copy of one node beside the cluster, as repair.md describes, and deletes the tiered topic there.
// The copy has the cluster's authority, object store and mirror.
func (y *year) stage(ctx context.Context) {
	const certificateID = 0 // no node has it
	original, host := y.victim(ctx), y.lan.SiteAddress()
	y.keys.issue(certificateID, host)
	settings := yearSettings()
	maps.DeleteFunc(settings, func(name string, _ any) bool { return strings.HasSuffix(name, "replication.factor") })
	settings["remote.log.manager.task.interval.ms"], settings["remote.log.upload.interval.ms"] = 200, 1000
	staging := newCluster(y.t, lab.Options{
		Backend: y.c.Backend, Nodes: 1, Joinable: true, Hosts: map[int]string{1: host}, Kafka: settings, Login: y.c.Login,
		Amend: func(n *lab.Node, file map[string]any) {
			y.amend(&lab.Node{ID: certificateID, Client: n.Client, Admin: n.Admin}, file)
			file["node"].(map[string]any)["id"] = original.ID
			file["cluster"].(map[string]any)["peers"] = map[int]string{original.ID: n.Broker}
			file["consensus"].(map[string]any)["peers"] = map[int]string{original.ID: n.Raft}
		},
	})
	n := staging.Node(1)
	y.awaitStoredTopics(ctx, 1)
	y.backUp(ctx)
	y.stop(ctx, original)
	runProgram(y.t, "cp", "-a", original.DataDir(), n.DataDir())
	y.must(lab.StartNodes(ctx, original))
	var others []string
	for _, other := range original.Others() {
		others = append(others, fmt.Sprint(other.ID))
	}
	y.on(ctx, staging, "consensus snapshot restore --config %s --file %s --without %s", n.ConfigFile(), y.backupFile(), strings.Join(others, ","))
	y.must(staging.Start(ctx))
	// The files of the absent brokers still count, so the copy's own file cannot change a cluster setting.
	y.on(ctx, staging, "broker config set remote.log.delete.delay.ms=500")
	y.on(ctx, staging, "topic delete %s", tieredTopic)
	y.awaitPurge(ctx, staging)
	if out, err := tryOn(ctx, staging, "cluster health"); err == nil {
		y.t.Fatalf("the copy lacks most brokers, and reports the health of the original:\n%s", out)
	}
	y.awaitProgress(ctx)
	y.must(errors.Join(n.Stop(ctx), os.RemoveAll(n.DataDir())))
	for p := range int32(yearPartitions) {
		if first := y.read(ctx, tieredTopic, p)[0].Offset; first != 0 {
			y.t.Fatalf("%s-%d begins at %d", tieredTopic, p, first)
		}
	}
}

// awaitPurge lets a cluster upload and delete a topic of its own. By then, it has dealt with the earlier deletions.
func (y *year) awaitPurge(ctx context.Context, c *lab.Cluster) {
	y.on(ctx, c, "topic create own --partitions 1 --replicas 1 --config remote.storage.enable=true")
	y.on(ctx, c, "produce own first")
	y.awaitStoredTopics(ctx, 2)
	y.on(ctx, c, "topic delete own")
	y.awaitStoredTopics(ctx, 1)
}

// awaitStoredTopics waits until a number of topics have chunks in the store.
func (y *year) awaitStoredTopics(ctx context.Context, want int) {
	y.must(lab.Await(ctx, fmt.Sprint("the chunks of ", want, " topics"), func(context.Context) (bool, string) {
		paths, err := filepath.Glob(filepath.Join(y.store, "*", "*", "*.chunk"))
		for i, chunk := range paths {
			paths[i] = filepath.Dir(filepath.Dir(chunk))
		}
		paths = slices.Compact(paths)
		return len(paths) == want, fmt.Sprint(paths, err)
	}))
}

// drill takes a topic over from a lost site and hands it back, as mirroring.md describes.
func (y *year) drill(ctx context.Context) {
	const topic = "drill"
	site := y.partner
	y.must(site.SetSource("standby", map[string]any{
		"bootstrap": y.c.Bootstrap(), "refresh": "1s", "tls": map[string]any{"ca": y.keys.caFile()},
		"sasl": map[string]any{"user": adminUser, "password_file": y.keys.passwordFile(adminUser)},
	}))
	y.must(site.Start(ctx))
	y.on(ctx, site, "topic create %s --partitions 1", topic)
	y.on(ctx, site, "produce %s before", topic)
	y.quorate(ctx, "mirror create %s --topics %s", yearPartner, topic)
	y.awaitOutput(ctx, y.c, "consume -o start -e "+topic, "before")

	y.crash(ctx, site.Node(1))
	y.quorate(ctx, "mirror promote %s --all --force", yearPartner)
	y.quorate(ctx, "produce %s during", topic)

	y.must(site.Start(ctx))
	y.on(ctx, site, "produce %s astray", topic)
	y.awaitOutput(ctx, y.c, "mirror status "+yearPartner, "only at the source")
	y.quorate(ctx, "mirror delete %s", yearPartner)
	y.on(ctx, site, "topic delete %s", topic)
	y.on(ctx, site, "mirror create standby --topics %s", topic)
	y.awaitOutput(ctx, site, "consume -o start -e "+topic, "during")
	y.on(ctx, site, "mirror promote standby --all")
	y.on(ctx, site, "mirror delete standby")
	y.quorate(ctx, "topic delete %s", topic)
	y.on(ctx, site, "produce %s after", topic)
	if got, want := y.on(ctx, site, "consume -o start -e %s", topic), "before\nduring\nafter\n"; got != want {
		y.t.Fatalf("after the way back, the site has %q, want %q", got, want)
	}
	y.on(ctx, site, "topic delete %s", topic)
	y.stop(ctx, site.Nodes()...)
}
