//go:build integration && linux

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/cluster/audit"
)

// verify stops the workloads, and checks that nothing acknowledged is lost and that all replicas are equal.
func (y *year) verify(ctx context.Context) {
	y.events.record(time.Now(), "verify")
	for _, f := range y.flows {
		y.verifyFlow(ctx, f)
	}
	y.verifyTable(ctx)
	y.chain.finish(ctx, y.t)
	y.note("chain: %d transactions fed, %d by hops", len(y.chain.outcome), y.chain.hopped.Load())
	y.queue.drain(ctx, y.t)
	y.note("share group: %s", y.queue.verify(y.t))
	y.quorate(ctx, "mirror verify %s", yearSource)
	y.quorate(ctx, "mirror promote %s --all", yearSource)
	y.quorate(ctx, "produce %s promoted", mirroredTopic)

	awaitReplicated(ctx, y.t, y.c, completeTopics()...)
	y.awaitReplicas(ctx, audit.SameTail, tieredTopic)
	y.awaitReplicas(ctx, audit.SameTable, compactedTopics...)
	awaitEqualMetadata(ctx, y.t, y.c)
	y.quorate(ctx, "cluster scrub")
	y.awaitClean(ctx)
	y.stop(ctx, y.c.Nodes()...)
	y.must(pluginsAre(ctx, y.c, 0))
}

func (y *year) read(ctx context.Context, topic string, partition int32) []*kgo.Record {
	records, err := lab.ReadPartition(ctx, y.c.Bootstrap(), topic, partition, y.c.Login.Kafka...)
	y.must(err)
	return records
}

func (y *year) verifyFlow(ctx context.Context, f *flow) {
	y.must(f.records.Stop(ctx))
	y.must(errors.Join(f.group.AwaitCommitted(ctx, f.records.Ends()), f.group.Stop(), f.group.Verify(ctx, y.c.Bootstrap()...)))
	for p := range int32(yearPartitions) {
		if err := f.records.Audit(p, y.read(ctx, f.topic, p)); err != nil {
			y.t.Errorf("%s-%d: %v", f.topic, p, err)
		}
	}
	y.note("%s: %d records acknowledged", f.topic, f.records.Acked())
}

func (y *year) verifyTable(ctx context.Context) {
	y.must(y.table.stop(ctx))
	var records []*kgo.Record
	for p := range int32(yearPartitions) {
		records = append(records, y.read(ctx, tableTopic, p)...)
	}
	if err := audit.TableOf(records).Compare(y.table.want); err != nil {
		y.t.Errorf("%s differs from what was acknowledged: %v", tableTopic, err)
	}
	y.note("%s: %d records acknowledged, %d left", tableTopic, y.table.written, len(records))
}

// awaitReplicas waits until the segments of all replicas of the topics agree.
func (y *year) awaitReplicas(ctx context.Context, compare func(a, b []byte) error, topics ...string) {
	client, err := y.c.Connect(y.c.Bootstrap()...)
	y.must(err)
	defer client.Close()
	details, err := kadm.NewClient(client).ListTopicsWithInternal(ctx, topics...)
	y.must(errors.Join(err, details.Error()))
	details.EachPartition(func(p kadm.PartitionDetail) {
		name := fmt.Sprint(p.Topic, "-", p.Partition)
		for _, id := range p.Replicas[1:] {
			y.await(ctx, fmt.Sprintf("equal replicas of %s on nodes %d and %d", name, p.Replicas[0], id), func() error {
				a, errA := y.c.Node(int(p.Replicas[0])).ReadSegments(name)
				b, errB := y.c.Node(int(id)).ReadSegments(name)
				return cmp.Or(errA, errB, compare(a, b))
			})
		}
	})
}
