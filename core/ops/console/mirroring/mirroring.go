// Package mirroring is the console's pages about mirrors. They change nothing: a cut-over is done with quorate mirror.
package mirroring

import (
	"context"
	"embed"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/adminclient"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

//go:embed templates
var files embed.FS

// shownProblems is how many notices of each kind a page has.
const shownProblems = 10

// Section returns the pages about mirrors.
func Section() frame.Section {
	return frame.Section{
		Name: "mirroring", Files: files, Nav: []frame.Link{{Text: "Mirrors", URL: "mirrors"}},
		Routes: []frame.Route{
			{Path: "/mirrors", DescribesCluster: true, Handle: list},
			{Path: "/mirrors/{source}", DescribesCluster: true, Handle: describe},
		},
	}
}

func list(ctx context.Context, r *frame.Request) error {
	all, err := mirrors.Describe.Do(ctx, r.Local(), mirrors.Query{})
	if err != nil {
		return err
	}
	table := frame.NewTable(r, all, progressSpec("Source", "Topics", func(m mirrors.Status) (string, mirrors.Progress) { return m.Source, m.Progress }))
	return r.Render(frame.Page{Template: "list", Title: "Mirrors", Data: table, Live: true})
}

// progressSpec describes a table with a name, a count, and the cells of the template "progress".
func progressSpec[Row any](title, count string, of func(Row) (string, mirrors.Progress)) frame.TableSpec[Row] {
	name := func(row Row) string { name, _ := of(row); return name }
	progress := func(row Row) mirrors.Progress { _, p := of(row); return p }
	return frame.TableSpec[Row]{Noun: strings.ToLower(title), Sort: "name", Text: name, Columns: []frame.Column[Row]{
		{Title: title, Key: "name", Compare: frame.By(name)},
		{Title: count, Numeric: true, Class: "wide"},
		{Title: "State", Key: "state", Compare: frame.By(func(row Row) mirrors.State { return progress(row).State })},
		{Title: "Lag", Key: "lag", Numeric: true, Compare: frame.By(func(row Row) int64 { return progress(row).Lag })},
		{Title: "Copying", Numeric: true, Class: "wide"},
		{Title: "Time left", Numeric: true, Class: "wide"},
	}}
}

// mirrorPage is the data of the template "mirror".
type mirrorPage struct {
	mirrors.Status
	Scope           string
	Warnings, Notes []string
	TopicTable      frame.Table[mirrors.Topic]
	GroupTable      frame.Table[mirrors.Group]
}

func describe(ctx context.Context, r *frame.Request) error {
	all, err := mirrors.Describe.Do(ctx, r.Local(), mirrors.Query{})
	if err != nil {
		return err
	}
	at := slices.IndexFunc(all, func(m mirrors.Status) bool { return m.Source == r.Name("source") })
	if at < 0 {
		return frame.Errorf(http.StatusNotFound, "the cluster has no mirror %q", r.Name("source"))
	}
	m, groupName := all[at], func(g mirrors.Group) string { return g.Name }
	notes := m.Obstacles(func(p mirrors.Partition) bool { return p.State == mirrors.Following })
	for _, s := range m.Skipped {
		notes = append(notes, fmt.Sprintf("The %s %s is not copied: %s", s.Kind, s.Name, s.Reason))
	}
	data := mirrorPage{
		Status: m, Scope: adminclient.MirrorScope(m), Notes: firstOf(notes),
		Warnings:   firstOf(append(m.Obstacles(func(p mirrors.Partition) bool { return p.State != mirrors.Following }), m.Problems...)),
		TopicTable: frame.NewTable(r, m.Topics, progressSpec("Topic", "Partitions", func(t mirrors.Topic) (string, mirrors.Progress) { return t.Name, t.Progress })),
		GroupTable: frame.NewTable(r, m.Groups, frame.TableSpec[mirrors.Group]{Noun: "group", Sort: "name", Prefix: "groups-", Columns: []frame.Column[mirrors.Group]{
			{Title: "Group", Key: "name", Compare: frame.By(groupName)},
			{Title: "Offsets", Key: "state", Compare: frame.By(func(g mirrors.Group) mirrors.GroupState { return g.State })},
			{Title: "Note"},
		}}),
	}
	return r.Render(frame.Page{Template: "mirror", Title: m.Source, Crumbs: []frame.Link{{Text: "Mirrors", URL: "mirrors"}}, Data: data, Live: true})
}

func firstOf(lines []string) []string {
	if len(lines) <= shownProblems {
		return lines
	}
	return append(lines[:shownProblems], fmt.Sprintf("quorate mirror status lists %d more", len(lines)-shownProblems))
}
