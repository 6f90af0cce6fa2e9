//go:build integration

package compat

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/volume"
)

const refusedAsFull = `the disk of broker \d is full.*NOT_ENOUGH_REPLICAS`

// smallCluster has a small file system under each node. No node may exit.
type smallCluster struct {
	*lab.Cluster
	t      *testing.T
	images []*volume.Image // nil if the file systems are in memory
}

func newSmallCluster(t *testing.T, backend string, settings map[string]any, mebibytes ...int) smallCluster {
	t.Helper()
	return newClusterOn(t, inMemory, backend, settings, mebibytes...)
}

const inMemory = "tmpfs"

// newClusterOn takes inMemory or one of volume.Kinds.
func newClusterOn(t *testing.T, kind, backend string, settings map[string]any, mebibytes ...int) smallCluster {
	t.Helper()
	kafka := map[string]any{"offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2, "default.replication.factor": len(mebibytes)}
	maps.Copy(kafka, settings)
	c, err := lab.New(lab.Options{Binary: binary, Dir: t.TempDir(), Backend: backend, Nodes: len(mebibytes), Kafka: kafka})
	must.NoError(t, err)
	defer t.Cleanup(func() { // registered last, so that it runs before the disks are unmounted
		for _, n := range c.Nodes() {
			if !n.Running() && !t.Skipped() {
				t.Errorf("node %d has exited", n.ID)
			}
		}
		if t.Failed() {
			t.Log(c.Logs(40))
		}
		must.NoError(t, c.Close())
	})
	var images []*volume.Image
	for i, n := range c.Nodes() {
		if kind == inMemory {
			volume.Mount(t, n.DataDir(), mebibytes[i])
		} else {
			images = append(images, volume.MountImage(t, n.DataDir(), kind, mebibytes[i]))
		}
	}
	return smallCluster{c, t, images}
}

// startSmallCluster also creates the topic probe.
func startSmallCluster(ctx context.Context, t *testing.T, backend string, mebibytes ...int) smallCluster {
	t.Helper()
	c := newSmallCluster(t, backend, nil, mebibytes...)
	must.NoError(t, c.Start(ctx))
	c.create(ctx, "isr", "probe")
	return c
}

func (c smallCluster) create(ctx context.Context, mechanism string, topics ...string) {
	c.t.Helper()
	for _, topic := range topics {
		c.await(ctx, fmt.Sprintf("topic create %s --partitions %d --config %s=%s", topic, floodPartitions, lab.ReplicationSetting, mechanism), "")
	}
	must.NoError(c.t, c.AwaitReplication(ctx, mechanism, topics...))
}

// doneBefore matches the error for a change whose earlier attempt has timed out, but taken effect.
var doneBefore = regexp.MustCompile(`create .*TOPIC_ALREADY_EXISTS|delete .*UNKNOWN_TOPIC`)

// await repeats a command until its output matches a pattern or, without one, until it succeeds.
func (c smallCluster) await(ctx context.Context, command, pattern string) {
	c.t.Helper()
	var seen string
	for want := regexp.MustCompile(pattern); ; {
		stdout, stderr, err := c.Run(ctx, append(strings.Fields(command), "-b", strings.Join(c.Bootstrap(), ","))...)
		if seen = cmp.Or(stdout+stderr, seen); want.MatchString(seen) && (pattern != "" || err == nil || doneBefore.MatchString(seen)) {
			c.t.Logf("%s quorate %s", time.Now().Format(time.TimeOnly), command)
			return
		}
		for _, n := range c.Nodes() {
			if !n.Running() {
				c.t.FailNow() // the cleanup names it
			}
		}
		if !sleep.For(ctx, time.Second) {
			c.t.Fatalf("quorate %s: want %q, got:\n%s", command, pattern, seen)
		}
	}
}

func (c smallCluster) awaitRefusal(ctx context.Context) {
	c.t.Helper()
	c.await(ctx, "produce probe x --timeout 3s", refusedAsFull)
}

func (c smallCluster) client(opts ...kgo.Opt) *kgo.Client {
	client, err := floodClient(c.Bootstrap(), opts...)
	must.NoError(c.t, err)
	c.t.Cleanup(client.Close)
	return client
}

func (c smallCluster) write(ctx context.Context, client *kgo.Client, topic string, count int) {
	c.t.Helper()
	var records []*kgo.Record
	for n := range count {
		records = append(records, floodRecord(topic, n))
	}
	must.NoError(c.t, client.ProduceSync(ctx, records...).FirstErr())
}

func (c smallCluster) resize(mebibytes int) {
	for i, n := range c.Nodes() {
		if c.images == nil {
			volume.Resize(c.t, n.DataDir(), mebibytes)
		} else {
			c.images[i].Grow()
		}
	}
}

// crash kills all nodes, and starts them again. A full one may be sidelined, and so not become ready.
func (c smallCluster) crash() {
	for _, n := range c.Nodes() {
		must.NoError(c.t, n.Kill())
	}
	for _, n := range c.Nodes() {
		must.NoError(c.t, n.Start())
	}
}

func (c smallCluster) commit(ctx context.Context) {
	c.t.Helper()
	admin, offsets := kadm.NewClient(c.client()), kadm.Offsets{}
	offsets.AddOffset("probe", 0, 0, -1)
	must.NoError(c.t, lab.Await(ctx, "a commit", func(ctx context.Context) (bool, string) {
		err := admin.CommitAllOffsets(ctx, "readers", offsets)
		return err == nil, fmt.Sprint(err)
	}))
}

func (c smallCluster) awaitPage(ctx context.Context, path, pattern string) {
	c.t.Helper()
	must.NoError(c.t, lab.Await(ctx, pattern, func(context.Context) (bool, string) {
		resp, err := http.Get("http://" + c.Node(1).Admin + path)
		if err != nil {
			return false, err.Error()
		}
		defer resp.Body.Close()
		page, err := io.ReadAll(resp.Body)
		return err == nil && regexp.MustCompile(pattern).Match(page), fmt.Sprintf("%.3000s", page)
	}))
}

// occupy takes all but some of a disk's free space, as another program would.
func occupy(t *testing.T, dir string, leaveMebibytes int64) (release func()) {
	t.Helper()
	free, err := disk.OS{}.Free(dir)
	must.NoError(t, err)
	name := filepath.Join(dir, fmt.Sprint("ballast", leaveMebibytes))
	must.NoError(t, os.WriteFile(name, make([]byte, max(0, free-leaveMebibytes<<20)), 0o600))
	return func() { must.NoError(t, os.Remove(name)) }
}

func onEachBackend(t *testing.T, test func(ctx context.Context, t *testing.T, backend string)) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) { test(within(t, fullDiskPatience), t, backend) })
	}
}

const fullDiskPatience = 4 * time.Minute

// Producers fill the smallest disk first, and continue on the other two until those are full as well.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
func TestFullDisks(t *testing.T) {
	onEachBackend(t, func(ctx context.Context, t *testing.T, backend string) {
		fillAndGrow(ctx, t, startSmallCluster(ctx, t, backend, 200, 200, 100))
	})
}

func fillAndGrow(ctx context.Context, t *testing.T, c smallCluster) {
	c.create(ctx, "isr", "plain", "open", "junk")
	c.create(ctx, c.Backend, "agreed")
	open := c.client(kgo.TransactionalID("open"))
	must.NoError(t, open.BeginTransaction())
	c.write(ctx, open, "open", floodPartitions)
	agreed := startFlood(ctx, franzFlood, c.Cluster, "agreed", false)
	plain := startFlood(ctx, franzFlood, c.Cluster, "plain", false)

	c.await(ctx, "cluster health", `the disk of broker [12] is full.*largest topics: (plain|agreed)`)
	c.awaitRefusal(ctx)
	must.NoError(t, open.EndTransaction(ctx, kgo.TryCommit))
	wantNumbered(ctx, t, c.Cluster, "open", floodPartitions)
	c.commit(ctx) // the first, which creates __consumer_offsets
	c.await(ctx, "topic trim probe --before-offset end", "")
	c.await(ctx, "topic delete junk", "")

	plain.stop()
	agreed.stop()
	c.resize(1000)
	plain.verify(ctx, t, c.Cluster)
	agreed.verify(ctx, t, c.Cluster)
}

// Each remedy that health names lets a single node take records again.
func TestFullDiskRemedies(t *testing.T) {
	ctx := within(t, fullDiskPatience)
	c := newSmallCluster(t, "solo", map[string]any{"wal.segment.bytes": 1 << 20, "wal.size.bytes": 2 << 20}, 64) // a larger one would shrink
	must.NoError(t, c.Start(ctx))
	c.create(ctx, "isr", "probe")
	client := c.client()
	for i, remedy := range []string{"trim %s --before-offset end", "trim %s -p 0,1,2 --before-offset 500", "alter %s --config retention.bytes=1000000", "alter %s --config retention.ms=1", "delete %s"} {
		topic := fmt.Sprint("junk", i)
		c.create(ctx, "isr", topic)
		c.write(ctx, client, topic, 2100)
		releaseFirst := occupy(t, c.Node(1).DataDir(), 28) // the floor is 16 MiB
		c.await(ctx, "cluster health", `disk-space +warning +broker 1 has .*largest topics: `+topic)
		release := occupy(t, c.Node(1).DataDir(), 14)
		c.await(ctx, "cluster health", `disk-space +(?i:failed) +the disk of broker 1 is full.*largest topics: `+topic)
		c.await(ctx, "topic "+fmt.Sprintf(remedy, topic), "")
		c.write(ctx, client, "probe", 1)
		release()
		releaseFirst()
		c.await(ctx, "topic delete "+topic, "")
		must.NoError(t, lab.Await(ctx, "the removal of "+topic, func(context.Context) (bool, string) {
			left, err := filepath.Glob(filepath.Join(c.Node(1).DataDir(), "*", "*.log*"))
			return err == nil && len(left) <= floodPartitions, fmt.Sprint(left, err) // those of probe
		}))
	}
}

// Each client fills three disks, with and without transactions, on both kinds of topic. All nodes then crash. The disks are
// equal on one backend; on the other, one is full long before the rest.
//
//test:long
func TestFullDiskClients(t *testing.T) {
	for name, client := range map[string]func(*testing.T) flooder{
		"franz-go": func(*testing.T) flooder { return franzFlood },
		"java": func(t *testing.T) flooder {
			return programFlood("java", jvmArgs(compile(t, t.TempDir(), "Flood.java"), "Flood")...)
		},
		"librdkafka": func(t *testing.T) flooder {
			const python = "/usr/bin/python3" // sees the distribution's packages
			if _, err := command(t.Context(), nil, python, "-c", "import confluent_kafka"); err != nil {
				missing(t, "the distribution's librdkafka for Python", "apt-get install python3-confluent-kafka")
			}
			return programFlood(python, "testdata/clients/flood.py")
		},
	} {
		t.Run(name, func(t *testing.T) {
			run := client(t)
			third := map[string]int{backends[0]: 300, backends[1]: 200}
			onEachBackend(t, func(ctx context.Context, t *testing.T, backend string) {
				fillAndCrash(ctx, t, startSmallCluster(ctx, t, backend, 300, 300, third[backend]), run)
			})
		})
	}
}

func fillAndCrash(ctx context.Context, t *testing.T, c smallCluster, run flooder) {
	c.create(ctx, "isr", "junk", "plain", "plain-txn")
	c.create(ctx, c.Backend, "agreed", "agreed-txn")
	c.write(ctx, c.client(), "junk", 6000)
	var floods []*flood
	topics := []string{"plain", "plain-txn", "agreed", "agreed-txn"}
	for _, topic := range topics {
		floods = append(floods, startFlood(ctx, run, c.Cluster, topic, strings.HasSuffix(topic, "-txn")))
	}
	// Node 3 alone stops the writes if the others are nearly full too.
	c.await(ctx, "cluster health", `(?s)the disk of broker [12] is full|broker [12] has [^\n]* free in .*the disk of broker 3 is full`)
	c.awaitRefusal(ctx)
	c.crash()
	c.awaitRefusal(ctx)
	c.commit(ctx)
	for _, f := range floods {
		f.stop()
	}
	c.await(ctx, "topic trim junk --before-offset end", "")
	for _, f := range floods {
		f.verify(ctx, t, c.Cluster)
	}
	c.resize(1000)
	must.NoError(t, c.AwaitSettled(ctx, topics...), c.AwaitSameLogs(ctx, topics...))
}

// A node that only follows is full. Its partitions continue, even one with two replicas, and their retention frees its disk.
//
//test:long /etcd-raft
//test:stress /hashicorp-raft
func TestFullFollower(t *testing.T) {
	onEachBackend(t, func(ctx context.Context, t *testing.T, backend string) {
		c := startSmallCluster(ctx, t, backend, 2000, 2000, 100)
		must.NoError(t, c.CreateTopicOn(ctx, "three", floodPartitions, c.Nodes()...), c.CreateTopicOn(ctx, "two", floodPartitions, c.Node(1), c.Node(3)))
		c.await(ctx, "topic alter two --config min.insync.replicas=1", "")
		must.NoError(t, c.Move(ctx, backend, "three"))
		for _, topic := range []string{"three", "two"} {
			c.write(ctx, c.client(), topic, 9000)
			wantNumbered(ctx, t, c.Cluster, topic, 9000)
		}
		c.await(ctx, "cluster health", `(?s)cause: the disk of node 3 is full.*nodes-working +failed`)
		must.NoError(t, c.Node(3).Stop(ctx), c.Node(3).Start())
		c.await(ctx, "cluster health", `the disk of broker 3 is full`)
		c.await(ctx, "produce three x", "")
		c.await(ctx, "topic alter two --config retention.ms=1", "")
		c.await(ctx, "topic alter three --config retention.ms=1", "")
		c.await(ctx, "cluster health", "")
	})
}

// With acks=1, nothing makes the leader wait for its followers, whose disks are smaller. Retention must still reach the records.
//
//test:long
func TestFullFollowersWithoutAcks(t *testing.T) {
	ctx := within(t, fullDiskPatience)
	c := startSmallCluster(ctx, t, backends[0], 1000, 100, 100)
	must.NoError(t, c.CreateTopicOn(ctx, "hasty", floodPartitions, c.Nodes()...))
	client := c.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(5))
	go func() {
		for n := range 10_000 {
			client.Produce(ctx, floodRecord("hasty", n), nil)
		}
	}()
	c.await(ctx, "produce hasty x --acks 1 --timeout 3s", refusedAsFull)
	c.await(ctx, "topic alter hasty --config retention.ms=1", "")
	c.await(ctx, "cluster health", "")
}

// A mirror fills a single node, which says so everywhere.
//
//test:long /hashicorp-raft
//test:stress /etcd-raft
func TestFullMirror(t *testing.T) {
	onEachBackend(t, func(ctx context.Context, t *testing.T, backend string) {
		source := startSmallCluster(ctx, t, "solo", 500)
		source.create(ctx, "isr", "orders")
		source.write(ctx, source.client(), "orders", 9000)
		c := newSmallCluster(t, backend, nil, 64)
		must.NoError(t, c.SetSource("old", map[string]any{"bootstrap": source.Bootstrap()}), c.Start(ctx))
		c.await(ctx, "mirror create old --topics orders", "")
		c.await(ctx, "mirror status", "the disk of broker 1 is full")
		c.awaitPage(ctx, "/metrics", `(?s)quorate_disk_full 1.*quorate_disk_full_refusals_total [1-9]`)
		c.awaitPage(ctx, "/", `(?s)A disk is full.*largest topics: orders`)
		c.resize(500)
		wantNumbered(ctx, t, c.Cluster, "orders", 9000)
	})
}

// The commit log fits itself into a small disk of its own. Another program then fills each disk.
//
//test:long
func TestFullDiskOfAnotherProgram(t *testing.T) {
	ctx, wal := within(t, fullDiskPatience), t.TempDir()
	volume.Mount(t, wal, 40)
	c := newSmallCluster(t, backends[0], map[string]any{"wal.dir": filepath.Join(wal, "wal")}, 200)
	must.NoError(t, c.Start(ctx))
	c.create(ctx, "isr", "probe", "open")
	release := occupy(t, wal, 6)
	c.awaitRefusal(ctx)
	release()
	c.write(ctx, c.client(), "probe", 6000)
	c.commit(ctx)
	open := c.client(kgo.TransactionalID("open"))
	must.NoError(t, open.BeginTransaction())
	c.write(ctx, open, "open", floodPartitions)

	release = occupy(t, c.Node(1).DataDir(), 4)
	c.awaitRefusal(ctx)
	begin := kmsg.NewPtrInitProducerIDRequest()
	begin.TransactionalID, begin.TransactionTimeoutMillis = new("next"), 10_000
	if resp, err := begin.RequestWith(ctx, open.Broker(1)); err != nil || resp.ErrorCode != kerr.CoordinatorNotAvailable.Code {
		t.Errorf("a new transactional producer got %+v, %v", resp, err)
	}
	must.NoError(t, open.EndTransaction(ctx, kgo.TryCommit))
	c.crash()
	wantNumbered(ctx, t, c.Cluster, "open", floodPartitions)
	release()
	c.commit(ctx)
	c.await(ctx, "produce probe x", "")
}
