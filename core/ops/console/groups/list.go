package groups

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/protocol/grouplag"
)

// listedTopics is how many of a group's topics its row names.
const listedTopics = 3

type groupRow struct {
	Name, State string
	Share       bool
	Members     int
	Topics      []string
	Lag         grouplag.Lag
	Known       bool // its coordinator has reported its members and offsets
}

// FirstTopics returns the topics that the row names.
func (g groupRow) FirstTopics() []string { return g.Topics[:min(len(g.Topics), listedTopics)] }

// MoreTopics returns the number of the others.
func (g groupRow) MoreTopics() int { return len(g.Topics) - len(g.FirstTopics()) }

// text is what the filter searches.
func (g groupRow) text() string {
	text := g.Name + " " + g.State + " " + strings.Join(g.Topics, " ")
	if g.Share {
		text += " share"
	}
	return text
}

func (s section) list(ctx context.Context, r *frame.Request) error {
	var listed kadm.ListedGroups
	asked := make(chan struct{})
	go func() {
		defer close(asked)
		r.Gather(ctx, frame.Part{What: "Groups", Ask: func(ctx context.Context) (err error) {
			listed, err = r.Admin.ListGroups(ctx)
			return err
		}})
	}()
	lags := s.lags(ctx, r)
	<-asked
	noteCoordinators(r, "Groups", settings.OffsetsTopic)

	topic, sources := r.Value("topic"), []string{"Groups"}
	if topic != "" {
		sources = append(sources, "Lag") // it says which topics a group reads
	}
	var rows []groupRow
	for _, name := range slices.Sorted(maps.Keys(listed)) {
		g, known := lags[name]
		row := groupRow{Name: name, State: listed[name].State, Share: listed[name].ProtocolType == "share", Members: g.Members, Lag: g.Lag, Known: known}
		for _, t := range g.Topics {
			row.Topics = append(row.Topics, t.Topic)
			if t.Topic == topic {
				row.Lag = t.Lag
			}
		}
		if topic == "" || slices.Contains(row.Topics, topic) {
			rows = append(rows, row)
		}
	}
	table := frame.NewTable(r, rows, frame.TableSpec[groupRow]{
		Noun: "group", Sort: "-lag", From: sources,
		Text: groupRow.text,
		Columns: []frame.Column[groupRow]{
			{Title: "Group", Key: "name", Compare: frame.By(func(g groupRow) string { return g.Name })},
			{Title: "State", Key: "state", Class: "wide", Compare: frame.By(func(g groupRow) string { return g.State })},
			{Title: "Members", Key: "members", Class: "wide", Numeric: true, Compare: frame.By(func(g groupRow) int { return g.Members })},
			{Title: "Topics", Class: "wide"},
			{Title: "Lag", Key: "lag", Numeric: true, Compare: frame.By(func(g groupRow) int64 { return g.Lag.Records })},
			{Title: "Behind by", Key: "age", Numeric: true, Compare: frame.By(func(g groupRow) time.Duration { return g.Lag.Age })},
		},
	})
	return r.Render(frame.Page{Template: "groups", Title: "Groups", Live: true, Styles: []string{"groups.css"}, Data: struct {
		Table frame.Table[groupRow]
		Topic string
	}{table, topic}})
}
