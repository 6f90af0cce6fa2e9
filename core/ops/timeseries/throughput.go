package timeseries

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/impersonation"
)

// Point is the mean rate over the Step that ends at Time.
type Point struct {
	Time time.Time
	Rate
}

// Throughput is the traffic of the whole cluster.
type Throughput struct {
	// Points cover the last Window, the oldest first. A node's share begins at its last start.
	Points  []Point
	Now     Rate           // over the last one to two steps
	Brokers map[int32]Rate // the shares of Now
	Missing Missing
}

// Throughput returns the cluster's traffic, or ErrForbidden.
func (h *History) Throughput(ctx context.Context, who impersonation.Identity) (Throughput, error) {
	h.sampler.visit()
	if !h.cfg.MayDescribe(who, acl.TheCluster) {
		return Throughput{}, ErrForbidden
	}
	asked := time.Now()
	answers, missing := askAll(ctx, h.askThroughput)
	t := Throughput{Brokers: map[int32]Rate{}, Missing: missing}
	var shares []nodeThroughput
	for _, a := range answers {
		t.Brokers[a.Broker], t.Now = a.Value.Now, t.Now.plus(a.Value.Now)
		shares = append(shares, a.Value)
	}
	t.Points = addUp(shares, asked)
	return t, nil
}

// addUp ends at the last step that every node has finished, or the newest point would often dip.
func addUp(shares []nodeThroughput, now time.Time) []Point {
	endOf := func(s nodeThroughput) time.Time { return now.Add(-s.Age).Round(Step) }
	var end time.Time
	for _, s := range shares {
		if len(s.Steps) > 0 && (end.IsZero() || endOf(s).Before(end)) {
			end = endOf(s)
		}
	}
	points, first := make([]Point, windowSteps), windowSteps
	for _, s := range shares {
		shift := windowSteps - len(s.Steps) + int(endOf(s).Sub(end)/Step)
		for i, rate := range s.Steps {
			if at := i + shift; at >= 0 && at < windowSteps {
				points[at] = Point{end.Add(-Step * time.Duration(windowSteps-1-at)), points[at].plus(rate)}
				first = min(first, at)
			}
		}
	}
	return points[first:]
}

// TopicRates returns the rates of the last one to two steps. A topic without traffic is absent. The rates are NaN
// if a node that leads one of the topic's partitions has not answered.
func (h *History) TopicRates(ctx context.Context, who impersonation.Identity) (map[string]Rate, Missing) {
	h.sampler.visit()
	rates, missing := h.topicRates(ctx)
	may := h.mayDescribe(who, acl.Topic)
	maps.DeleteFunc(rates, func(topic string, _ Rate) bool { return !may(topic) })
	return rates, missing
}

func (h *History) topicRates(ctx context.Context) (map[string]Rate, Missing) {
	answers, missing := askAll(ctx, h.askRates)
	rates := map[string]Rate{}
	for _, a := range answers {
		for topic, rate := range a.Value {
			rates[topic] = rates[topic].plus(rate)
		}
	}
	for _, absent := range missing {
		for t := range h.cfg.Image().Topics() {
			if slices.ContainsFunc(t.Partitions, func(p *metadata.Partition) bool { return p.Leader == absent.Broker }) {
				rates[t.Name] = unknownRate()
			}
		}
	}
	return rates, missing
}

func unknownRate() Rate { return Rate{math.NaN(), math.NaN(), math.NaN()} }
