package compare

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

// The template is parsed only when a report is written, so no other unit test would notice a mistake in it.
func TestPrintHTML(t *testing.T) {
	var page strings.Builder
	if err := simulated(1, 7, func(string) float64 { return 1 }).PrintHTML(&page); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"one and two", "no clear difference", "proposals of 16 KB"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if strings.Contains(page.String(), "ZgotmplZ") {
		t.Error("html/template has rejected a value")
	}
}

// The last series is that of in-sync replicas.
func TestEverySeriesHasAColour(t *testing.T) {
	for series := range maxContenders + 1 {
		light, style := fmt.Sprintf("--s%d: #", series), fmt.Sprintf(".s%[1]d { --c: var(--s%[1]d);", series)
		if strings.Count(reportPage, light) != 2 || !strings.Contains(reportPage, style) {
			t.Errorf("series %d lacks its style, or a colour in one scheme", series)
		}
	}
}

func TestLostDataIsABanner(t *testing.T) {
	r := simulated(1, 7, func(string) float64 { return 1 })
	r.Faults = []Fault{{Contender: 1, What: "it lost an entry"}}
	var page strings.Builder
	if err := r.PrintHTML(&page); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(page.String(), `role="alert">two cannot be trusted: it lost an entry`) || strings.Count(page.String(), "cannot be trusted") != 1 {
		t.Errorf("want the violation once, as a banner:\n%s", &page)
	}
}

func TestRatiosAreDrawnOnALogarithmicScale(t *testing.T) {
	r := steady(3, nil)
	for _, tt := range []struct {
		ratio Ratio
		want  ratioRow
	}{
		{Ratio{Value: 1, Low: 0.5, High: 2, Rounds: 3}, ratioRow{OnScale: true, At: 0.5, Low: 0.25, High: 0.75}},
		{Ratio{Value: 16, Low: 2, High: 128, Rounds: 3}, ratioRow{Decided: true, At: 1, Low: 0.75, High: 1, AboveScale: true}},
		{Ratio{Value: 0.5, Low: 0.1, High: 4, Rounds: 3}, ratioRow{OnScale: true, At: 0.25, Low: 0, High: 1, BelowScale: true}},
		{Ratio{Value: 2, Low: 1, High: 4, Rounds: 3}.censored(false, true), ratioRow{OnScale: true, At: 0.75, Low: 0.5, High: 1, AboveScale: true}},
		{Ratio{Value: 1, Low: 0.5, High: 2, Rounds: 3}.censored(true, true), ratioRow{Void: true}},
		{Ratio{Value: 2, High: math.Inf(1), Rounds: 1}, ratioRow{OnScale: true, At: 0.75, Low: 0.75, High: 0.75}},
	} {
		if got := r.ratioCharts(summary{Matches: []match{{Lines: []line{{Ratio: tt.ratio}}}}})[0].Rows[0]; got != tt.want {
			t.Errorf("%+v: got %+v, want %+v", tt.ratio, got, tt.want)
		}
	}
}
