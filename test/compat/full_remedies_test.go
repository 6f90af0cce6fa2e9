//go:build integration

package compat

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	kafkago "github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/volume"
)

// smallCommitLog would not shrink when the disk fills, and so leaves the freeing to the remedy.
var smallCommitLog = map[string]any{"wal.segment.bytes": 1 << 20, "wal.size.bytes": 2 << 20}

// Health's advice for each kind of topic lets a single node take records again.
//
//test:long
func TestFullDiskAdviceFitsTheTopic(t *testing.T) {
	for _, tt := range []struct{ configs, advice, remedy string }{
		{"cleanup.policy=compact min.compaction.lag.ms=3600000", "lower min.compaction.lag.ms of junk", "alter junk --config min.compaction.lag.ms=0"},
		{"cleanup.policy=compact", "delete junk, where compaction", "delete junk"},
		{"cleanup.policy=", "trim or delete junk", "trim junk --before-offset end"},
		{"remote.storage.enable=true segment.bytes=1048576", "lower local.retention.ms or local.retention.bytes of junk", "alter junk --config local.retention.ms=1"},
	} {
		t.Run(tt.advice, func(t *testing.T) {
			ctx, store := within(t, fullDiskPatience), t.TempDir()
			c := newSmallCluster(t, "solo", smallCommitLog, 64)
			must.NoError(t, c.Node(1).Edit(func(file map[string]any) { file["tiering"] = map[string]any{"url": "file://" + store} }), c.Start(ctx))
			c.create(ctx, "isr", "probe")
			c.await(ctx, "topic create junk --partitions 3 --config "+strings.ReplaceAll(tt.configs, " ", " --config "), "")
			var records []*kgo.Record
			for n := range 2100 {
				r := floodRecord("junk", n)
				if r.Key = []byte(strconv.Itoa(n)); strings.Contains(tt.configs, "lag") {
					r.Key = []byte("overwritten")
				}
				records = append(records, r)
			}
			client := c.client()
			must.NoError(t, client.ProduceSync(ctx, records...).FirstErr())
			occupy(t, c.Node(1).DataDir(), 14) // the floor is 16 MiB
			c.await(ctx, "cluster health", `(?s)the disk of node 1 is full.*`+tt.advice)
			c.await(ctx, "topic "+tt.remedy, "")
			c.write(ctx, client, "probe", 1)
		})
	}
}

// A segment from before the topic was compacted is too large to be rewritten, and no later one can make room.
//
//test:long
func TestFullDiskAdviceForALargeSegment(t *testing.T) {
	ctx := within(t, fullDiskPatience)
	const mebibytes = 200
	c := newSmallCluster(t, "solo", smallCommitLog, mebibytes)
	must.NoError(t, c.Start(ctx))
	c.create(ctx, "isr", "probe")
	l := newChangelog(ctx, c)
	c.await(ctx, "topic alter table --config cleanup.policy=delete", "")
	c.await(ctx, "broker config set disk.min.free.bytes=0", "")
	must.NoError(t, l.update(ctx, slices.Concat(keysUpTo(800), keysUpTo(800))))
	c.await(ctx, "broker config unset disk.min.free.bytes", "")
	occupy(t, c.Node(1).DataDir(), 30) // the floor is 50 MiB
	c.await(ctx, "topic alter table --config cleanup.policy=compact", "")

	advice := regexp.MustCompile(`delete table, whose compaction cannot continue; or grow the volume by (\d+) MiB`)
	var found []string
	must.NoError(t, lab.Await(ctx, "the advice", func(ctx context.Context) (bool, string) {
		stdout, stderr, _ := c.Run(ctx, "cluster", "health", "-b", c.Node(1).Client) // it fails for the full disk
		found = advice.FindStringSubmatch(stdout)
		return found != nil, stdout + stderr
	}))
	more, err := strconv.Atoi(found[1])
	must.NoError(t, err)
	c.resize(mebibytes + more)
	c.awaitPage(ctx, "/metrics", `quorate_log_cleaner_removed_records_total 800`)
	must.NoError(t, l.update(ctx, []int{1}))
	l.verify(ctx)
}

// Another program fills the commit log's own disk, on which no trim frees anything.
//
//test:long
func TestFullDiskAdviceForTheCommitLog(t *testing.T) {
	ctx, wal := within(t, fullDiskPatience), t.TempDir()
	volume.Mount(t, wal, 40)
	c := newSmallCluster(t, "solo", map[string]any{"wal.dir": filepath.Join(wal, "wal")}, 200)
	must.NoError(t, c.Start(ctx))
	c.create(ctx, "isr", "probe")
	client := c.client()
	for _, grow := range []bool{false, true} {
		release := occupy(t, wal, 6)
		c.await(ctx, "cluster health", `what to do: remove other programs' files from the disk of \S+/wal; or grow that volume; writes then resume`)
		c.awaitRefusal(ctx)
		if grow {
			volume.Resize(t, wal, 60)
		} else {
			release()
		}
		c.write(ctx, client, "probe", floodPartitions)
		c.await(ctx, "cluster health", "")
	}
}

// The disk has no room for a copy of the damaged commit log, so its files are set aside themselves, and must never be reused.
//
//test:long
func TestUnsafeTruncateOnAFullDisk(t *testing.T) {
	ctx := within(t, fullDiskPatience)
	c := startSmallCluster(ctx, t, "solo", 200)
	n, client := c.Node(1), c.client()
	c.write(ctx, client, "probe", 2000)
	must.NoError(t, n.Stop(ctx), os.Remove(filepath.Join(n.DataDir(), "wal", "checkpoint")))
	ringsIn := func(dir string) map[string]uint32 {
		paths, err := filepath.Glob(filepath.Join(n.DataDir(), dir, "*.ring"))
		must.NoError(t, err)
		sums := map[string]uint32{}
		for _, path := range paths {
			content, err := os.ReadFile(path)
			must.NoError(t, err)
			sums[filepath.Base(path)] = crc32.ChecksumIEEE(content)
		}
		return sums
	}
	want, release := ringsIn("wal"), occupy(t, n.DataDir(), 10)
	c.Flags = []string{"--unsafe-truncate"}
	must.NoError(t, n.Start())
	c.await(ctx, "cluster health", "(?s)the disk of broker 1 is full.*set aside")
	for name := range ringsIn("wal") {
		if _, kept := want[name]; kept {
			t.Errorf("the commit log still uses %s", name)
		}
	}
	release()
	c.write(ctx, client, "probe", 2000)
	if got := ringsIn("files.*-aside"); len(got) == 0 || !maps.Equal(got, want) {
		t.Errorf("the set-aside files have the checksums %v, want %v", got, want)
	}
}

//test:long
func TestFullMirrorFollowsATrimAtItsSource(t *testing.T) {
	ctx := within(t, fullDiskPatience)
	source := startSmallCluster(ctx, t, "solo", 500)
	source.create(ctx, "isr", "orders")
	source.write(ctx, source.client(), "orders", 2100)
	c := newSmallCluster(t, "solo", smallCommitLog, 64)
	must.NoError(t, c.SetSource("old", map[string]any{"bootstrap": source.Bootstrap()}), c.Start(ctx))
	c.create(ctx, "isr", "probe")
	c.await(ctx, "mirror create old --topics orders", "")
	wantNumbered(ctx, t, c.Cluster, "orders", 2100)
	occupy(t, c.Node(1).DataDir(), 14)
	c.await(ctx, "cluster health", "delete records of orders at the mirror's source")
	source.await(ctx, "topic trim orders --before-offset end", "")
	c.write(ctx, c.client(), "probe", 1)
}

// A leader fills its disk with records that only it has, and is then replaced by its follower.
//
//test:long
func TestFullLeaderSetsItsRecordsAside(t *testing.T) {
	ctx := within(t, fullDiskPatience)
	c := startSmallCluster(ctx, t, backends[0], 150, 150, 150)
	leader, follower := c.Node(1), c.Node(2)
	must.NoError(t, c.CreateTopicOn(ctx, "hasty", floodPartitions, leader, follower))
	c.await(ctx, "topic alter hasty --config min.insync.replicas=2", "")
	c.write(ctx, c.client(), "hasty", 30)
	// Alone in the ISR, the follower will not raise its high watermarks, so it must know them before it stops.
	must.NoError(t, lab.Await(ctx, "the follower's high watermarks", func(context.Context) (bool, string) {
		marks, _ := os.ReadFile(filepath.Join(follower.DataDir(), "replication-offset-checkpoint"))
		known := regexp.MustCompile(fmt.Sprintf(`hasty \d+ %d `, 30/floodPartitions)).FindAll(marks, -1)
		return len(known) == floodPartitions, string(marks)
	}))
	must.NoError(t, follower.Stop(ctx))
	client := c.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.RecordRetries(1))
	acknowledged := 0
	for full := false; !full; {
		var records []*kgo.Record
		for n := range floodRound {
			records = append(records, floodRecord("hasty", n))
		}
		for _, result := range client.ProduceSync(ctx, records...) {
			if result.Err == nil {
				acknowledged++
			}
			full = full || result.Err != nil && acknowledged > 1000
		}
		must.NoError(t, ctx.Err())
	}
	must.NoError(t, leader.Stop(ctx), follower.Start())
	wantNumbered(ctx, t, c.Cluster, "hasty", 30)
	occupy(t, leader.DataDir(), 24) // a start frees a few MiB, which could lift it over its floor of 37.5
	must.NoError(t, leader.Start())

	c.await(ctx, "aside list", `(?s)hasty-0.*hasty-1.*hasty-2`)
	c.await(ctx, "cluster health", `(?s)the disk of node 1 is full.*check and remove the \S+ MiB that it has set aside`)
	c.await(ctx, "topic trim hasty --before-offset end", "")
	entries, err := os.ReadDir(leader.DataDir())
	must.NoError(t, err)
	kept := 0
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), "-aside") {
			stdout, _, err := c.Run(ctx, "aside", "read", e.Name(), "-f", `%o\n`, "-b", strings.Join(c.Bootstrap(), ","))
			must.NoError(t, err)
			for _, line := range lines(stdout) {
				offset, err := strconv.Atoi(line)
				must.NoError(t, err)
				if offset >= 30/floodPartitions { // the trimmed records may be set aside too
					kept++
				}
			}
			c.await(ctx, "aside remove "+e.Name(), "")
		}
	}
	if kept != acknowledged {
		t.Errorf("%d records are set aside, and %d were acknowledged", kept, acknowledged)
	}
	c.await(ctx, "cluster health", "")
	c.write(ctx, c.client(), "hasty", floodPartitions)
}

// The file system shows far more room than the node may use.
//
//test:long
func TestDiskLimit(t *testing.T) {
	const limit = 200 << 20
	onEachBackend(t, func(ctx context.Context, t *testing.T, backend string) {
		c := newSmallCluster(t, backend, map[string]any{"disk.max.bytes": limit}, 4000)
		must.NoError(t, c.Start(ctx))
		c.create(ctx, "isr", "probe", "plain")
		c.create(ctx, backend, "agreed")
		floods := []*flood{startFlood(ctx, franzFlood, c.Cluster, "plain", false), startFlood(ctx, franzFlood, c.Cluster, "agreed", false)}
		must.NoError(t, lab.Await(ctx, "files that fill the limit", func(context.Context) (bool, string) {
			used := disk.Usage(c.Node(1).DataDir())
			return used > limit/2, fmt.Sprint(used)
		}))
		for range 2 {
			c.await(ctx, "cluster health", `(?s)raise disk.max.bytes.*which disk.max.bytes limits to 200`)
			c.awaitRefusal(ctx)
			c.awaitPage(ctx, "/metrics", `quorate_disk_size_bytes{dir="data"} 2.097152e\+08`)
			if used := disk.Usage(c.Node(1).DataDir()); used > limit {
				t.Errorf("the data directory has %d MiB", used>>20)
			}
			c.crash()
		}
		for _, f := range floods {
			f.stop()
		}
		c.await(ctx, "broker config set disk.max.bytes=21474836480", "")
		for _, f := range floods {
			f.verify(ctx, t, c.Cluster)
		}
	})
}

// The rows of full-disk.md for kafka-go, whose defaults lose records without a word.
//
//test:long
func TestKafkaGoOnAFullDisk(t *testing.T) {
	ctx := within(t, fullDiskPatience)
	c := startSmallCluster(ctx, t, "solo", 64)
	write := func(w *kafkago.Writer, value string) error {
		w.Addr, w.Topic, w.BatchSize, w.Transport = kafkago.TCP(c.Bootstrap()...), "probe", 1, &kafkago.Transport{}
		w.Balancer = kafkago.BalancerFunc(func(kafkago.Message, ...int) int { return 0 })
		return errors.Join(w.WriteMessages(ctx, kafkago.Message{Value: []byte(value)}), w.Close())
	}
	release := occupy(t, c.Node(1).DataDir(), 10)
	c.await(ctx, "cluster health", "the disk of broker 1 is full")
	must.NoError(t, write(&kafkago.Writer{}, "lost"))
	patient := make(chan error, 1)
	go func() { patient <- write(&kafkago.Writer{RequiredAcks: kafkago.RequireAll, MaxAttempts: 1000}, "kept") }()
	if err := write(&kafkago.Writer{RequiredAcks: kafkago.RequireAll}, "failed"); err == nil {
		t.Error("the default number of attempts has outlasted a full disk")
	}
	release()
	must.NoError(t, <-patient)
	records, err := lab.ReadPartition(ctx, c.Bootstrap(), "probe", 0)
	if err != nil || len(records) != 1 || string(records[0].Value) != "kept" {
		t.Errorf("got %d records, want only that of the patient writer (%v)", len(records), err)
	}
}
