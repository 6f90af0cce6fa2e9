package adminclient

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/protocol/grouplag"
)

// groupProgress is what a coordinator tells a client about a group's progress.
type groupProgress struct {
	topics  map[string]bool
	offsets map[PartitionID]int64
	// unfinished is a share group's lag according to its coordinator, which alone knows the finished records. It is nil
	// for other groups.
	unfinished map[PartitionID]int64
	// readable has the offsets that the group can get, where the leader has said so.
	readable map[PartitionID]grouplag.Log
}

func consumerProgress(fetched kadm.OffsetResponses) groupProgress {
	p := groupProgress{topics: map[string]bool{}, offsets: map[PartitionID]int64{}, readable: map[PartitionID]grouplag.Log{}}
	fetched.Each(func(o kadm.OffsetResponse) {
		if o.At >= 0 {
			p.topics[o.Topic], p.offsets[PartitionID{o.Topic, o.Partition}] = true, o.At
		}
	})
	return p
}

func shareProgress(described kadm.ShareOffsets) groupProgress {
	p := groupProgress{map[string]bool{}, map[PartitionID]int64{}, map[PartitionID]int64{}, map[PartitionID]grouplag.Log{}}
	described.Each(func(o kadm.ShareOffset) {
		if id := (PartitionID{o.Topic, o.Partition}); o.StartOffset >= 0 {
			p.topics[o.Topic], p.offsets[id], p.unfinished[id] = true, o.StartOffset, o.Lag
		}
	})
	return p
}

// progress asks the group's coordinator. A group that does not exist has no offsets.
func (g GroupRef) progress(ctx context.Context, adm *kadm.Client) (groupProgress, error) {
	if g.Share {
		described, err := shareOffsets(ctx, adm, g.Name)
		return shareProgress(described), err
	}
	fetched, err := adm.FetchOffsets(ctx, g.Name)
	if err == nil {
		err = fetched.Error()
	}
	if err != nil {
		return groupProgress{}, clienterror.Of("group "+g.Name, err)
	}
	return consumerProgress(fetched), nil
}

func (p groupProgress) addTopics(assigned kadm.TopicsSet) {
	for topic := range assigned {
		p.topics[topic] = true
	}
}

func (p groupProgress) offset(id PartitionID) int64 {
	if at, ok := p.offsets[id]; ok {
		return at
	}
	return grouplag.None
}

func (p groupProgress) position(id PartitionID) grouplag.Position {
	return grouplag.Position{Offset: p.offset(id), Share: p.unfinished != nil}
}

func (p groupProgress) lagIn(id PartitionID, log grouplag.Log) grouplag.Lag {
	at := p.position(id)
	l := at.In(log)
	var withheld int64
	if r, ok := p.readable[id]; ok {
		withheld = l.Records - at.In(grouplag.Log{Start: max(log.Start, r.Start), End: min(log.End, r.End)}).Records
	}
	if reported, ok := p.unfinished[id]; ok {
		if reported < 0 {
			return grouplag.Lag{Unknown: 1}
		}
		l.Records = min(l.Records, reported) // Kafka counts deleted records
	}
	return l.Without(withheld)
}

// listLogs returns every partition of the groups' topics, except for topics that the user may not describe. It also
// notes in each group's progress which offsets it can get.
func listLogs(ctx context.Context, client *kgo.Client, groups map[string]groupProgress) (map[string][]grouplag.Log, error) {
	adm := kadm.NewClient(client)
	visible, err := adm.ListTopicsWithInternal(ctx) // kadm fails a whole request that names a forbidden topic
	if err != nil {
		return nil, clienterror.Explain(err, "")
	}
	logs := map[string][]grouplag.Log{}
	for _, g := range groups {
		for topic := range g.topics {
			if logs[topic] == nil && visible.Has(topic) {
				logs[topic] = make([]grouplag.Log, len(visible[topic].Partitions))
			}
		}
	}
	ranges, err := ListRanges(ctx, adm, slices.Sorted(maps.Keys(logs)))
	if err != nil {
		return nil, err
	}
	for topic, partitions := range logs {
		for i := range partitions {
			partitions[i].End = grouplag.None
			if start, end, err := ranges.Of(PartitionID{topic, int32(i)}); err == nil {
				partitions[i] = grouplag.Log{Start: start, End: end}
			}
		}
	}
	addReadable(ctx, client, visible, logs, groups)
	return logs, nil
}
