package overview

import (
	"cmp"
	"context"
	"slices"

	"github.com/quorate/quorate/core/adminclient/health"
	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/ops/console/frame"
)

type problemRow struct{ Rule, Title, Text string }

// uncheckedRow is the rules that lack facts for the same reason.
type uncheckedRow struct {
	Why   string
	Rules []string
}

// problemsPage is the data of the template "problems".
type problemsPage struct {
	Table     frame.Table[problemRow]
	Unchecked []uncheckedRow // these are not problems
	Whole     bool
}

// listProblems shows all the problems, of which the overview has room for only a few.
func listProblems(ctx context.Context, r *frame.Request) error {
	var report health.Report
	r.Gather(ctx, r.Health(&report))
	p := problemsPage{Whole: r.May(acl.Describe, acl.TheCluster)}
	var rows []problemRow
	for _, f := range report.Findings {
		p.noteUnchecked(f)
		if !isShown(f, p.Whole) {
			continue
		}
		title := cmp.Or(titles()[f.Rule], f.Rule)
		for _, text := range f.Problems {
			rows = append(rows, problemRow{f.Rule, title, text})
		}
	}
	p.Table = frame.NewTable(r, rows, frame.TableSpec[problemRow]{
		Noun: "problem", From: []string{"Health"}, Stacked: true,
		Text:    func(p problemRow) string { return p.Rule + " " + p.Title + " " + p.Text },
		Only:    func(p problemRow) string { return p.Rule },
		Columns: []frame.Column[problemRow]{{Title: "Finding"}, {Title: "Problem"}, {Title: "Rule", Class: "wide"}},
	})
	return r.Render(frame.Page{Template: "problems", Title: "Problems", Crumbs: []frame.Link{{Text: "Overview", URL: "./"}}, Live: true, Data: p})
}

// noteUnchecked leaves out a missing permission, which the page names once.
func (p *problemsPage) noteUnchecked(f health.Finding) {
	if f.Unchecked == "" || f.Unchecked == health.NeedsPermission {
		return
	}
	at := slices.IndexFunc(p.Unchecked, func(u uncheckedRow) bool { return u.Why == f.Unchecked })
	if at < 0 {
		at = len(p.Unchecked)
		p.Unchecked = append(p.Unchecked, uncheckedRow{Why: f.Unchecked})
	}
	p.Unchecked[at].Rules = append(p.Unchecked[at].Rules, f.Rule)
}
