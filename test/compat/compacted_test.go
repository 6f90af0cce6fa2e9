//go:build integration

package compat

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// Many clients never move past a response without records. So a fetch at the beginning of a
// compacted topic must return some, even if the first segments have none left.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
//test:stress -topics /etcd-raft
func TestCompactedTopic(t *testing.T) {
	forEachBackend(t, func(t *testing.T, c *lab.Cluster) {
		ctx := within(t, 2*time.Minute)
		const topic = "compacted"
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 3, map[string]*string{
			"cleanup.policy": new("compact"), "segment.bytes": new("1048576"), "min.cleanable.dirty.ratio": new("0.01"),
		}))
		var want []string // the newest value of each key
		for round := range 3 {
			want = putTenKeys(ctx, t, c, topic, round)
			must.NoError(t, lab.Await(ctx, "a compaction", func(ctx context.Context) (bool, string) {
				first, _, err := fetchAt(ctx, c, topic, 0)
				return err == nil && first > int64(1000*round+500), fmt.Sprintf("the first record is at offset %d, %v", first, err)
			}))
		}
		first, records, err := fetchAt(ctx, c, topic, 0)
		must.NoError(t, err)
		if records == 0 {
			t.Errorf("a fetch at offset 0 has no records, the first batch begins at %d", first)
		}
		need(t, "kcat", installKcat)
		got, err := command(ctx, nil, "kcat", "-C", "-q", "-e", "-b", c.Node(1).Client, "-t", topic, "-o", "beginning", "-K", "=")
		must.NoError(t, err)
		newest := map[string]string{}
		for _, line := range got {
			key, value, _ := strings.Cut(line, "=")
			newest[key] = value
		}
		have := make([]string, 0, len(newest))
		for key, value := range newest {
			have = append(have, key+"="+value)
		}
		same(t, have, want)
	})
}

// putTenKeys writes more than a segment, and returns the last value of each key.
func putTenKeys(ctx context.Context, t *testing.T, c *lab.Cluster, topic string, round int) (newest []string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic(topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(20_000))
	must.NoError(t, err)
	defer client.Close()
	records := make([]*kgo.Record, 1400)
	for i := range records {
		value := fmt.Sprintf("%d/%d/%s", round, i, strings.Repeat("v", 800))
		records[i] = kgo.KeySliceRecord(fmt.Append(nil, i%10), []byte(value))
		if i >= len(records)-10 {
			newest = append(newest, fmt.Sprintf("%d=%s", i%10, value))
		}
	}
	must.NoError(t, client.ProduceSync(ctx, records...).FirstErr())
	return newest
}

// fetchAt sends one Fetch, like a client that looks only at records, and returns
// where the first batch begins and how many records there are.
func fetchAt(ctx context.Context, c *lab.Cluster, topic string, offset int64) (first int64, records int32, err error) {
	part := kmsg.NewFetchRequestTopicPartition()
	part.FetchOffset, part.PartitionMaxBytes = offset, 1<<20
	t := kmsg.NewFetchRequestTopic()
	t.Topic, t.Partitions = topic, []kmsg.FetchRequestTopicPartition{part}
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = 100, 1, 1<<20, -1
	req.Topics = append(req.Topics, t)
	leader, err := c.Leader(ctx, c.Node(1), topic, 0)
	if err != nil {
		return 0, 0, err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(leader.Client), kgo.MaxVersions(kversion.V2_4_0())) // later versions fetch by topic id
	if err != nil {
		return 0, 0, err
	}
	defer client.Close()
	resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
	if err != nil {
		return 0, 0, err
	}
	b := resp.Topics[0].Partitions[0].RecordBatches
	if len(b) < record.HeaderSize {
		return 0, 0, nil
	}
	first = record.Batch(b).BaseOffset()
	for batch, err := range record.Split(b) {
		if err != nil {
			break // the last batch may be truncated
		}
		records += batch.Count()
	}
	return first, records, nil
}
