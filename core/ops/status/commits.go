package status

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// Commits says whether this node's logs commit. No method blocks.
type Commits struct {
	Client consensus.Client
	Image  func() *metadata.Image
	// Proposing is that of the controller.
	Proposing func(term uint64) bool
	// Lost reports that the node has lost the cluster, which may have another leader by now.
	Lost   func() bool
	Topics Topics

	metadata commithealth.Tracker
}

func (c *Commits) observeMetadata() commithealth.State {
	return c.metadata.Observe(func() commithealth.Sample {
		lead, _ := c.Client.LeaderFor(consensus.Metadata)
		return commithealth.Sample{Applied: c.Image().Gate, Lead: lead, Proposing: c.Proposing(lead.Term), Outdated: c.Lost()}
	})
}

// Logs returns the state of each log.
func (c *Commits) Logs() commithealth.Logs {
	logs := commithealth.Logs{Metadata: c.observeMetadata(), Loglets: map[uint64]commithealth.State{}}
	for id, s := range c.Topics.members() {
		if s.Partitions > 0 {
			logs.Loglets[uint64(id)] = s.State
		}
	}
	return logs
}

var (
	failingLogs = prometheus.NewDesc("quorate_failing_logs",
		"Consensus logs that commit nothing, as this node sees them.", []string{"log", "reason"}, nil)
	logletFailing = prometheus.NewDesc("quorate_loglet_failing",
		"1 while a loglet commits nothing, as this member sees it.", []string{"loglet", "reason"}, nil)
)

// FailingLogs exports the states that it returns.
type FailingLogs func() commithealth.Logs

// Describe implements prometheus.Collector.
func (FailingLogs) Describe(out chan<- *prometheus.Desc) {
	out <- failingLogs
	out <- logletFailing
}

// Collect implements prometheus.Collector.
func (f FailingLogs) Collect(out chan<- prometheus.Metric) {
	logs := f()
	for _, reason := range []commithealth.State{commithealth.NoLeader, commithealth.NoCommits} {
		failing := func(state commithealth.State) float64 {
			if state == reason {
				return 1
			}
			return 0
		}
		out <- prometheus.MustNewConstMetric(failingLogs, prometheus.GaugeValue, failing(logs.Metadata), "metadata", string(reason))
		out <- prometheus.MustNewConstMetric(failingLogs, prometheus.GaugeValue, float64(len(logs.LogletsIn(reason))), "loglet", string(reason))
		// Counts cannot show whether the members of a loglet agree.
		for id, state := range logs.Loglets {
			out <- prometheus.MustNewConstMetric(logletFailing, prometheus.GaugeValue, failing(state), strconv.FormatUint(id, 10), string(reason))
		}
	}
}

// Starting stands in for FailingLogs until a node has a broker. If all nodes restart while their store is down, none gets that far.
func Starting() FailingLogs {
	return func() commithealth.Logs { return commithealth.Logs{Metadata: commithealth.NoLeader} }
}
