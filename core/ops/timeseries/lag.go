package timeseries

import (
	"context"
	"math"
	"time"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/ops/impersonation"
	"github.com/quorate/quorate/protocol/grouplag"
)

// Lags are the groups that a person may describe, each with only the topics that the person may describe.
type Lags struct {
	Groups  map[string]GroupLag
	Missing Missing
}

// Lag returns the present lag of all groups. It fails only if ctx ends.
func (h *History) Lag(ctx context.Context, who impersonation.Identity) (Lags, error) {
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
		for _, t := range g.Topics {
			if showsTopic(t.Topic) {
				shown.Topics, shown.Lag = append(shown.Topics, t), shown.Plus(t.Lag)
			}
		}
		groups[name] = shown
	}
	return groups
}

// LagPoint is a group's lag at one time.
type LagPoint struct {
	Time         time.Time
	grouplag.Lag // precise to seven digits
}

// LagHistory returns the lag since the first visit, up to a Window, the oldest first. It leaves out the times at which
// the group's coordinator did not answer.
func (h *History) LagHistory(who impersonation.Identity, name string) (points []LagPoint) {
	h.sampler.visit()
	if !h.mayDescribe(who, acl.Group)(name) {
		return nil
	}
	may := h.mayDescribe(who, acl.Topic)
	for _, column := range h.sampler.lags.read(name) {
		var total grouplag.Lag
		for topic, v := range column.values {
			if may(topic) {
				total = total.Plus(sampledLag(v))
			}
		}
		if total != (grouplag.Lag{}) {
			points = append(points, LagPoint{column.at, total})
		}
	}
	return points
}

// unknownFigure takes the place of a figure in a sample.
const unknownFigure = -1

func lagSample(l grouplag.Lag) value {
	switch {
	case l.Unknown > 0:
		return value{unknownFigure}
	case l.Undated > 0:
		return value{float32(l.Records), unknownFigure, float32(l.Counted)}
	}
	return value{float32(l.Records), float32(l.Age.Seconds()), float32(l.Counted)}
}

func sampledLag(v value) grouplag.Lag {
	switch {
	case v[0] == unknownFigure:
		return grouplag.Lag{Unknown: 1}
	case v[1] == unknownFigure:
		return grouplag.Lag{Records: int64(v[0]), Counted: int32(v[2]), Undated: 1}
	}
	return grouplag.Lag{Records: int64(v[0]), Age: time.Duration(float64(v[1]) * float64(time.Second)), Counted: int32(v[2])}
}

// TopicThroughput returns a topic's rate since the first visit, up to a Window, the oldest first.
func (h *History) TopicThroughput(who impersonation.Identity, topic string) (points []Point) {
	h.sampler.visit()
	if !h.mayDescribe(who, acl.Topic)(topic) {
		return nil
	}
	for _, column := range h.sampler.rates.read(topic) {
		v, known := column.values[""]
		if !known && column.untracked {
			continue
		}
		rate := Rate{float64(v[0]), float64(v[1]), float64(v[2])}
		if v[0] == unknownFigure {
			rate = unknownRate()
		}
		points = append(points, Point{column.at, rate})
	}
	return points
}

// sample adds a point to the histories.
func (h *History) sample(ctx context.Context) {
	now := time.Now()
	rates, _ := h.topicRates(ctx) // the pages name the nodes that are missing
	h.sampler.rates.add(now, func(put func(owner, part string, v value)) {
		for topic, r := range rates {
			v := value{float32(r.BytesIn), float32(r.BytesOut), float32(r.RecordsIn)}
			if math.IsNaN(r.BytesIn) {
				v = value{unknownFigure}
			}
			put(topic, "", v)
		}
	})
	s, err := h.Survey(ctx)
	if err != nil {
		return // the broker is stopping
	}
	h.sampler.lags.add(now, func(put func(owner, part string, v value)) {
		for name, g := range s.Groups {
			for _, t := range g.Topics {
				put(name, t.Topic, lagSample(t.Lag))
			}
		}
	})
}
