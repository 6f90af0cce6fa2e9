package kafkaexporter

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/core/ops/timeseries"
	"github.com/quorate/quorate/protocol/grouplag"
)

// maxGroupPartitions bounds the pairs of a group and a partition that get series of their own. One commit to a topic
// adds all of its partitions, so their number is not bounded by what the cluster stores.
const maxGroupPartitions = 500_000

// consumption is one group's part in one topic.
type consumption struct {
	labels    string
	share     bool
	total     grouplag.Lag
	committed []timeseries.PartitionLag
	extents   []timeseries.Extent
	detailed  bool // it has series for each partition
}

// kafkaLag follows kafka_exporter, which ignores the start of the log. It has no rule for share groups.
func (c consumption) kafkaLag(p *timeseries.PartitionLag) grouplag.Lag {
	if c.share {
		return p.Lag
	}
	return grouplag.Position{Offset: p.Committed}.In(grouplag.Log{End: p.End})
}

// partitions yields every partition of the topic with its commit, or nil.
func (c consumption) partitions(yield func(int, *timeseries.PartitionLag) bool) {
	rest := c.committed
	for i := range c.extents {
		var p *timeseries.PartitionLag
		if len(rest) > 0 && int(rest[0].Partition) == i {
			p, rest = &rest[0], rest[1:]
		}
		if !yield(i, p) {
			return
		}
	}
}

func writeGroups(t *text, groups map[string]timeseries.GroupLag, extents map[string][]timeseries.Extent) {
	var all []consumption
	t.gauge("kafka_consumergroup_members", "Members of a group.")
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		shown := labelValue(name)
		if _, taken := groups[shown]; taken && shown != name { // duplicate series are an error
			continue
		}
		labels := label("consumergroup", shown)
		t.sample(labels, int64(groups[name].Members))
		for _, in := range groups[name].Topics {
			all = append(all, consumption{
				labels: labels + "," + label("topic", in.Topic), share: groups[name].Share, total: in.Lag, committed: in.Committed, extents: extents[in.Topic],
			})
		}
	}
	writeLag(t, all)
	writeKafkaSeries(t, slices.DeleteFunc(all, func(c consumption) bool { return len(c.committed) == 0 }))
}

// writeLag writes the lag as the command line and the console show it. A lower bound is kept, so that an alert
// continues while a leader is down.
func writeLag(t *text, all []consumption) {
	t.gauge("quorate_consumergroup_lag_records", "Records in a topic that a group has yet to consume, also in partitions without a committed offset.")
	for _, c := range all {
		if c.total.HasRecords() {
			t.sample(c.labels, c.total.Records)
		}
	}
	t.gauge("quorate_consumergroup_lag_seconds", "Age of the oldest record in a topic that a group has not consumed.")
	for _, c := range all {
		if c.total.HasAge() {
			t.sample(c.labels, int64(c.total.Age/time.Second))
		}
	}
	t.gauge("quorate_consumergroup_lag_unknown_partitions", "Partitions of a topic that a group's lag leaves out, because no leader has answered.")
	for _, c := range all {
		t.sample(c.labels, int64(c.total.Unknown))
	}
}

// writeKafkaSeries writes the series of kafka_exporter, which exist only for topics with a committed offset.
func writeKafkaSeries(t *text, all []consumption) {
	room, omitted := maxGroupPartitions, 0
	for i := range all {
		c := &all[i]
		if c.detailed = len(c.extents) <= room; c.detailed {
			room -= len(c.extents)
		} else {
			omitted += len(c.extents)
		}
	}
	writeSums(t, all)
	writePartitions(t, slices.DeleteFunc(all, func(c consumption) bool { return !c.detailed }))
	t.gauge("quorate_cluster_omitted_group_partitions", "Pairs of a group and a partition that have no series because there are too many. The sums include them.")
	t.sample("", int64(omitted))
}

func writeSums(t *text, all []consumption) {
	t.gauge("kafka_consumergroup_current_offset_sum", "Sum of a group's committed offsets in a topic; a partition without one counts as -1.")
	for _, c := range all {
		sum := int64(len(c.committed) - len(c.extents))
		for _, p := range c.committed {
			sum += p.Committed
		}
		t.sample(c.labels, sum)
	}
	t.gauge("kafka_consumergroup_lag_sum", "Sum of a group's lag in the partitions of a topic that have a committed offset.")
	for _, c := range all {
		var sum grouplag.Lag
		for i := range c.committed {
			sum = sum.Plus(c.kafkaLag(&c.committed[i]))
		}
		if sum.Counted > 0 {
			t.sample(c.labels, sum.Records)
		}
	}
}

func writePartitions(t *text, all []consumption) {
	t.gauge("kafka_consumergroup_current_offset", "A group's committed offset, or -1 if it has none.")
	for _, c := range all {
		for i, p := range c.partitions {
			if p == nil {
				t.partition(c.labels, i, -1)
			} else {
				t.partition(c.labels, i, p.Committed)
			}
		}
	}
	t.gauge("kafka_consumergroup_lag", "Offsets from a group's committed offset to the high watermark, or -1 if it has none.")
	for _, c := range all {
		for i, p := range c.partitions {
			switch {
			case !c.extents[i].Known:
			case p == nil:
				t.partition(c.labels, i, -1)
			default:
				t.partition(c.labels, i, c.kafkaLag(p).Records)
			}
		}
	}
}
