package history

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/ops/delegate"
)

// Lags are the groups that a person may describe, each with only the topics that the person may describe.
type Lags struct {
	Groups  map[string]GroupLag
	Missing Missing
}

// Lag returns the present lag of all groups. It fails only if ctx ends.
func (h *History) Lag(ctx context.Context, who delegate.Identity) (Lags, error) {
	h.sampler.visit()
	s, err := h.Survey(ctx)
	if err != nil {
		return Lags{}, err
	}
	return Lags{Groups: s.GroupsFor(h.mayDescribe(who, acl.Group), h.mayDescribe(who, acl.Topic)), Missing: s.Missing}, nil
}

// MayHaveGroups reports whether the topic that stores groups exists.
func (h *History) MayHaveGroups() bool {
	_, ok := h.cfg.Image().Topic(group.OffsetsTopic)
	return ok
}

// GroupsFor returns a copy of the groups that pass one filter, with the topics that pass the other.
func (s *Survey) GroupsFor(showsGroup, showsTopic func(name string) bool) map[string]GroupLag {
	groups := map[string]GroupLag{}
	for name, g := range s.Groups {
		if !showsGroup(name) {
			continue
		}
		shown := GroupLag{Share: g.Share, Members: g.Members}
		for topic, partitions := range g.Topics {
			if showsTopic(topic) {
				shown.Partitions = append(shown.Partitions, partitions...)
			}
		}
		shown.Lag = Total(shown.Partitions)
		groups[name] = shown
	}
	return groups
}

// LagPoint is a group's lag at one time.
type LagPoint struct {
	Time    time.Time
	Records int64 // precise to seven digits
	Age     time.Duration
}

// LagHistory returns the lag since the first visit, up to a Window, the oldest first. It leaves out the times at which
// the group's coordinator did not answer.
func (h *History) LagHistory(who delegate.Identity, name string) (points []LagPoint) {
	h.sampler.visit()
	if !h.mayDescribe(who, acl.Group)(name) {
		return nil
	}
	may := h.mayDescribe(who, acl.Topic)
	for _, column := range h.sampler.lags.read(name) {
		point, known := LagPoint{Time: column.at}, false
		for topic, v := range column.values {
			if may(topic) {
				point.Records += int64(v[0])
				point.Age, known = max(point.Age, time.Duration(float64(v[1])*float64(time.Second))), true
			}
		}
		if known {
			points = append(points, point)
		}
	}
	return points
}

// TopicThroughput returns a topic's rate since the first visit, up to a Window, the oldest first.
func (h *History) TopicThroughput(who delegate.Identity, topic string) (points []Point) {
	h.sampler.visit()
	if !h.mayDescribe(who, acl.Topic)(topic) {
		return nil
	}
	for _, column := range h.sampler.rates.read(topic) {
		v, known := column.values[""]
		if !known && column.untracked {
			continue
		}
		points = append(points, Point{column.at, Rate{float64(v[0]), float64(v[1]), float64(v[2])}})
	}
	return points
}

// sample adds a point to the histories.
func (h *History) sample(ctx context.Context) {
	now := time.Now()
	rates, _ := h.topicRates(ctx) // the pages name the nodes that are missing
	h.sampler.rates.add(now, func(put func(owner, part string, v value)) {
		for topic, r := range rates {
			put(topic, "", value{float32(r.BytesIn), float32(r.BytesOut), float32(r.RecordsIn)})
		}
	})
	s, err := h.Survey(ctx)
	if err != nil {
		return // the broker is stopping
	}
	h.sampler.lags.add(now, func(put func(owner, part string, v value)) {
		for name, g := range s.Groups {
			for topic, partitions := range g.Topics {
				lag := Total(partitions)
				put(name, topic, value{float32(lag.Records), float32(lag.Age.Seconds())})
			}
		}
	})
}
