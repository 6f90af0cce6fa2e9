package topics

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/logletstatus"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/timeseries"
)

// summary is a topic in a few figures.
type summary struct {
	adminclient.Condition
	timeseries.Rate
	Name        string
	Internal    bool
	Replicas    int
	Replication logletstatus.Topic
	Size        int64 // of one copy; -1 if it is not known
	Unsized     bool  // Size lacks some partitions
	// Unconfirmed counts the partitions with an in-sync replica on a broker that has not answered. Without a majority,
	// the metadata keeps calling it in sync.
	Unconfirmed int
}

// traffic is what the brokers have said about their topics just now.
type traffic struct {
	rates  map[string]timeseries.Rate
	silent map[int32]bool // the brokers that have not answered
}

// SizeText formats the size, or as much of it as is known.
func (s summary) SizeText() string {
	if s.Unsized && s.Size >= 0 {
		return "≥ " + frame.FormatBytes(s.Size)
	}
	return frame.FormatBytes(s.Size)
}

func summarize(t kmsg.MetadataResponseTopic, layout adminclient.Layout, storage adminclient.Storage, seen traffic) summary {
	s := summary{Name: *t.Topic, Internal: t.IsInternal, Rate: seen.rates[*t.Topic], Replication: layout.Replication.Topics[*t.Topic], Size: -1}
	s.Add(t.Partitions...)
	for _, p := range t.Partitions {
		s.Replicas = max(s.Replicas, len(p.Replicas))
		if slices.ContainsFunc(p.ISR, func(id int32) bool { return seen.silent[id] }) {
			s.Unconfirmed++
		}
		if size, ok := storage.Sizes[adminclient.PartitionID{Topic: s.Name, Partition: p.Partition}]; ok {
			s.Size = max(s.Size, 0) + size
		} else {
			s.Unsized = true
		}
	}
	return s
}

// sizesPart asks for the sizes of the given partitions, or of all, if the person may see them.
func sizesPart(r *frame.Request, layout adminclient.Layout, only []kmsg.DescribeLogDirsRequestTopic, into *adminclient.Storage) frame.Part {
	return frame.Part{What: "Sizes", Ask: func(ctx context.Context) (err error) {
		if r.May(acl.Describe, acl.TheCluster) {
			*into, err = adminclient.AskStorage(ctx, r.Kafka, layout.Live, only)
		}
		return err
	}}
}

func (p pages) ratesPart(r *frame.Request, into *traffic) frame.Part {
	return frame.Part{What: "Rates", Ask: func(ctx context.Context) error {
		rates, missing := p.past.TopicRates(ctx, r.Identity())
		*into = traffic{rates, map[int32]bool{}}
		for _, absent := range missing {
			into.silent[absent.Broker] = true
		}
		r.Absent("Rates", missing)
		return nil
	}}
}

// listPage is the data of the template "list".
type listPage struct {
	Table        frame.Table[summary]
	Internal     int // how many topics are internal
	ShowInternal bool
	Toggle       string // the URL that shows or hides them
	MayCreate    bool
	ShowSizes    bool
}

func (p pages) list(ctx context.Context, r *frame.Request) error {
	layout, err := adminclient.AskLayout(ctx, r.Local())
	if err != nil {
		return err
	}
	var storage adminclient.Storage
	var seen traffic
	r.Gather(ctx, sizesPart(r, layout, nil, &storage), p.ratesPart(r, &seen))

	data := listPage{
		ShowInternal: r.Value("internal") != "", Toggle: r.Self("internal", "1", "page", ""),
		MayCreate: mayCreate(r), ShowSizes: r.May(acl.Describe, acl.TheCluster),
	}
	if data.ShowInternal {
		data.Toggle = r.Self("internal", "", "page", "")
	}
	var rows []summary
	for _, t := range layout.Topics {
		if t.IsInternal {
			data.Internal++
		}
		if !t.IsInternal || data.ShowInternal {
			rows = append(rows, summarize(t, layout, storage, seen))
		}
	}
	data.Table = frame.NewTable(r, rows, listSpec(data.ShowSizes))
	page := frame.Page{Template: "list", Title: "Topics", Live: true, Data: data}
	if data.MayCreate {
		page.Actions = []frame.Link{{Text: "Create topic", URL: "new-topic", Class: "primary"}}
	}
	return r.Render(page)
}

func listSpec(withSizes bool) frame.TableSpec[summary] {
	columns := []frame.Column[summary]{
		{Title: "Topic", Key: "name", Compare: frame.By(func(s summary) string { return s.Name })},
		{Title: "State", Key: "state", Compare: frame.By(func(s summary) int64 { return -(int64(s.Offline)<<32 + int64(s.UnderReplicated+s.Unconfirmed)) })},
		{Title: "Replication", Key: "replication", Class: "wide", Compare: frame.By(func(s summary) string { return s.Replication.Mechanism() })},
		{Title: "Partitions", Key: "partitions", Numeric: true, Class: "wide", Compare: frame.By(func(s summary) int { return s.Partitions })},
		{Title: "Records/s", Key: "records", Numeric: true, Class: "wide", Compare: frame.By(func(s summary) float64 { return s.RecordsIn })},
		{Title: "Produced", Key: "produced", Numeric: true, Class: "wide", Compare: frame.By(func(s summary) float64 { return s.BytesIn })},
		{Title: "Consumed", Key: "consumed", Numeric: true, Class: "wide", Compare: frame.By(func(s summary) float64 { return s.BytesOut })},
	}
	if withSizes {
		columns = append(columns, frame.Column[summary]{Title: "Size", Key: "size", Numeric: true, Compare: frame.By(func(s summary) int64 { return s.Size })})
	}
	return frame.TableSpec[summary]{Noun: "topic", Sort: "name", Columns: columns, Text: func(s summary) string { return s.Name }}
}
