package topics

import (
	"context"
	"encoding/base64"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/adminclient/records"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
)

// topic is everything that the pages know about a topic, except for its settings.
type topic struct {
	summary
	id      [16]byte
	Rows    []partition
	Tiers   tiers
	Records int64 // the distance between start and end offsets; compaction and transactions make it an upper bound
	Partial bool  // Records lacks some partitions
}

// ID returns the topic's id as Kafka's tools show it.
func (t topic) ID() string { return base64.RawURLEncoding.EncodeToString(t.id[:]) }

func (t topic) fact() frame.Fact { return frame.TopicFact(t.Name, t.id) }

// ends returns the end offsets of the partitions.
func (t topic) ends() (ends records.Cursor) {
	for _, p := range t.Rows {
		ends = append(ends, p.End)
	}
	return ends
}

// silentInSync returns the brokers with an in-sync replica that have not answered.
func (t topic) silentInSync(seen traffic) (ids []int32) {
	for id := range seen.silent {
		if slices.ContainsFunc(t.Rows, func(p partition) bool { return p.Leader == id || p.InSync(id) }) {
			ids = append(ids, id)
		}
	}
	return ids
}

// partition is a row of a topic's page.
type partition struct {
	kmsg.MetadataResponseTopicPartition
	logletstatus.State
	Start, End, Size int64 // -1 if it is not known
}

// Records returns the distance between the partition's offsets.
func (p partition) Records() int64 { return p.End - p.Start }

// InSync reports whether a replica is in the ISR.
func (p partition) InSync(broker int32) bool { return slices.Contains(p.ISR, broker) }

// load fails only if the topic cannot be described at all. It gathers further parts, which may fill seen.
func load(ctx context.Context, r *frame.Request, seen *traffic, parts ...frame.Part) (topic, error) {
	name := r.Name("topic")
	layout, err := adminclient.AskLayout(ctx, r.Local(), name)
	if err != nil {
		return topic{}, err
	}
	own, wanted := layout.Topics[0], kmsg.DescribeLogDirsRequestTopic{Topic: name}
	for _, p := range own.Partitions {
		wanted.Partitions = append(wanted.Partitions, p.Partition)
	}
	var storage adminclient.Storage
	var ranges adminclient.LogRanges
	var listErr error
	var tiered tiers
	parts = append(parts, tiersPart(r, name, own.Partitions, &tiered))
	r.Gather(ctx, append(parts, sizesPart(r, layout, []kmsg.DescribeLogDirsRequestTopic{wanted}, &storage), frame.Part{What: "Offsets", Ask: func(ctx context.Context) error {
		ranges, listErr = adminclient.ListRanges(ctx, r.Admin, []string{name})
		return listErr
	}})...)

	t := topic{summary: summarize(own, layout, storage, *seen), Tiers: tiered, id: own.TopicID}
	for _, p := range own.Partitions {
		id := adminclient.PartitionID{Topic: name, Partition: p.Partition}
		row := partition{MetadataResponseTopicPartition: p, State: t.Replication.Of(p.Partition), Start: -1, End: -1, Size: -1}
		if size, ok := storage.Sizes[id]; ok {
			row.Size = size
		}
		if start, end, err := ranges.Of(id); err == nil {
			row.Start, row.End = start, end
		}
		t.Records, t.Partial = t.Records+row.Records(), t.Partial || row.End < 0
		t.Rows = append(t.Rows, row)
	}
	if t.Partial && listErr == nil {
		r.Missing("Offsets", errors.New("some partitions have no leader that answers"))
	}
	return t, nil
}

// topicPage is the data of the template "topic".
type topicPage struct {
	topic
	Table  frame.Table[partition]
	Charts []frame.Chart
	// Silent has the brokers that the metadata calls in sync, but that have not answered.
	Silent map[int32]frame.BrokerState

	MayRead, MayDescribeCluster bool
}

func (p pages) describe(ctx context.Context, r *frame.Request) error {
	var seen traffic
	t, err := load(ctx, r, &seen, p.ratesPart(r, &seen))
	if err != nil {
		return err
	}
	data := topicPage{topic: t, Charts: frame.TrafficCharts(p.past.TopicThroughput(r.Identity(), t.Name)), MayRead: r.May(acl.Read, resource(t.Name))}
	data.Silent = r.StatesOfSilent(ctx, t.silentInSync(seen))
	data.MayDescribeCluster = r.May(acl.Describe, acl.TheCluster)
	data.Table = frame.NewTable(r, t.Rows, frame.TableSpec[partition]{Noun: "partition", Sort: "partition", Columns: append([]frame.Column[partition]{
		{Title: "Partition", Key: "partition", Compare: frame.By(func(p partition) int32 { return p.Partition })},
		{Title: "Leader", Key: "leader", Compare: frame.By(func(p partition) int32 { return p.Leader })},
		{Title: "Replicas", Key: "sync", Compare: frame.By(func(p partition) int { return len(p.ISR) - len(p.Replicas) })},
		{Title: "Replication", Class: "wide"},
		{Title: "Start offset", Numeric: true, Class: "wide"},
		{Title: "End offset", Numeric: true, Class: "wide"},
		{Title: "Records", Key: "records", Numeric: true, Compare: frame.By(partition.Records)},
		{Title: "Size", Key: "size", Numeric: true, Class: "wide", Compare: frame.By(func(p partition) int64 { return p.Size })},
	}, t.Tiers.columns()...)})
	page := frame.TopicPage(t.Name)
	page.Template, page.Data, page.Live = "topic", data, true
	page.Actions = []frame.Link{{Text: "Consumer groups", URL: frame.Query("groups", "topic", t.Name)}}
	writable := !t.Internal && t.Replication.Mirror == ""
	if r.MayChange(acl.Alter, resource(t.Name)) && writable {
		page.Actions = append(page.Actions, frame.Link{Text: "Add partitions", URL: frame.Path("topics", t.Name, "partitions")})
	}
	if r.MayChange(acl.Delete, resource(t.Name)) && writable {
		page.Actions = append(page.Actions, frame.Link{Text: "Empty", URL: frame.Path("topics", t.Name, "empty"), Class: "danger"})
	}
	if r.MayChange(acl.Delete, resource(t.Name)) && !t.Internal {
		page.Actions = append(page.Actions, frame.Link{Text: "Delete", URL: frame.Path("topics", t.Name, "delete"), Class: "danger"})
	}
	return r.Render(page)
}
