package compare

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
)

//go:embed report.html
var reportPage string

func reportTemplate() *template.Template {
	return template.Must(template.New("report").Funcs(template.FuncMap{"percent": percent, "sentence": sentence}).Parse(reportPage))
}

func percent(share float64) template.CSS { return template.CSS(fmt.Sprintf("%.3f%%", 100*share)) }

var flagName = regexp.MustCompile(`\B--[a-z-]+`)

// sentence escapes a text, and keeps the browser from breaking a line within the name of a flag.
func sentence(text string) template.HTML {
	return template.HTML(flagName.ReplaceAllString(template.HTMLEscapeString(text), `<span class="flag">$0</span>`))
}

// report is what the page shows. All positions are fractions of the chart's width or height, so
// that it fits every screen.
type report struct {
	Title, Kind string
	Result      *Result
	Build       string
	Answer      answer
	Loads       []loadChart
	Notes       []string
	Legend      []lane
	Records     []barRow
	Waits       *strips // the outages among the figures for records
	Abilities   []ability
	Outages     *strips
	Failures    []drawnScenario
	HalfBroken  *questionTable
	LoadTable   *questionTable
	Latency     *plot
	Topics      []section
	Settings    []string
	Date, Took  string
	Data        template.JS
}

// section is one question with a bar for each figure.
type section struct {
	Topic string
	Rows  []barRow
}

type barRow struct {
	Label, Remarks string
	Bars           []bar
}

type bar struct {
	Series         int
	Name, Value    string
	Missing        bool
	End, Low, High float64
}

// strips show every trial of every kind of outage as a mark.
type strips struct {
	Ticks []tickMark
	Rows  []stripRow
}

type tickMark struct {
	At   float64
	Text string
}

type stripRow struct {
	Label, Remarks string
	Lanes          []lane
}

type lane struct {
	Series int
	Name   string
	Marks  []mark
	Median float64
	Value  string
}

type mark struct {
	At    float64
	Title string
}

// plot holds curves of latencies and their ranges.
type plot struct {
	Across, Up []tickMark
	Curves     []latencyCurve
}

type latencyCurve struct {
	Series     int
	Name       string
	Line, Band string // points in a 100 by 100 drawing
}

// PrintHTML writes a self-contained page: the answer, charts and the data itself.
func (r *Result) PrintHTML(w io.Writer) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	findings := judge(r)
	page := report{
		Title: enumerate(r.labels(commits)), Kind: "quick run", Result: r, Notes: r.notes(),
		Build: r.build(), Answer: r.answer(findings), Loads: r.loadCharts(findings),
		Waits: r.strips(findings, records), Abilities: r.abilities(), Outages: r.strips(findings, outages),
		Failures: r.failures(findings), HalfBroken: r.questionTable(findings, halfBroken), LoadTable: r.questionTable(findings, byLoad),
		Latency: r.latencies(), Settings: r.settings(),
		Date: r.Began.Format(time.DateOnly), Took: r.Took.Round(time.Second).String(),
		Data: template.JS(data), //nolint:gosec // json.Marshal escapes what would end the script
	}
	switch {
	case r.Full:
		page.Kind = "full run"
	case r.Focused:
		page.Kind = "focused run"
	case r.Cluster != nil:
		page.Kind = "run on an existing cluster"
	}
	for c := range r.Contenders {
		page.Legend = append(page.Legend, lane{Series: c, Name: r.label(c)})
	}
	if isr := len(r.Contenders); len(findings) > 0 && findings[0].Topic == records {
		page.Legend = append(page.Legend, lane{Series: r.series(isr), Name: r.label(isr) + " (in-sync replicas)"})
	}
	for _, f := range findings {
		if f.isOutage() || f.Topic == partial || f.Topic == halfBroken || f.Topic == byLoad {
			continue // they have their own charts
		}
		if f.Topic == records {
			page.Records = append(page.Records, f.bars(r))
			continue
		}
		if len(page.Topics) == 0 || page.Topics[len(page.Topics)-1].Topic != f.Topic {
			page.Topics = append(page.Topics, section{Topic: f.Topic})
		}
		last := &page.Topics[len(page.Topics)-1]
		last.Rows = append(last.Rows, f.bars(r))
	}
	return reportTemplate().Execute(w, page)
}

// series returns the number of a column's colour and shape. In-sync replicas look the same in every report.
func (r *Result) series(column int) int {
	if column == len(r.Contenders) {
		return maxContenders
	}
	return column
}

func (f Finding) bars(r *Result) barRow {
	row, largest := barRow{Label: f.Label, Remarks: f.remarks(r)}, 0.0
	for _, e := range f.Estimates {
		largest = max(largest, e.High)
	}
	if r.isDelayed(f.Measure) {
		row.Remarks = strings.TrimPrefix(row.Remarks+"; "+f.roundTrips(r), "; ")
	}
	for c, e := range f.Estimates {
		b := bar{Series: r.series(c), Name: r.label(c), Value: f.value(e.Median), Missing: e.Count == 0}
		if largest > 0 {
			b.End, b.Low, b.High = e.Median/largest, e.Low/largest, e.High/largest
		}
		row.Bars = append(row.Bars, b)
	}
	return row
}

// strips returns the outages of a question, or nil if none was measured.
func (r *Result) strips(findings []Finding, question string) *strips {
	var s strips
	longest := 0.0
	findings = slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return f.Topic != question || !f.isOutage() })
	for _, f := range findings {
		for c := range f.Estimates {
			longest = max(longest, slices.Max(append(r.values(f.Key, c), 0)))
		}
	}
	if longest == 0 {
		return nil
	}
	s.Ticks, longest = ticks(longest)
	for _, f := range findings {
		row := stripRow{Label: f.Label, Remarks: f.remarks(r)}
		for c := range f.Estimates {
			values := r.values(f.Key, c)
			l := lane{Series: r.series(c), Name: r.label(c), Value: "–"}
			for _, v := range values {
				l.Marks = append(l.Marks, mark{v / longest, f.value(v)})
			}
			if len(values) > 0 {
				l.Median, l.Value = median(values)/longest, f.value(median(values))
			}
			row.Lanes = append(row.Lanes, l)
		}
		s.Rows = append(s.Rows, row)
	}
	return &s
}

// latencies returns nil if no commit was measured.
func (r *Result) latencies() *plot {
	estimates, longest := make([][]Estimate, len(r.Contenders)), 0.0
	for c := range r.Contenders {
		for _, p := range curve {
			if values := r.values(p.key(), c); len(values) > 0 {
				e := estimate(values)
				estimates[c], longest = append(estimates[c], e), max(longest, e.High)
			}
		}
	}
	if longest == 0 {
		return nil
	}
	l := &plot{}
	l.Up, longest = ticks(longest)
	across := func(i int) float64 { return float64(i) / float64(len(curve)-1) }
	for i, p := range curve {
		l.Across = append(l.Across, tickMark{across(i), fmt.Sprint(float64(p))})
	}
	for c, points := range estimates {
		if len(points) == len(curve) {
			l.draw(c, r.label(c), points, func(v float64) float64 { return v / longest })
		}
	}
	return l
}

// draw adds a curve with one point for each of the marks in Across. up gives a value's share of the height.
func (p *plot) draw(series int, name string, points []Estimate, up func(float64) float64) {
	var line, low, high []string
	for i, e := range points {
		if e.Count == 0 {
			continue
		}
		at := func(v float64) string { return fmt.Sprintf("%.2f,%.2f", 100*p.Across[i].At, 100*(1-up(v))) }
		line = append(line, at(e.Median))
		low = append(low, at(e.Low))
		high = append(high, at(e.High))
	}
	if len(line) == 0 {
		return
	}
	slices.Reverse(low)
	p.Curves = append(p.Curves, latencyCurve{series, name, strings.Join(line, " "), strings.Join(append(high, low...), " ")})
}

// ticks returns the tick marks and the end of an axis that covers largest.
func ticks(largest float64) (marks []tickMark, end float64) {
	step := math.Pow(10, math.Floor(math.Log10(largest))) / 5
	for _, coarser := range []float64{1.25, 2, 2, 2} { // 0.2, 0.25, 0.5, 1, 2
		if largest/step <= 5 {
			break
		}
		step *= coarser
	}
	end = step * math.Ceil(largest/step)
	for n := 0; float64(n)*step <= end*1.0001; n++ {
		marks = append(marks, tickMark{float64(n) * step / end, fmt.Sprint(math.Round(float64(n)*step*1e6) / 1e6)})
	}
	return marks, end
}

// settings lists the settings in which contenders differ.
func (r *Result) settings() (out []string) {
	if r.Cluster != nil {
		return nil // they are in the nodes' config files
	}
	for _, c := range r.Contenders {
		facts := []string{fmt.Sprintf("%s: %s %s", c.Label, c.Backend, c.Version), fmt.Sprintf("SHA-256 %.12s…", c.SHA256)}
		if c.InProcess {
			facts = append(facts, "in-process")
		}
		if len(c.Options) == 0 {
			facts = append(facts, "default settings")
		}
		for _, name := range slices.Sorted(maps.Keys(c.Options)) {
			facts = append(facts, fmt.Sprintf("%s = %v", name, c.Options[name]))
		}
		out = append(out, strings.Join(facts, ", "))
	}
	return out
}
