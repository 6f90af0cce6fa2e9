package kafkaexporter

import (
	"cmp"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// Replicas is the part of replica.Manager that Topics reads.
type Replicas interface {
	Sizes() map[metadata.UUID]int64
	Traffic() (topics map[metadata.UUID]replica.Traffic, total replica.Traffic)
}

// Topics collects the size and the traffic of the topics on one node, for one scrape.
type Topics struct {
	Image    *metadata.Image
	Replicas Replicas
	Shows    Filter
	// Limit is how many topics get series. The largest come first.
	Limit int
	// BlockedLetters are the dead letters that the node cannot write.
	BlockedLetters []adminrpc.BlockedLetters
}

// Describe implements prometheus.Collector.
func (t Topics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (t Topics) Collect(out chan<- prometheus.Metric) {
	sizes := t.Replicas.Sizes()
	traffic, _ := t.Replicas.Traffic()
	var topics []*metadata.Topic
	hidden := 0
	for id := range sizes {
		switch topic, ok := t.Image.TopicByID(id); {
		case !ok:
		case t.Shows(acl.Resource{Type: acl.Topic, Name: topic.Name}):
			topics = append(topics, topic)
		default:
			hidden++
		}
	}
	slices.SortFunc(topics, func(a, b *metadata.Topic) int {
		return cmp.Or(cmp.Compare(sizes[b.ID], sizes[a.ID]), cmp.Compare(a.Name, b.Name))
	})
	shown := topics[:min(len(topics), t.Limit)]
	emit := func(name, help string, kind prometheus.ValueType, of func(metadata.UUID) int64) {
		desc := prometheus.NewDesc(name, help, []string{"topic"}, nil)
		for _, topic := range shown {
			out <- prometheus.MustNewConstMetric(desc, kind, float64(of(topic.ID)), topic.Name)
		}
	}
	if t.Shows(acl.TheCluster) { // as DescribeLogDirs requires
		emit("quorate_topic_size_bytes", "Size of a topic's replicas on this node.", prometheus.GaugeValue, func(id metadata.UUID) int64 { return sizes[id] })
	}
	emit("quorate_topic_produced_bytes_total", "Bytes of record batches that producers have written to a topic on this node.", prometheus.CounterValue, func(id metadata.UUID) int64 { return traffic[id].BytesIn })
	emit("quorate_topic_produced_records_total", "Records that producers have written to a topic on this node.", prometheus.CounterValue, func(id metadata.UUID) int64 { return traffic[id].RecordsIn })
	emit("quorate_topic_fetched_bytes_total", "Bytes of record batches that consumers have read from a topic on this node.", prometheus.CounterValue, func(id metadata.UUID) int64 { return traffic[id].BytesOut })
	omitted := prometheus.NewDesc("quorate_omitted_topics", "Topics on this node that have no series, because of the limit or the scraper's permissions.", []string{"reason"}, nil)
	out <- prometheus.MustNewConstMetric(omitted, prometheus.GaugeValue, float64(len(topics)-len(shown)), "limit")
	out <- prometheus.MustNewConstMetric(omitted, prometheus.GaugeValue, float64(hidden), "hidden")
	t.collectBlockedLetters(out)
}

// maxBlockedGroups is how many groups are named in the series of blocked dead letters.
const maxBlockedGroups = 1000

func (t Topics) collectBlockedLetters(out chan<- prometheus.Metric) {
	desc := prometheus.NewDesc("quorate_share_blocked_dead_letters", "Records of a share group that wait because this node cannot write their dead letters.", []string{"consumergroup", "cause"}, nil)
	showsGroup := func(name string) bool {
		return labelValue(name) == name && t.Shows(acl.Resource{Type: acl.Group, Name: name})
	}
	blocked := adminrpc.RedactBlocked(t.BlockedLetters, maxBlockedGroups, showsGroup, func(string) bool { return false })
	if len(blocked) == 0 { // a 0 without labels tells a healthy node from one that lacks the metric
		blocked = append(blocked, adminrpc.BlockedLetters{})
	}
	for _, b := range blocked {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(b.Records), b.Group, string(b.Cause))
	}
}

// Disks collects the space of the file systems that hold some directories.
type Disks struct {
	Dirs  map[string]string // by their value of the label dir
	Space func(path string) (total, available uint64, err error)
}

// Describe implements prometheus.Collector.
func (Disks) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (d Disks) Collect(out chan<- prometheus.Metric) {
	size := prometheus.NewDesc("quorate_disk_size_bytes", "Size of the file system that holds a directory.", []string{"dir"}, nil)
	free := prometheus.NewDesc("quorate_disk_free_bytes", "Space that the node can still use on that file system.", []string{"dir"}, nil)
	for dir, path := range d.Dirs {
		total, usable, err := d.Space(path)
		if err != nil {
			continue // the node has not created it yet, or stops because of the same error
		}
		out <- prometheus.MustNewConstMetric(size, prometheus.GaugeValue, float64(total), dir)
		out <- prometheus.MustNewConstMetric(free, prometheus.GaugeValue, float64(usable), dir)
	}
}
