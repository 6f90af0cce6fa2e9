package conformance

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"html/template"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// resultJSON is the JSON form of a Result.
type resultJSON struct {
	Number   int                `json:"number"`
	Name     string             `json:"name"`
	Level    int                `json:"level"`
	Rules    []string           `json:"rules"`
	Status   string             `json:"status"`            // "passed", "failed", "not_run" or "not_applicable"
	NotRun   string             `json:"not_run,omitempty"` // why
	Seconds  float64            `json:"seconds"`
	Findings []Finding          `json:"findings,omitempty"`
	Figures  map[string]float64 `json:"figures,omitempty"`
	Times    []Timed            `json:"times,omitempty"`
	// LastWords holds the plugins' last errors on stderr.
	LastWords []string `json:"last_words,omitempty"`
	Timeline  []Event  `json:"timeline,omitempty"`
	Repeat    string   `json:"repeat,omitempty"`
}

func (r Result) json() resultJSON {
	out := resultJSON{
		Number: r.Case.Number, Name: r.Case.Name, Level: r.Case.Level, Rules: r.Case.Rules, Status: "passed",
		NotRun: r.Skipped, Seconds: r.Duration.Seconds(), Findings: r.Findings, Figures: r.Figures, LastWords: r.LastWords,
		Timeline: r.Timeline, Repeat: r.Repeat, Times: r.Times,
	}
	switch {
	case r.NotApplicable():
		out.Status = "not_applicable"
	case r.Skipped != "":
		out.Status = "not_run"
	case r.Failed():
		out.Status = "failed"
	}
	return out
}

// reportJSON is the JSON form of a Report. Fields may be added but never removed.
type reportJSON struct {
	Backend  string       `json:"backend"`
	Version  string       `json:"version"`
	Contract string       `json:"contract"`
	SHA256   string       `json:"sha256"`
	Front    string       `json:"front"`
	Level    int          `json:"level"`
	Quick    bool         `json:"quick"`
	Seed     uint64       `json:"seed"`
	Passed   bool         `json:"passed"`
	Partial  bool         `json:"partial"` // not every case of the level was selected
	Started  time.Time    `json:"started"`
	Finished time.Time    `json:"finished"`
	Carried  Carried      `json:"carried"` // maximum sizes in the cases that passed
	Rules    []RuleResult `json:"rules"`
	Cases    []resultJSON `json:"cases"`
	Topics   topicsJSON   `json:"topics"`

	NotOffered []string `json:"not_offered,omitempty"`
	KitVersion int      `json:"kit_version"`
	NotShown   []string `json:"not_shown"`
	Verdict    string   `json:"verdict"`
}

// topicsJSON is the verdict "can carry topics". Its rules and cases are apart from those of the levels, which scripts
// may expect to be unbroken whenever a run has passed.
type topicsJSON struct {
	TopicsVerdict
	Rules []RuleResult `json:"rules,omitempty"`
	Cases []resultJSON `json:"cases,omitempty"`
}

// WriteJSON writes the report as JSON.
func (r *Report) WriteJSON(w io.Writer) error {
	out := reportJSON{
		Backend: r.Backend, Version: r.Version, Contract: r.Contract, SHA256: r.SHA256, Front: r.Front, Level: r.Level, Quick: r.Quick, Seed: r.Seed,
		Passed: r.Passed(), Partial: r.Partial, Started: r.Started.UTC(), Finished: r.Finished.UTC(), Carried: r.Carried(), Rules: r.Rules(), Cases: []resultJSON{},
		Topics: topicsJSON{TopicsVerdict: r.CarriesTopics(), Rules: r.TopicRules()}, NotOffered: r.notOffered(),
		KitVersion: Version, NotShown: r.NotShown(), Verdict: r.Verdict(),
	}
	for _, one := range r.Results {
		out.Cases = append(out.Cases, one.json())
	}
	for _, one := range r.TopicResults {
		out.Topics.Cases = append(out.Topics.Cases, one.json())
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(out)
}

type junitSuites struct {
	XMLName  xml.Name   `xml:"testsuites"`
	Name     string     `xml:"name,attr"`
	Tests    int        `xml:"tests,attr"`
	Failures int        `xml:"failures,attr"`
	Errors   int        `xml:"errors,attr"`
	Seconds  float64    `xml:"time,attr"`
	Suite    junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	Name       string          `xml:"name,attr"`
	Tests      int             `xml:"tests,attr"`
	Failures   int             `xml:"failures,attr"`
	Errors     int             `xml:"errors,attr"`
	Skipped    int             `xml:"skipped,attr"`
	Seconds    float64         `xml:"time,attr"`
	Timestamp  string          `xml:"timestamp,attr"`
	Properties []junitProperty `xml:"properties>property"`
	Cases      []junitCase     `xml:"testcase"`
}

type junitProperty struct {
	Name  string `xml:"name,attr"`
	Value string `xml:"value,attr"`
}

// junitCase has at most one failure regardless of the number of findings, as JUnit parsers expect.
type junitCase struct {
	Name    string     `xml:"name,attr"`
	Class   string     `xml:"classname,attr"`
	Seconds float64    `xml:"time,attr"`
	Failure *junitNote `xml:"failure"`
	Skipped *junitNote `xml:"skipped"`
	Out     string     `xml:"system-out,omitempty"`
}

type junitNote struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr,omitempty"`
	Text    string `xml:",chardata"`
}

// WriteJUnit writes the report as JUnit XML for CI systems. A failure's type lists the violated rules.
func (r *Report) WriteJUnit(w io.Writer) error {
	suite := junitSuite{
		Name: r.Backend + " " + r.Version, Tests: len(r.Results) + len(r.TopicResults), Seconds: r.Finished.Sub(r.Started).Seconds(),
		Timestamp: r.Started.UTC().Format("2006-01-02T15:04:05"),
		Properties: []junitProperty{
			{"backend", r.Backend},
			{"version", r.Version},
			{"contract", r.Contract},
			{"sha256", r.SHA256},
			{"front", r.Front},
			{"level", fmt.Sprint(r.Level)},
			{"quick", fmt.Sprint(r.Quick)},
			{"seed", fmt.Sprint(r.Seed)},
			{"can carry topics", r.CarriesTopics().String()},
		},
	}
	if names := r.notOffered(); len(names) > 0 {
		suite.Properties = append(suite.Properties, junitProperty{"not offered", strings.Join(names, ", ")})
	}
	for _, rule := range r.Rules() {
		if rule.NotJudged != "" {
			suite.Properties = append(suite.Properties, junitProperty{"not judged: " + rule.Rule, rule.NotJudged})
		}
	}
	for _, one := range slices.Concat(r.Results, r.TopicResults) {
		c := one.junit(r.Backend)
		if c.Failure != nil && one.Case.Topics && !r.topicsRequired && r.Passed() {
			c.Failure, c.Skipped = nil, c.Failure // it must not fail the build of a backend that does not want the verdict
		}
		suite.Cases = append(suite.Cases, c)
		if c.Failure != nil {
			suite.Failures++
		}
		if c.Skipped != nil {
			suite.Skipped++
		}
	}
	if _, err := io.WriteString(w, xml.Header); err != nil {
		return err
	}
	enc := xml.NewEncoder(w)
	enc.Indent("", "  ")
	if err := enc.Encode(junitSuites{Name: "quorate plugin verify", Tests: suite.Tests, Failures: suite.Failures, Seconds: suite.Seconds, Suite: suite}); err != nil {
		return err
	}
	_, err := io.WriteString(w, "\n")
	return err
}

func (r Result) junit(backend string) junitCase {
	c := junitCase{Name: r.Case.String(), Class: fmt.Sprintf("%s.level%d", backend, r.Case.Level), Seconds: r.Duration.Seconds()}
	if r.Case.Topics {
		c.Class = backend + ".topics"
	}
	if r.Failed() {
		var lines []string
		for _, f := range r.Findings {
			lines = append(lines, f.Rule+": "+f.What)
		}
		lines = append(lines, stateRules(r.BrokenRules())...)
		for _, words := range r.LastWords {
			lines = append(lines, "stderr of "+words)
		}
		for _, e := range r.Timeline {
			lines = append(lines, e.String())
		}
		if r.Repeat != "" {
			lines = append(lines, "repeat it: "+r.Repeat)
		}
		c.Failure = &junitNote{Message: lines[0], Type: cmp.Or(strings.Join(r.BrokenRules(), " "), startRule), Text: strings.Join(lines, "\n")}
	}
	if r.wasNotSetUp() {
		c.Failure = &junitNote{Message: r.Skipped, Type: "not set up"}
	} else if r.Skipped != "" {
		c.Skipped = &junitNote{Message: r.Skipped}
	}
	for _, t := range r.Times {
		c.Out += fmt.Sprintf("%s: %s\n", t.Rule, t)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Figures)) {
		c.Out += fmt.Sprintf("%s %.2f\n", name, r.Figures[name])
	}
	return c
}

// page returns the template for a self-contained HTML report.
func page() *template.Template {
	return template.Must(template.New("report").Funcs(template.FuncMap{
		"names":      func(m map[string]float64) []string { return slices.Sorted(maps.Keys(m)) },
		"round":      func(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) },
		"loads":      func(r *Report) []Load { return Loads(r.Limits, r.Carried()) },
		"notOffered": func(r *Report) string { return strings.Join(r.notOffered(), ", ") },
		"verdict": func(r *Report) string {
			switch {
			case r.Passed():
				return "passed"
			case r.Incomplete():
				return "not judged"
			default:
				return "failed"
			}
		},
	}).Parse(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>{{.Backend}} {{.Version}}: {{verdict .}}</title>
<style>
body{font:15px sans-serif;margin:2em;max-width:75em}table{border-collapse:collapse;margin:1em 0}
td,th{border:1px solid #ccc;padding:.3em .6em;text-align:left;vertical-align:top}
.bad{background:#fdd}.idle{color:#777}code{overflow-wrap:anywhere}.lines{white-space:pre-wrap;font-family:monospace}
</style>
<h1>{{.Backend}} {{.Version}}: {{verdict .}}, level {{.Level}}{{if .Quick}} (quick){{end}}</h1>
<p>Contract {{.Contract}}, {{.Front}}, seed {{.Seed}}, {{.Finished.UTC.Format "2006-01-02 15:04"}} UTC{{if .Partial}}, not every case of the level was selected{{end}}.
SHA-256 <code>{{.SHA256}}</code></p>
{{- with notOffered .}}
<p>Not offered: {{.}}</p>
{{- end}}
<p>{{.Verdict}}</p>
{{- if or .Passed .Incomplete}}{{range .NotShown}}
<p class="idle">This run does not show {{.}}.</p>
{{- end}}{{end}}
<h2>Rules</h2>
{{template "rules" .Rules}}
<h2>Capacity</h2>
<table>
<tr><th></th><th>Declared</th><th>Observed</th></tr>
{{range loads .}}<tr><td>{{.What}}</td><td>{{.Limit}}</td><td>{{.Seen}}</td></tr>
{{end}}</table>
<h2>Cases</h2>
{{template "cases" .Results}}
<h2>Topics</h2>
<p>Can carry topics: {{.CarriesTopics}}</p>
{{- if .TopicResults}}
{{template "rules" .TopicRules}}
{{template "cases" .TopicResults}}
{{- end}}
</html>
{{define "rules"}}<table>
<tr><th>Rule</th><th>Result</th></tr>
{{range .}}<tr{{if .Broken}} class="bad"{{else if or .NotSetUp (not .Judged)}} class="idle"{{end}}><td>{{.Rule}}</td><td>{{.Verdict}}{{with .Statement}}<br>{{.}}{{end}}</td></tr>
{{end}}</table>{{end}}
{{- define "cases"}}<table>
<tr><th>Case</th><th>Rules</th><th>Time</th><th>Result</th></tr>
{{range .}}<tr{{if .Failed}} class="bad"{{else if .Skipped}} class="idle"{{end}}><td>{{.Case}}</td><td>{{range .Case.Rules}}{{.}} {{end}}</td><td>{{round .Duration}}</td><td>
{{- if .Failed}}{{range .Findings}}<p class="lines"><b>{{.Rule}}</b> {{.What}}</p>{{end}}{{range .LastWords}}<p class="lines">stderr of {{.}}</p>{{end}}
{{- with .Timeline}}<p class="lines">{{range .}}{{.}}
{{end}}</p>{{end}}{{with .Repeat}}<p>Repeat it: <code>{{.}}</code></p>{{end}}{{else if .NotApplicable}}{{.Skipped}}{{else if .Skipped}}not run: {{.Skipped}}{{else}}ok{{end}}
{{- $f := .Figures}}{{range names $f}}<br>{{.}} {{index $f . | printf "%.2f"}}{{end}}</td></tr>
{{end}}</table>{{end}}`))
}

// WriteHTML writes the report as an HTML page.
func (r *Report) WriteHTML(w io.Writer) error { return page().Execute(w, r) }
