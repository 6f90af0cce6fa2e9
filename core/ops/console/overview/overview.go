// Package overview is the console's first page: the cluster's health, its brokers and its throughput.
package overview

import (
	"context"
	"embed"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/adminclient/health"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/timeseries"
)

//go:embed templates static
var files embed.FS

// Section returns the overview.
func Section(past *timeseries.History) frame.Section {
	return frame.Section{
		Name: "overview", Files: files, Nav: []frame.Link{{Text: "Overview", URL: "./"}},
		Routes: []frame.Route{
			{Path: "/{$}", Handle: func(ctx context.Context, r *frame.Request) error { return show(ctx, r, past) }},
			{Path: "/problems", Handle: listProblems},
		},
	}
}

// page is the data of the template.
type page struct {
	// Whole is set if the person may describe the cluster. Otherwise there are no disks and no rates.
	Whole            bool
	Health           verdict
	Brokers          frame.Table[broker]
	Live, Well       int // brokers that are not fenced; brokers that are shown as up
	Topics, Internal int
	Partitions       adminclient.Condition
	// Partial is set if there may be topics that the person may not describe. Hidden counts their partitions, if that is known.
	Partial bool
	Hidden  int
	Stored  int64 // by all replicas
	Now     timeseries.Rate
	Charts  []frame.Chart
	// Disks and Rates count the brokers that have contributed to Stored and to Now.
	Disks, Rates int
}

func show(ctx context.Context, r *frame.Request, past *timeseries.History) error {
	brokers, controller, err := adminclient.RegisteredBrokers(ctx, r.Local())
	if err != nil {
		return err
	}
	layout, err := adminclient.AskLayout(ctx, r.Local())
	if err != nil {
		return err
	}
	p := page{Whole: r.May(acl.Describe, acl.TheCluster), Live: len(layout.Live)}
	p.Hidden, p.Partial = layout.Hidden()
	var storage adminclient.Storage
	var traffic timeseries.Throughput
	var report health.Report
	parts := []frame.Part{r.Health(&report)}
	if p.Whole {
		parts = append(parts, frame.Part{What: "Disks", Ask: func(ctx context.Context) (err error) {
			storage, err = adminclient.AskStorage(ctx, r.Kafka, layout.Live, nil)
			return err
		}}, frame.Part{What: "Throughput", Ask: func(ctx context.Context) (err error) {
			traffic, err = past.Throughput(ctx, r.Identity())
			return err
		}})
	}
	if r.May(acl.DescribeConfigs, acl.TheCluster) {
		parts = append(parts, frame.Part{What: "Cordons", Ask: func(ctx context.Context) error { return adminclient.ReadCordons(ctx, r.Local(), brokers) }})
	}
	r.Gather(ctx, parts...)
	r.Absent("Throughput", traffic.Missing)
	if !r.Lacks("Health") {
		p.Health = inWords(report, p.Whole)
	}

	for _, t := range layout.Topics {
		if t.IsInternal {
			p.Internal++
		} else {
			p.Topics++
		}
		p.Partitions.Add(t.Partitions...)
	}
	for _, disk := range storage.Disks {
		p.Stored += disk.Logs
	}
	p.Now, p.Charts = traffic.Now, frame.TrafficCharts(traffic.Points)
	p.Disks, p.Rates = len(storage.Disks), len(traffic.Brokers)
	rows := brokerRows(brokers, controller, layout, storage, traffic)
	for i, b := range rows {
		rows[i].State = r.StateOf(b.Broker, report)
		if rows[i].State.Tone == "ok" {
			p.Well++
		}
	}
	p.Health.warnOfDisks(rows)
	p.Brokers = brokerTable(r, rows, p.Whole)
	return r.Render(frame.Page{Template: "overview", Title: "Overview", Live: true, Styles: []string{"overview.css"}, Data: p})
}
