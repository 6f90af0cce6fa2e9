//go:build integration

package compare

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/quorate/quorate/test/must"
)

// drawn unfolds the details, and counts the visible parts of each chart. It also reports whether the page is wider than
// its window.
const drawn = `(() => {
  const details = document.getElementById('details'), folded = !details.open;
  details.open = true;
  const seen = (selector) => [...document.querySelectorAll(selector)].filter(e => { const b = e.getBoundingClientRect(); return b.width > 0 && b.height > 0 }).length;
  return {
    replicas: seen('#failures circle'), figures: seen('#failures td'),
    cells: seen('#answer td'), intervals: seen('#answer small span'), curves: seen('#loads polyline'),
    answerEnd: Math.ceil(document.querySelector('#answer .differences').getBoundingClientRect().bottom),
    waits: seen('#waits .s6 .dot'), abilities: seen('#abilities td'), dots: seen('#outages .dot'), medians: seen('#outages .median'), lines: seen('#latency polyline'), bands: seen('#latency polygon'),
    bars: seen('.bars .bar'), whiskers: seen('.bars .whisker'), charts: document.querySelectorAll('.chart').length,
    data: JSON.parse(document.getElementById('result').textContent).samples.length,
    folded, wide: document.documentElement.scrollWidth > window.innerWidth,
  }
})()`

// parts is what drawn returns.
type parts struct {
	Cells, Intervals, Curves, AnswerEnd, Replicas, Figures                      int
	Waits, Abilities, Dots, Medians, Lines, Bands, Bars, Whiskers, Charts, Data int
	Folded, Wide                                                                bool
}

// Results from versions that measured no records, or no partial network failures, are shown without empty sections.
func TestEarlierResult(t *testing.T) {
	out, err := exec.Command(binary, "compare", "show", "testdata/without_records.json").CombinedOutput()
	if text := string(out); err != nil || strings.Contains(text, "isr") || strings.Contains(text, "What can it do?") ||
		!strings.Contains(text, "Recommendation:") {
		t.Errorf("%v\n%s", err, out)
	}
	out, err = exec.Command(binary, "compare", "show", "testdata/without_partial.json").CombinedOutput()
	if text := string(out); err != nil || strings.Contains(text, "partial") || strings.Contains(text, "links") || !strings.Contains(text, "For topics, choose") {
		t.Errorf("%v\n%s", err, out)
	}
}

// pageOf writes the report of a saved result, and returns its URL.
func pageOf(t *testing.T, result string) string {
	t.Helper()
	page := filepath.Join(t.TempDir(), "report.html")
	if out, err := exec.Command(binary, "compare", "show", result, "--html", page).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return "file://" + page
}

// The report opens offline, in every width and colour scheme, with all charts drawn and
// nothing on the console. Its screenshots are kept in test/results.
func TestReport(t *testing.T) {
	browser, err := exec.LookPath("chromium")
	if err != nil {
		if os.Getenv("CI") != "" {
			t.Fatal("chromium is missing; apt-get install chromium")
		}
		t.Skip("SKIPPED: chromium is missing; apt-get install chromium")
	}
	// The first has every chart, but too few rounds for intervals.
	page, example := pageOf(t, "testdata/result.json"), pageOf(t, "testdata/focused.json")
	existing := pageOf(t, "testdata/existing.json") // several rates on an existing cluster
	results := filepath.Join("..", "results")
	if err := os.MkdirAll(results, 0o755); err != nil {
		t.Fatal(err)
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(browser), chromedp.UserDataDir(t.TempDir()),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true)) // the page is offline, and so is its browser
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // it does not start as root otherwise
	}
	allocator, stop := chromedp.NewExecAllocator(t.Context(), options...)
	defer stop()
	for _, scheme := range []string{"light", "dark"} {
		for name, width := range map[string]int64{"wide": 1200, "narrow": 360} {
			t.Run(scheme+" "+name, func(t *testing.T) {
				var complaints []string
				ctx, cancel := chromedp.NewContext(allocator, chromedp.WithListener(func(event any) {
					switch e := event.(type) {
					case *runtime.EventExceptionThrown:
						complaints = append(complaints, e.ExceptionDetails.Text)
					case *runtime.EventConsoleAPICalled:
						complaints = append(complaints, fmt.Sprint("console.", e.Type))
					case *log.EventEntryAdded:
						complaints = append(complaints, e.Entry.Text)
					}
				}))
				defer cancel()
				ctx, cancel = context.WithTimeout(ctx, 2*time.Minute)
				defer cancel()
				must.NoError(t, chromedp.Do(ctx, chromedp.EmulateViewport(width, 900)))
				_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
					Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
				})
				must.NoError(t, err)
				must.NoError(t, chromedp.Do(ctx, chromedp.Navigate(page)))
				seen, err := chromedp.Run(ctx, chromedp.Evaluate[parts](drawn))
				must.NoError(t, err)
				picture, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
				must.NoError(t, err)
				if err := os.WriteFile(filepath.Join(results, fmt.Sprintf("compare-%s-%s.png", scheme, name)), picture, 0o644); err != nil {
					t.Error(err)
				}
				must.NoError(t, chromedp.Do(ctx, chromedp.Navigate(example)))
				answer, err := chromedp.Run(ctx, chromedp.Evaluate[parts](drawn))
				must.NoError(t, err)
				if answer.Cells == 0 || answer.Intervals == 0 || !answer.Folded || answer.Wide || (name == "wide" && answer.AnswerEnd > 900) {
					t.Errorf("want the answer with its intervals within the window, and the details folded: %+v", answer)
				}
				must.NoError(t, chromedp.Do(ctx, chromedp.Navigate(existing)))
				loads, err := chromedp.Run(ctx, chromedp.Evaluate[parts](drawn))
				must.NoError(t, err)
				if loads.Curves != 2*3 || loads.Wide {
					t.Errorf("want two charts with three curves each, within the window: %+v", loads)
				}
				if len(complaints) > 0 {
					t.Errorf("got console messages %q, want none", complaints)
				}
				if seen.Waits == 0 || seen.Abilities == 0 || seen.Dots == 0 || seen.Medians == 0 || seen.Lines != 3 || seen.Bands != 3 || seen.Bars == 0 || seen.Whiskers == 0 || seen.Charts < 5 || seen.Data == 0 {
					t.Errorf("some charts have no data: %+v", seen)
				}
				if seen.Replicas != 5+5+3 || seen.Figures == 0 {
					t.Errorf("the partial network failures are not drawn: %+v", seen)
				}
				if seen.Wide {
					t.Error("the page is wider than its window")
				}
			})
		}
	}
}
