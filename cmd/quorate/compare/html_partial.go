package compare

import (
	"math"
	"slices"
	"strings"
)

// drawnScenario is a scenario on the page: a drawing of its network, and its figures.
type drawnScenario struct {
	Name, Description string
	Replicas          []drawnReplica
	Links             []drawnLink
	Rows              []failureRow
}

// drawnReplica is a point in a 100 by 100 drawing.
type drawnReplica struct {
	X, Y   int
	Letter string
}

type drawnLink struct {
	From, To drawnReplica
	Works    bool
}

type failureRow struct {
	Label, Remarks string
	Cells          []failureCell
}

type failureCell struct{ Median, Range string }

// failures returns the scenarios that have findings.
func (r *Result) failures(findings []Finding) (out []drawnScenario) {
	for _, s := range scenarios {
		page := drawnScenario{Name: s.name, Description: s.description}
		page.Replicas, page.Links = s.drawing()
		for _, f := range s.findings(findings) {
			page.Rows = append(page.Rows, f.row(r))
		}
		if len(page.Rows) > 0 {
			out = append(out, page)
		}
	}
	return out
}

// row returns a finding as a row of a table.
func (f Finding) row(r *Result) failureRow {
	row := failureRow{Label: f.Label, Remarks: f.remarks(r)}
	for _, e := range f.Estimates {
		median, spread, _ := strings.Cut(strings.TrimSuffix(f.cell(e), ")"), " (")
		row.Cells = append(row.Cells, failureCell{median, spread})
	}
	return row
}

// questionTable has the figures of a question that has no bars.
type questionTable struct {
	Question string
	Columns  []string
	Rows     []failureRow
}

// questionTable returns nil if the question has no findings.
func (r *Result) questionTable(findings []Finding, question string) *questionTable {
	t := &questionTable{Question: question, Columns: r.labels(question)}
	for _, f := range findings {
		if f.Topic == question {
			t.Rows = append(t.Rows, f.row(r))
		}
	}
	if t.Rows == nil {
		return nil
	}
	return t
}

// drawing places the replicas on a circle, with the hub at the top and the leader to its left.
func (s scenario) drawing() (replicas []drawnReplica, links []drawnLink) {
	const hub, leader = 1, 2
	works := s.topology(leader, hub)
	for _, id := range replicaIDs(s.members) {
		sin, cos := math.Sincos(2 * math.Pi * float64(id-1) / float64(s.members))
		replica := drawnReplica{X: 50 - int(38*sin), Y: 52 - int(38*cos), Letter: map[uint64]string{hub: "H", leader: "L"}[id]}
		for n, earlier := range replicas {
			links = append(links, drawnLink{earlier, replica, works(uint64(n+1), id)})
		}
		replicas = append(replicas, replica)
	}
	return replicas, links
}

// findings returns those findings that are about the scenario.
func (s scenario) findings(all []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return !strings.HasPrefix(f.Key, s.measure("")) })
}
