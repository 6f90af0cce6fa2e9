package consensus

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/core/ops/httpserver"
	"github.com/quorate/quorate/core/ops/timeseries"
)

// pluginRow is a plugin process.
type pluginRow struct {
	Node                  int32
	Backend, Version, Use string
	Badge                 badge
	httpserver.PluginStatus
}

func pluginsTable(r *frame.Request, all nodes) frame.Table[pluginRow] {
	var rows []pluginRow
	for id, n := range all.answered {
		for _, b := range n.Log.Backends {
			use := "metadata log"
			if b.Use != httpserver.CurrentBackend {
				use = b.Use + " " + use
			}
			rows = append(rows, pluginRow{id, humanize.Backend(b.Name, b.Plugin.Name), b.Version, use, pluginBadge(b.Plugin), b.Plugin})
		}
		for _, b := range n.Topics.Backends {
			rows = append(rows, pluginRow{id, humanize.Backend(b.Name, b.Plugin.Name), b.Version, "topics", pluginBadge(b.Plugin), b.Plugin})
		}
	}
	return frame.NewTable(r, rows, frame.TableSpec[pluginRow]{Noun: "plugin", Prefix: "plugins-", Sort: "node", Columns: []frame.Column[pluginRow]{
		{Title: "Node", Key: "node", Compare: frame.By(func(p pluginRow) int32 { return p.Node })},
		{Title: "Backend", Key: "backend", Compare: frame.By(func(p pluginRow) string { return p.Backend })},
		{Title: "Keeps", Key: "use", Compare: frame.By(func(p pluginRow) string { return p.Use })},
		{Title: "State", Key: "state", Compare: frame.By(func(p pluginRow) string { return p.Badge.Text })},
		{Title: "Since", Class: "wide"},
		{Title: "Restarts", Key: "restarts", Numeric: true, Compare: frame.By(func(p pluginRow) int { return p.Restarts })},
		{Title: "Commit p50", Numeric: true, Class: "wide"},
		{Title: "Commit p99", Key: "commit", Numeric: true, Class: "wide", Compare: frame.By(func(p pluginRow) float64 { return p.CommitP99 })},
	}})
}

func pluginBadge(p httpserver.PluginStatus) badge {
	switch {
	case p.CrashLoop:
		return badge{"crash loop", "bad"}
	case p.KeepsFailing:
		return badge{"keeps failing", "bad"}
	case p.StoreProblem != "":
		return badge{diagnosis.StoreState(p.StoreProblemKind), "bad"}
	case p.State == "running":
		return badge{p.State, "ok"}
	case p.State == "starting" || p.State == "slow":
		return badge{p.State, "warn"}
	}
	return badge{p.State, "bad"}
}

const (
	latestEvents = 5
	shownEvents  = 50
	// shownLogletElections keeps the loss of one node, which leads many loglets, from filling the list.
	shownLogletElections = 16
)

type eventRow struct {
	Time         time.Time
	Kind         badge
	Text, Detail string
}

func describeEvents(events []timeseries.Event) (rows []eventRow) {
	ofLoglets := 0
	for _, e := range events {
		row := eventRow{Time: e.Time, Kind: badge{Text: "election"}, Detail: fmt.Sprintf("%s, term %d", e.Backend, e.Term)}
		switch e.Kind {
		case timeseries.Election:
			row.Text = fmt.Sprintf("Node %d leads the metadata log", e.Broker)
		case timeseries.LogletElection:
			ofLoglets++
			if ofLoglets > shownLogletElections {
				continue
			}
			row.Text = fmt.Sprintf("Node %d leads loglet %d", e.Broker, e.Loglet)
		case timeseries.Switch:
			row.Kind, row.Detail = badge{"switch", "info"}, fmt.Sprintf("generation %d", e.Generation)
			row.Text = fmt.Sprintf("The metadata log moved from %s to %s", e.Detail, e.Backend)
		case timeseries.Restart:
			use := "the metadata log"
			if e.Topics {
				use = "topics"
			}
			row.Kind, row.Detail = badge{"restart", "warn"}, e.Detail
			row.Text = fmt.Sprintf("Node %d restarted %s for %s", e.Broker, e.Backend, use)
		default: // of a newer release
			continue
		}
		if rows = append(rows, row); len(rows) == shownEvents {
			break
		}
	}
	return rows
}
