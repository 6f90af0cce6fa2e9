//go:build integration

package upgrade

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
)

// contents is what clients find on a node.
type contents struct {
	Topics map[string]topic `json:"topics"`
	// Groups are the committed offsets by group and partition.
	Groups map[string]map[string]int64 `json:"groups"`

	records map[string][]*kgo.Record // by partition
}

type topic struct {
	ID         string            `json:"id"`
	Settings   map[string]string `json:"settings"` // topic-level overrides
	Partitions []partition       `json:"partitions"`

	onBackend bool // its quorate.replication names a backend
}

type partition struct {
	Records int `json:"records"`
	// SHA256 covers every record: offset, time, leader epoch, producer, codec, key, headers, value.
	SHA256 string `json:"sha256"`
	// EpochEnds are the end offsets of the leader epochs that have records.
	EpochEnds map[int32]int64 `json:"epoch_ends"`
	// LeaderEpoch is the current leader's epoch.
	LeaderEpoch int32 `json:"leader_epoch"`
}

// read returns everything that a client can read from a node.
func read(ctx context.Context, n *lab.Node, topics ...string) (contents, error) {
	c := contents{Topics: map[string]topic{}, Groups: map[string]map[string]int64{}, records: map[string][]*kgo.Record{}}
	client, err := lab.Client(n.Client)
	if err != nil {
		return c, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	described, err := admin.Metadata(ctx, topics...)
	if err != nil {
		return c, err
	}
	for _, name := range topics {
		t, err := c.readTopic(ctx, client, n, described.Topics[name])
		if err != nil {
			return c, fmt.Errorf("topic %s: %w", name, err)
		}
		c.Topics[name] = t
	}
	groups, err := admin.ListGroups(ctx)
	if err != nil {
		return c, err
	}
	for _, g := range groups.Groups() {
		offsets, err := admin.FetchOffsets(ctx, g)
		if err := errors.Join(err, offsets.Error()); err != nil {
			return c, err
		}
		c.Groups[g] = map[string]int64{}
		offsets.Each(func(o kadm.OffsetResponse) { c.Groups[g][partitionName(o.Topic, o.Partition)] = o.At })
	}
	return c, nil
}

func partitionName(topic string, p int32) string { return fmt.Sprintf("%s-%d", topic, p) }

func (c *contents) readTopic(ctx context.Context, client *kgo.Client, n *lab.Node, d kadm.TopicDetail) (topic, error) {
	t := topic{ID: d.ID.String(), Settings: map[string]string{}}
	configs, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, d.Topic)
	if err != nil {
		return t, err
	}
	for _, r := range configs {
		for _, s := range r.Configs {
			if s.Source == kmsg.ConfigSourceDynamicTopicConfig {
				t.Settings[s.Key] = s.MaybeValue()
			}
			if s.Key == "quorate.replication" {
				t.onBackend = s.MaybeValue() != lab.ISR
			}
		}
	}
	for _, p := range d.Partitions.Sorted() {
		records, err := lab.ReadPartition(ctx, []string{n.Client}, d.Topic, p.Partition)
		if err != nil {
			return t, err
		}
		c.records[partitionName(d.Topic, p.Partition)] = records
		sum := digest(records)
		out := partition{Records: len(records), SHA256: sum, LeaderEpoch: p.LeaderEpoch}
		if out.EpochEnds, err = epochEnds(ctx, client, p, records); err != nil {
			return t, err
		}
		t.Partitions = append(t.Partitions, out)
	}
	return t, nil
}

// digest hashes the records' contents and metadata.
func digest(records []*kgo.Record) string {
	h := sha256.New()
	for _, r := range records {
		writeRecord(h, r)
	}
	return fmt.Sprintf("%x", h.Sum(nil))
}

func writeRecord(w io.Writer, r *kgo.Record) {
	fmt.Fprintf(w, "%d %d %d %d/%d %s %q %q", r.Offset, r.Timestamp.UnixMilli(), r.LeaderEpoch, r.ProducerID, r.ProducerEpoch, codecs[r.Attrs.CompressionType()], r.Key, r.Value)
	if r.Value == nil {
		fmt.Fprint(w, " tombstone")
	}
	for _, h := range r.Headers {
		fmt.Fprintf(w, " %q=%q", h.Key, h.Value)
	}
	fmt.Fprintln(w)
}

// codecs are the names of Kafka's compression types.
var codecs = map[uint8]string{0: "none", 1: "gzip", 2: "snappy", 3: "lz4", 4: "zstd"}

// epochEnds asks the leader where each leader epoch of the records ends.
func epochEnds(ctx context.Context, client *kgo.Client, p kadm.PartitionDetail, records []*kgo.Record) (map[int32]int64, error) {
	ends := map[int32]int64{}
	var epochs []int32
	for _, r := range records {
		epochs = append(epochs, r.LeaderEpoch)
	}
	slices.SortFunc(epochs, cmp.Compare[int32])
	for _, epoch := range slices.Compact(epochs) {
		var req kadm.OffsetForLeaderEpochRequest
		req.Add(p.Topic, p.Partition, epoch)
		answers, err := kadm.NewClient(client).OffsetForLeaderEpoch(ctx, req)
		answer := answers[p.Topic][p.Partition]
		if err := errors.Join(err, answer.Err); err != nil {
			return nil, fmt.Errorf("end of leader epoch %d: %w", epoch, err)
		}
		ends[epoch] = answer.EndOffset
	}
	return ends, nil
}
