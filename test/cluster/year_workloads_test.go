//go:build integration && linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

const (
	inSyncTopic   = "in-sync"
	tieredTopic   = "tiered"
	mirroredTopic = "mirrored"

	yearPartitions = 3
	// tombstoneTime must exceed every absence of a replica. Compacted topics grow until their first markers have expired.
	tombstoneTime = 3 * time.Minute
)

var compactedTopics = []string{tableTopic, "__consumer_offsets", "__transaction_state"}

// completeTopics returns the topics that keep every record on every replica. Each backend carries one of its own name.
func completeTopics() []string {
	return slices.Concat([]string{inSyncTopic, mirroredTopic, queueTopic, zombieTopic}, backends, chainTopics)
}

func (y *year) createTopic(ctx context.Context, topic, settings string) {
	y.quorate(ctx, "topic create %s --partitions %d --replicas 3 %s", topic, yearPartitions, settings)
}

// startWorkloads starts the workloads. No client is restarted for any step.
func (y *year) startWorkloads(ctx context.Context) {
	shop := y.keys.application(shopUser)
	y.createTopic(ctx, inSyncTopic, "")
	y.startFlow(inSyncTopic, shop, 0)
	for _, backend := range backends {
		y.createTopic(ctx, backend, "--config quorate.replication="+backend)
		y.startFlow(backend, shop, 0)
	}
	y.createTopic(ctx, tableTopic, "--config cleanup.policy=compact")
	y.table = shop.startTable(y.t, y.seed)
	y.chain = shop.startChain(y.t.Context(), y.t, y.c)
	y.queue = shop.startQueue(y.t.Context(), y.t, y.c, 3)
	y.chain.awaitCommit(ctx, y.t) // the internal topics exist by then
	for _, topic := range compactedTopics {
		y.quorate(ctx, "topic alter %s --config segment.bytes=32768 --config delete.retention.ms=%d", topic, tombstoneTime.Milliseconds())
	}

	y.createTopic(ctx, tieredTopic, "--config remote.storage.enable=true --config local.retention.bytes=65536")
	y.startFlow(tieredTopic, shop, 4096)

	y.must(y.source.CreateTopic(ctx, y.source.Node(1), mirroredTopic, yearPartitions, 1, nil))
	y.quorate(ctx, "mirror create %s --topics %s", yearSource, mirroredTopic)
	y.must(y.c.Nodes()[0].AwaitTopic(ctx, mirroredTopic, 3))
	y.startFlow(mirroredTopic, anonymous(y.source), 0)
}

// startFlow writes two records a second. The writer may belong to the mirror's source.
func (y *year) startFlow(topic string, writer application, padding int) {
	patience := []kgo.Opt{kgo.FetchMaxWait(2 * time.Second), kgo.MetadataMinAge(250 * time.Millisecond)} // saves CPU
	records, err := lab.StartLoad(y.t.Context(), verifiableload.Config{
		Bootstrap: writer.bootstrap, Options: append(writer.login(), patience...), Patient: true,
		Topic: topic, Partitions: yearPartitions, Rate: 2, Padding: padding,
	})
	y.must(err)
	reader := y.keys.application(shopUser)
	group, err := lab.StartConsumers(y.t.Context(), reader.bootstrap, topic+"-readers", topic, 2, append(reader.login(), patience...)...)
	y.must(err)
	y.flows = append(y.flows, &flow{topic, records, group})
}

// awaitProgress waits until every workload has done new work. In a flow, that is a record on every partition, from its
// producer to the group's commit.
func (y *year) awaitProgress(ctx context.Context) {
	y.chain.arrived.Store(false)
	var g errgroup.Group
	for _, f := range y.flows {
		g.Go(func() error {
			return errors.Join(f.records.AwaitEveryPartition(ctx), f.group.AwaitCommitted(ctx, f.records.Ends()), f.records.Failures())
		})
	}
	g.Go(func() error { return y.table.awaitProgress(ctx) })
	y.queue.awaitProgress(ctx, y.t)
	y.must(g.Wait())
	y.must(lab.Await(ctx, "a commit of the chain's last hop", func(context.Context) (bool, string) {
		return y.chain.arrived.Load(), fmt.Sprint(y.chain.hopped.Load(), " commits of any hop")
	}))
	y.note("every workload has made progress")
}
