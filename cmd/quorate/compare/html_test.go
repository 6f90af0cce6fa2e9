package compare

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// The template is parsed only when a report is written, so no other unit test would notice a mistake in it.
func TestPrintHTML(t *testing.T) {
	var page strings.Builder
	if err := simulated(1, 7, func(string) float64 { return 1 }).PrintHTML(&page); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"one and two", "Recommendation", "proposals of 16 KB"} {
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

func TestLatencyIsDrawnAgainstTheLoad(t *testing.T) {
	r := withCurve()
	charts := r.loadCharts(judge(r))
	if len(charts) != 2 {
		t.Fatalf("got %d charts, want the median and the 99th percentile", len(charts))
	}
	var lines []string
	for _, c := range charts[0].Plot.Curves {
		lines = append(lines, c.Name+": "+c.Line)
	}
	// The axes run from 100 to 10 000 records a second, and from 1 to 300 ms.
	want := []string{"one: 0.00,80.74 50.00,80.74 100.00,40.37", "two: 0.00,80.74 50.00,40.37 100.00,0.00", "isr: 0.00,80.74 50.00,80.74 100.00,80.74"}
	if diff := cmp.Diff(want, lines); diff != "" {
		t.Error(diff)
	}
	unfolded, _, _ := strings.Cut(printed(t, r.PrintHTML), "<details")
	wantAll(t, unfolded, byLoad, `points="0.00,80.74 50.00,40.37 100.00,0.00"`, ">10k<")
	if strings.Contains(printed(t, steady(3, example).PrintHTML), byLoad) {
		t.Error("a single rate has a curve")
	}
}

func TestSentenceIsEscaped(t *testing.T) {
	if got, want := sentence("choose <b>a--b with --rounds 20"), `choose &lt;b&gt;a--b with <span class="flag">--rounds</span> 20`; string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestCloseRatesShareALabel(t *testing.T) {
	var labels []string
	for _, mark := range rateTicks([]int{100, 110, 1500, 20_000}) {
		labels = append(labels, mark.Text)
	}
	if diff := cmp.Diff([]string{"100", "", "1.5k", "20k"}, labels); diff != "" {
		t.Error(diff)
	}
}
