package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
)

// A row is one line of the table.
type row struct {
	name   string
	format string // of one value, with its unit
	ours   samples

	reference string // what ours is compared with, or empty
	theirs    samples

	target    target             // for the ratio if there is a reference, and otherwise for ours
	limit     target             // for ours, if there is a reference
	baselines map[string]samples // by executable

	// A row in words has these in place of samples.
	text       string
	otherTexts map[string]string // by reference or executable
}

// A target is a bound on a figure. The zero value sets none.
type target struct{ atLeast, atMost float64 }

// cells returns the row's text, with one more cell for each baseline.
func (r row) cells(baselines []string) table.Row {
	if r.text != "" {
		return r.textCells(baselines)
	}
	judged, format := r.ours.median(), r.format
	var reference, ratio, goal string
	if len(r.theirs) > 0 {
		judged, format = r.ours.median()/r.theirs.median(), "%g x"
		reference, ratio = r.reference+": "+r.theirs.text(r.format), r.ours.ratio(r.theirs)
	}
	if r.reference == "" || len(r.theirs) > 0 && ratio != tooNoisy {
		goal = r.target.verdict(judged, format)
	}
	if limit := r.limit.verdict(r.ours.median(), r.format); limit != "" {
		goal = strings.TrimSuffix(limit+"; "+goal, "; ")
	}
	cells := table.Row{r.name, r.ours.text(r.format), reference, ratio, goal}
	for _, b := range baselines {
		cell := ""
		if s := r.baselines[b]; len(s) > 0 {
			cell = fmt.Sprintf("%s (%s)", s.text(r.format), r.ours.ratio(s))
		}
		cells = append(cells, cell)
	}
	return cells
}

func (r row) textCells(baselines []string) table.Row {
	var reference string
	if text, ok := r.otherTexts[r.reference]; ok {
		reference = r.reference + ": " + text
	}
	cells := table.Row{r.name, r.text, reference, "", ""}
	for _, b := range baselines {
		cells = append(cells, r.otherTexts[b])
	}
	return cells
}

// line returns the row outside of a table, to show progress.
func (r row) line(baselines []string) string {
	cells := r.cells(baselines)
	return fmt.Sprintf(strings.Repeat("| %v ", len(cells))+"|", cells...)
}

func (t target) verdict(value float64, format string) string {
	result := map[bool]string{true: ": reached", false: ": missed"}
	switch {
	case t.atLeast > 0:
		return "at least " + fmt.Sprintf(format, t.atLeast) + result[value >= t.atLeast]
	case t.atMost > 0:
		return "at most " + fmt.Sprintf(format, t.atMost) + result[value <= t.atMost]
	}
	return ""
}

// printTable writes the rows as Markdown.
func printTable(w io.Writer, rows []row, baselines []string) error {
	t, header := table.NewWriter(), table.Row{"measurement", "Quorate", "compared with", "ratio", "target"}
	for _, b := range baselines {
		header = append(header, filepath.Base(b))
	}
	t.AppendHeader(header)
	for _, r := range rows {
		t.AppendRow(r.cells(baselines))
	}
	t.Style().Markdown.PadContent = true
	_, err := fmt.Fprintf(w, "%s\n\n%s\n\nValues are medians, and ± is half the range of the turns. Each ratio is Quorate's value divided by the other.\n", machine(), t.RenderMarkdown())
	return err
}

// machine describes the hardware and software.
func machine() string {
	model := runtime.GOARCH
	if b, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(b)) {
			if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
				model = strings.TrimSpace(value)
				break
			}
		}
	}
	kernel, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		kernel = []byte("unknown")
	}
	return fmt.Sprintf("%d CPUs (%s), Linux %s, %s", runtime.NumCPU(), model, strings.TrimSpace(string(kernel)), runtime.Version())
}
