package kafkaexporter

import (
	"bufio"
	"cmp"
	"io"
	"maps"
	"net"
	"slices"
	"strconv"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/timeseries"
)

// Filter reports whether a scrape may describe a topic, a group or the cluster.
type Filter func(acl.Resource) bool

// WriteCluster writes the metrics of the whole cluster in Prometheus' text format. It omits the values that the survey
// lacks, rather than guess them.
func WriteCluster(w io.Writer, s *timeseries.Survey, shows Filter) error {
	t := &text{out: bufio.NewWriterSize(w, 32<<10)}
	writeAnswers(t, writeBrokers(t, s.Image), s)
	shown := map[string]bool{}
	var topics []topic
	for _, name := range slices.Sorted(maps.Keys(s.Extents)) {
		if shown[name] = shows(acl.Resource{Type: acl.Topic, Name: name}); shown[name] {
			known, _ := s.Image.Topic(name)
			topics = append(topics, topic{label("topic", name), known.Partitions, s.Extents[name]})
		}
	}
	writeTopics(t, topics)
	groups := s.GroupsFor(func(name string) bool { return shows(acl.Resource{Type: acl.Group, Name: name}) }, func(name string) bool { return shown[name] })
	writeGroups(t, groups, s.Extents)
	writeHiddenTopics(t, len(s.Extents)-len(topics))
	t.gauge("quorate_cluster_hidden_groups", "Groups that are left out because the scraper may not describe them.")
	t.sample("", int64(len(s.Groups)-len(groups)))
	return t.out.Flush()
}

// WriteWithoutNames is WriteCluster for a scraper that may describe no topic and no group. It needs no survey.
func WriteWithoutNames(w io.Writer, img *metadata.Image) error {
	t := &text{out: bufio.NewWriter(w)}
	writeBrokers(t, img)
	writeComplete(t, false) // so that the shipped alert reports that the lag is not monitored
	hidden := 0
	for range img.Topics() {
		hidden++
	}
	writeHiddenTopics(t, hidden)
	return t.out.Flush()
}

func writeHiddenTopics(t *text, count int) {
	t.gauge("quorate_cluster_hidden_topics", "Topics that are left out because the scraper may not describe them.")
	t.sample("", int64(count))
}

func idLabel(b *metadata.Broker) string { return label("id", strconv.Itoa(int(b.ID))) }

// writeBrokers returns all registered brokers, ordered by id.
func writeBrokers(t *text, img *metadata.Image) []*metadata.Broker {
	all := slices.SortedFunc(img.Brokers(), func(a, b *metadata.Broker) int { return cmp.Compare(a.ID, b.ID) })
	serving := slices.DeleteFunc(slices.Clone(all), func(b *metadata.Broker) bool { return b.Fenced || len(b.Listeners) == 0 })
	t.gauge("kafka_brokers", "Brokers that serve clients.")
	t.sample("", int64(len(serving)))
	t.gauge("kafka_broker_info", "Always 1, labelled with the address of a serving broker's first listener.")
	for _, b := range serving {
		first := b.Listeners[0]
		t.sample(label("address", net.JoinHostPort(first.Host, strconv.Itoa(int(first.Port))))+","+idLabel(b), 1)
	}
	return all
}

func writeAnswers(t *text, all []*metadata.Broker, s *timeseries.Survey) {
	t.gauge("quorate_cluster_broker_answered", "1 if a registered broker has contributed its whole share to this scrape.")
	for _, b := range all {
		t.sample(idLabel(b), oneIf(!slices.ContainsFunc(s.Missing, func(a timeseries.Absence) bool { return a.Broker == b.ID })))
	}
	writeComplete(t, s.Complete)
}

func writeComplete(t *text, complete bool) {
	t.gauge("quorate_cluster_scrape_complete", "1 if every broker has answered and every group has a coordinator.")
	t.sample("", oneIf(complete))
}

type topic struct {
	labels     string
	partitions []*metadata.Partition
	extents    []timeseries.Extent
}

func writeTopics(t *text, topics []topic) {
	t.gauge("kafka_topic_partitions", "Partitions of a topic.")
	for _, topic := range topics {
		t.sample(topic.labels, int64(len(topic.partitions)))
	}
	gauge := func(name, help string, of func(*metadata.Partition, timeseries.Extent) (value int64, known bool)) {
		t.gauge(name, help)
		for _, topic := range topics {
			for i, p := range topic.partitions {
				if value, known := of(p, topic.extents[i]); known {
					t.partition(topic.labels, i, value)
				}
			}
		}
	}
	gauge("kafka_topic_partition_current_offset", "The high watermark.", func(_ *metadata.Partition, e timeseries.Extent) (int64, bool) {
		return e.End, e.Known
	})
	gauge("kafka_topic_partition_oldest_offset", "The log start offset.", func(_ *metadata.Partition, e timeseries.Extent) (int64, bool) {
		return e.Start, e.Known
	})
	gauge("kafka_topic_partition_leader", "The leader's broker id.", func(p *metadata.Partition, e timeseries.Extent) (int64, bool) {
		return int64(leaderOf(p, e)), leaderOf(p, e) != metadata.NoLeader
	})
	gauge("kafka_topic_partition_leader_is_preferred", "1 if the first replica leads.", func(p *metadata.Partition, e timeseries.Extent) (int64, bool) {
		return oneIf(len(p.Replicas) > 0 && leaderOf(p, e) == p.Replicas[0]), true
	})
	gauge("kafka_topic_partition_replicas", "Replicas of a partition.", func(p *metadata.Partition, _ timeseries.Extent) (int64, bool) {
		return int64(len(p.Replicas)), true
	})
	gauge("kafka_topic_partition_in_sync_replica", "Replicas that are in sync.", func(p *metadata.Partition, _ timeseries.Extent) (int64, bool) {
		return int64(len(p.ISR)), true
	})
	gauge("kafka_topic_partition_under_replicated_partition", "1 if a replica is out of sync.", func(p *metadata.Partition, _ timeseries.Extent) (int64, bool) {
		return oneIf(len(p.ISR) < len(p.Replicas)), true
	})
}

// leaderOf prefers the broker that has answered as the leader, because a loglet elects without the metadata log.
func leaderOf(p *metadata.Partition, e timeseries.Extent) int32 {
	if e.Known {
		return e.Leader
	}
	return p.Leader
}
