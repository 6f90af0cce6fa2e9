package status

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/quorate/quorate/consensus"
)

// quantileLabel is reserved for summaries: Prometheus tools complain about it on a gauge.
const quantileLabel = "quantile"

// summary is a plugin's metric with quantiles.
type summary struct {
	name      string
	labels    map[string]string // without the quantile
	quantiles map[float64]float64
	count     uint64
	sum       float64
}

// summarize turns gauges with a quantile label into summaries. The matching _count and _sum counters
// supply the count and sum, which default to 0.
func summarize(all []consensus.Metric) (summaries map[string]*summary, others []consensus.Metric) {
	summaries = map[string]*summary{}
	for _, m := range all {
		quantile, err := strconv.ParseFloat(m.Labels[quantileLabel], 64)
		if err != nil || m.Counter {
			others = append(others, m)
			continue
		}
		labels := maps.Clone(m.Labels)
		delete(labels, quantileLabel)
		s := summaries[key(m.Name, labels)]
		if s == nil {
			s = &summary{name: m.Name, labels: labels, quantiles: map[float64]float64{}}
			summaries[key(m.Name, labels)] = s
		}
		s.quantiles[quantile] = m.Value
	}
	rest := others[:0]
	for _, m := range others {
		if name, ok := strings.CutSuffix(m.Name, "_count"); ok && summaries[key(name, m.Labels)] != nil {
			summaries[key(name, m.Labels)].count = uint64(m.Value)
		} else if name, ok := strings.CutSuffix(m.Name, "_sum"); ok && summaries[key(name, m.Labels)] != nil {
			summaries[key(name, m.Labels)].sum = m.Value
		} else {
			rest = append(rest, m)
		}
	}
	return summaries, rest
}

// key uniquely identifies a series. Maps are printed in key order.
func key(name string, labels map[string]string) string { return fmt.Sprintf("%q%q", name, labels) }
