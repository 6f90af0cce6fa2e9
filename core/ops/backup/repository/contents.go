package repository

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// Newest stands for the id of the newest complete point.
const Newest = "newest"

// Contents is what a point holds, without the records and the users' keys.
type Contents struct {
	ID      string    `json:"id"`
	Time    time.Time `json:"time"`
	Cluster string    `json:"cluster"`
	// Settings are those that were set for all brokers at run time.
	Settings map[string]string `json:"settings"`
	Topics   []TopicContents   `json:"topics"`
	Offsets  []Offset          `json:"group_offsets"`
	Gaps     []Gap             `json:"gaps"`
}

// TopicContents is a topic in Contents.
type TopicContents struct {
	*Topic
	Offsets int64   `json:"offsets"`
	Bytes   int64   `json:"bytes"`
	Ranges  []Range `json:"partitions"`
}

// Range has the offsets of a partition, from Start up to End.
type Range struct {
	Start int64 `json:"start"`
	End   int64 `json:"end"`
}

// Contents describes a complete point. If topic is not empty, it describes only that one.
func (l *Location) Contents(ctx context.Context, id, topic string) (Contents, error) {
	entries, err := l.Entries(ctx)
	if err != nil {
		return Contents{}, err
	}
	entries = slices.DeleteFunc(entries, func(e Entry) bool { return !e.Complete || id != Newest && e.ID != id })
	if len(entries) == 0 {
		return Contents{}, fmt.Errorf("there is no complete point %q; 'quorate backup list' shows the ids", id)
	}
	p, err := l.Load(ctx, entries[len(entries)-1])
	if err != nil {
		return Contents{}, err
	}
	if topic != "" && p.Topic(topic) == nil {
		return Contents{}, fmt.Errorf("point %s has no topic %s", p.ID, topic)
	}
	return p.contents(func(name string) bool { return topic == "" || name == topic })
}

func (p *Point) contents(wants func(topic string) bool) (Contents, error) {
	img, err := p.Image()
	if err != nil {
		return Contents{}, err
	}
	c := Contents{ID: p.ID, Time: p.Time, Cluster: p.Cluster, Settings: img.Config(metadata.ConfigResource{Type: metadata.BrokerResource})}
	for _, t := range p.Topics {
		if !wants(t.Name) {
			continue
		}
		each := TopicContents{Topic: t}
		each.Offsets, each.Bytes = t.Size()
		for _, part := range t.Partitions {
			each.Ranges = append(each.Ranges, Range{part.Start, part.End})
		}
		c.Topics = append(c.Topics, each)
	}
	c.Offsets = slices.DeleteFunc(p.Offsets, func(o Offset) bool { return !wants(o.Topic) })
	c.Gaps = slices.DeleteFunc(p.Gaps, func(g Gap) bool { return !wants(g.Topic) })
	return c, nil
}
