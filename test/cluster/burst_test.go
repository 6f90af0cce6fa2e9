//go:build integration

package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/volume"
)

// A burst produces as fast as a cluster acknowledges, while a consumer keeps up. Its small pool makes a slow machine's rate a
// burst too.
type burst struct {
	*testing.T
	c          *lab.Cluster
	partitions int32
	megabytes  int
	underway   func() // called once the pool is in use
	noPool     bool   // the file system rules the pool out

	acked, ackedSum atomic.Int64 // the number of acknowledged records, and the sum of their checksums
	mostInPool      float64      // bytes
}

const (
	burstTopic     = "burst"
	burstPoolBytes = 16 << 20
)

func burstOptions(backend string, nodes int) lab.Options {
	return lab.Options{Backend: backend, Nodes: nodes, Kafka: map[string]any{"log.burst.cache.bytes": burstPoolBytes}}
}

// run produces until it has written its megabytes or a record is refused, and returns that refusal. The consumer must get
// exactly what was acknowledged.
func (b *burst) run(ctx context.Context) (refusal error) {
	must.NoError(b.T, b.c.CreateTopic(ctx, b.c.Node(1), burstTopic, b.partitions, int16(len(b.c.Nodes())), nil))
	producing, produced := context.WithCancel(ctx)
	var others errgroup.Group
	others.Go(func() error { return b.consume(ctx, producing) })
	others.Go(func() error { b.watchPool(producing); return nil })
	refusal = b.produce(ctx)
	produced()
	must.NoError(b.T, others.Wait())
	b.Logf("%d records; the pool held up to %.0f MiB", b.acked.Load(), b.mostInPool/(1<<20))
	if unused := b.mostInPool == 0; unused != b.noPool {
		b.Errorf("the pool was unused: got %v, want %v", unused, b.noPool)
	}
	return refusal
}

func (b *burst) produce(ctx context.Context) error {
	const valueBytes = 10_000
	producer, err := kgo.NewClient(kgo.SeedBrokers(b.c.Bootstrap()...), kgo.DefaultProduceTopic(burstTopic), kgo.MaxBufferedRecords(1000),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.UniformBytesPartitioner(200_000, false, false, nil)),
		kgo.RecordRetries(3))
	if err != nil {
		return err
	}
	defer producer.Close()
	var refusal atomic.Pointer[error]
	for n := 0; n < b.megabytes*1e6/valueBytes && refusal.Load() == nil; n++ {
		value := make([]byte, valueBytes)
		rand.Read(value)
		producer.Produce(ctx, kgo.SliceRecord(value), func(r *kgo.Record, err error) {
			if err != nil {
				refusal.CompareAndSwap(nil, &err)
				return
			}
			b.ackedSum.Add(int64(crc32.ChecksumIEEE(r.Value)))
			b.acked.Add(1)
		})
	}
	if err := producer.Flush(ctx); err != nil || refusal.Load() == nil {
		return err
	}
	return *refusal.Load()
}

// consume reads from the start, until producing has ended and it has every acknowledged record.
func (b *burst) consume(ctx, producing context.Context) error {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(b.c.Bootstrap()...), kgo.ConsumeTopics(burstTopic))
	if err != nil {
		return err
	}
	defer consumer.Close()
	var count, sum int64
	add := func(r *kgo.Record) { count, sum = count+1, sum+int64(crc32.ChecksumIEEE(r.Value)) }
	for producing.Err() == nil {
		consumer.PollFetches(producing).EachRecord(add)
	}
	for count < b.acked.Load() && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(add)
	}
	if count != b.acked.Load() || sum != b.ackedSum.Load() {
		return fmt.Errorf("consumed %d of %d records, with checksum %d instead of %d", count, b.acked.Load(), sum, b.ackedSum.Load())
	}
	return nil
}

// consumeAgain expects a new consumer to get exactly what was acknowledged.
func (b *burst) consumeAgain(ctx context.Context) {
	ended, end := context.WithCancel(ctx)
	end()
	must.NoError(b.T, b.consume(ctx, ended))
}

func (b *burst) watchPool(ctx context.Context) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for ; ctx.Err() == nil; <-tick.C {
		bytes, _ := b.c.Node(1).Metric(ctx, "quorate_log_pool_bytes") // run fails if it never gets a value
		if bytes > 0 && b.mostInPool == 0 && b.underway != nil {
			b.underway()
		}
		b.mostInPool = max(b.mostInPool, bytes)
	}
}

// Leaders send from their pools, and followers write from theirs.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
//test:long -topics
func TestBurstOnThreeNodes(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			ctx := within(t, 3*time.Minute)
			b := &burst{T: t, c: start(t, burstOptions(backend, 3)), partitions: 6, megabytes: 150}
			must.NoError(t, b.run(ctx))
			awaitReplicated(ctx, t, b.c, burstTopic)
		})
	}
}

// The limit is a container's. It counts the plugin, the sockets and the page cache too, and the kernel kills a node that
// exceeds it.
//
//test:long
//test:heavy
func TestBurstWithFrozenConsumersAndLittleMemory(t *testing.T) {
	const limit = 512 << 20
	ctx := within(t, 3*time.Minute)
	launcher := memoryLimited(t, binary, limit)
	c := newCluster(t, lab.Options{Backend: backends[0], Nodes: 1})
	n := c.Node(1)
	n.Binary = launcher
	must.NoError(t, c.Start(ctx))
	b := &burst{T: t, c: c, partitions: 12, megabytes: 1000}
	b.underway = func() {
		for range 80 {
			conn, err := net.Dial("tcp", n.Client)
			if err == nil {
				t.Cleanup(func() { _ = conn.Close() })
				_, err = conn.Write(everything(burstTopic, b.partitions))
			}
			if err != nil {
				t.Error(err)
			}
		}
	}
	must.NoError(t, b.run(ctx))
	megabytes, err := peakRSS(n.PID())
	must.NoError(t, err)
	t.Logf("the broker had up to %d MB in memory", megabytes)
	if b.mostInPool > limit/4 {
		t.Errorf("want at most %d bytes in the pool", limit/4)
	}
}

//test:long
func TestBurstWithoutDirectWrites(t *testing.T) {
	ctx := within(t, 3*time.Minute)
	c := newCluster(t, burstOptions(backends[0], 1))
	volume.MountWithoutDirectIO(t, c.Node(1).DataDir())
	must.NoError(t, c.Start(ctx))
	b := &burst{T: t, c: c, partitions: 12, megabytes: 300, noPool: true}
	must.NoError(t, b.run(ctx), c.Node(1).End(), c.Start(ctx))
	b.consumeAgain(ctx)
}

//test:long
//test:heavy
func TestBurstOnMorePartitionsThanBuffers(t *testing.T) {
	b := &burst{T: t, c: start(t, burstOptions(backends[0], 1)), partitions: 2880, megabytes: 2500}
	must.NoError(t, b.run(within(t, 5*time.Minute)))
	if b.mostInPool > burstPoolBytes {
		t.Errorf("want at most %d bytes in the pool", burstPoolBytes)
	}
}

//test:long
func TestBurstOnASlowDisk(t *testing.T) {
	opts := burstOptions(backends[0], 1)
	opts.Gated = true
	b := &burst{T: t, c: start(t, opts), partitions: 12, megabytes: 300}
	if err := b.c.Node(1).SlowDisk(50 * time.Millisecond); err != nil {
		t.Skipf("SKIPPED: %v", err)
	}
	must.NoError(t, b.run(within(t, 3*time.Minute)))
}

// The disk has room for the pool at first. The burst fills it, and then the power fails.
//
//test:long
//test:heavy
func TestBurstFillsTheDisk(t *testing.T) {
	for _, kind := range volume.Kinds {
		t.Run(kind, func(t *testing.T) {
			ctx := within(t, 5*time.Minute)
			c := newCluster(t, burstOptions(backends[0], 1))
			n := c.Node(1)
			image := volume.MountImage(t, n.DataDir(), kind, 1600)
			must.NoError(t, c.Start(ctx))
			b := &burst{T: t, c: c, partitions: 12, megabytes: 2000}
			if refusal := b.run(ctx); refusal == nil || errors.Is(refusal, ctx.Err()) || !n.Running() {
				t.Fatalf("got %v, want a refusal from a node that keeps running", refusal)
			}
			image.CutPower()
			must.NoError(t, n.End())
			must.NoError(t, lab.Await(ctx, "the disk to be unused", func(context.Context) (bool, string) {
				err := image.Remount()
				return err == nil, fmt.Sprint(err)
			}))
			must.NoError(t, c.Start(ctx))
			b.consumeAgain(ctx)
			must.NoError(t, n.Stop(ctx))
		})
	}
}
