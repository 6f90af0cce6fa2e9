//go:build integration

package compat

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/volume"
)

// onEachImage starts a cluster on each real file system, each with another backend. It has the topic probe.
func onEachImage(t *testing.T, mebibytes []int, test func(context.Context, *testing.T, smallCluster)) {
	for i, kind := range volume.Kinds {
		t.Run(kind, func(t *testing.T) {
			ctx, c := within(t, fullDiskPatience), newClusterOn(t, kind, backends[i], nil, mebibytes...)
			must.NoError(t, c.Start(ctx))
			c.create(ctx, "isr", "probe")
			test(ctx, t, c)
		})
	}
}

//test:long
func TestFullImages(t *testing.T) { onEachImage(t, []int{370, 370, 250}, fillAndGrow) }

// fileBytes returns the sizes of the files in the folders of dir, without the space that is allocated beyond their ends.
func fileBytes(t *testing.T, dir string) (bytes int64) {
	must.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && filepath.Dir(path) != dir { // where the image keeps its spare room
			if info, err := entry.Info(); err == nil { // the node may have removed it
				bytes += info.Size()
			}
		}
		return nil
	}))
	return bytes
}

// XFS allocates ahead of growing files, and counts that as used.
//
//test:long
func TestOnlyRecordsFillAnImage(t *testing.T) {
	onEachImage(t, []int{700}, func(ctx context.Context, t *testing.T, c smallCluster) {
		dir := c.Node(1).DataDir()
		free, err := disk.OS{}.Free(dir)
		must.NoError(t, err)
		usable := fileBytes(t, dir) + free - 64<<20 // above the floor
		c.create(ctx, "isr", "plain")
		plain := startFlood(ctx, franzFlood, c.Cluster, "plain", false)
		c.awaitPage(ctx, "/metrics", `quorate_disk_full_refusals_total [1-9]`)
		if first := fileBytes(t, dir); first < usable/4*3 { // the active segments hold an eighth, and may have as much ahead
			t.Errorf("records were refused at %d of %d MiB", first>>20, usable>>20)
		}
		must.NoError(t, lab.Await(within(t, 30*time.Second), "files that reach the floor", func(context.Context) (bool, string) {
			used := fileBytes(t, dir)
			return used > usable-24<<20, fmt.Sprintf("%d of %d MiB", used>>20, usable>>20) // it resumes 16 MiB above the floor
		}))
		plain.stop()
		c.resize(1000)
		plain.verify(ctx, t, c.Cluster)
	})
}

// A changelog is a compacted topic with one partition, and the newest version of each key in it.
type changelog struct {
	smallCluster
	client   *kgo.Client
	versions map[string]int
	written  int
}

const changelogValueBytes = 50_000

func newChangelog(ctx context.Context, c smallCluster, configs ...string) *changelog {
	c.await(ctx, "topic create table --partitions 1 --config cleanup.policy=compact --config delete.retention.ms=1 "+strings.Join(configs, " "), "")
	return &changelog{smallCluster: c, client: c.client(), versions: map[string]int{}}
}

// update writes a new version of each key, or a tombstone for a negative one, and waits until all are acknowledged.
func (l *changelog) update(ctx context.Context, keys []int) error {
	var first kgo.FirstErrPromise
	for _, key := range keys {
		r := &kgo.Record{Topic: "table", Key: fmt.Append(nil, max(key, -key))}
		if delete(l.versions, string(r.Key)); key > 0 {
			l.written++
			r.Value, l.versions[string(r.Key)] = make([]byte, changelogValueBytes), l.written
			copy(r.Value, fmt.Sprint(l.written, " "))
		}
		l.client.Produce(ctx, r, first.Promise())
	}
	return first.Err()
}

// verify compares the topic with what was written.
//
// Tombstones expire at once, so compaction may remove a value that the reader has passed, and then its tombstone ahead of
// the reader. That value is gone by the next read, unlike one that has come back.
func (l *changelog) verify(ctx context.Context) {
	l.t.Helper()
	got := l.read(ctx)
	for key, want := range l.versions {
		if got[key] != want {
			l.t.Fatalf("key %s has version %d, want %d", key, got[key], want)
		}
		delete(got, key)
	}
	if len(got) == 0 {
		return
	}
	l.t.Logf("read no tombstones for %v; reading again", got)
	for key := range l.read(ctx) {
		if version, back := got[key]; back {
			l.t.Fatalf("the deleted key %s is back, with version %d", key, version)
		}
	}
}

// read returns the version of each key in the topic, whose last record must not be a tombstone.
func (l *changelog) read(ctx context.Context) map[string]int {
	l.t.Helper()
	reader, got := l.smallCluster.client(kgo.ConsumeTopics("table")), map[string]int{}
	defer reader.Close()
	for version := 0; version < l.written; {
		fetches := reader.PollFetches(ctx)
		must.NoError(l.t, ctx.Err())
		for r := range fetches.RecordsAll() {
			if delete(got, string(r.Key)); r.Value != nil {
				_, err := fmt.Fscan(bytes.NewReader(r.Value), &version)
				must.NoError(l.t, err)
				got[string(r.Key)] = version
			}
		}
	}
	return got
}

func keysUpTo(n int) (keys []int) {
	for key := range n {
		keys = append(keys, key+1)
	}
	return keys
}

// Live records take over half of the room, so the dirty ratio never reaches its default. Half of them lie in a segment from
// before the topic was compacted, which is too large to be rewritten on a full disk. The power fails during compactions.
//
//test:long
func TestCompactionFreesAFullImage(t *testing.T) {
	onEachImage(t, []int{450}, func(ctx context.Context, t *testing.T, c smallCluster) {
		const live, hot = 3600, 10
		l, rnd := newChangelog(ctx, c), rand.New(rand.NewPCG(1, 1))
		c.await(ctx, "topic alter table --config cleanup.policy=delete", "")
		c.await(ctx, "broker config set disk.min.free.bytes=0", "")
		must.NoError(t, l.update(ctx, keysUpTo(live/2)))
		c.await(ctx, "broker config unset disk.min.free.bytes", "")
		c.await(ctx, "topic alter table --config cleanup.policy=compact", "")
		must.NoError(t, l.update(ctx, keysUpTo(live)[live/2:]))
		for range 4 {
			var keys []int
			for range 2500 {
				keys = append(keys, 1+rnd.IntN(hot))
				if rnd.IntN(200) == 0 {
					keys = append(keys, 1+rnd.IntN(live), -1-rnd.IntN(live))
				}
			}
			written := make(chan error, 1)
			go func() { written <- l.update(ctx, append(keys, 1)) }()
			c.cutPowerInACompaction(ctx)
			must.NoError(t, <-written)
			l.verify(ctx)
		}
	})
}

// cutPowerInACompaction restarts a single node once it is rewriting a segment.
func (c smallCluster) cutPowerInACompaction(ctx context.Context) {
	c.t.Helper()
	n := c.Node(1)
	for tick := time.Tick(time.Millisecond); ; <-tick {
		names, err := os.ReadDir(filepath.Join(n.DataDir(), "table-0"))
		must.NoError(c.t, err, ctx.Err())
		if slices.ContainsFunc(names, func(e os.DirEntry) bool { return strings.HasSuffix(e.Name(), ".cleaned") }) {
			break
		}
	}
	c.images[0].CutPower()
	must.NoError(c.t, n.End())
	must.NoError(c.t, lab.Await(ctx, "the node's processes to let go of the disk", func(context.Context) (bool, string) {
		err := c.images[0].Remount()
		return err == nil, fmt.Sprint(err)
	}))
	must.NoError(c.t, n.Start())
}
