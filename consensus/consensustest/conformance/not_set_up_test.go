package conformance

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus"
)

func TestAStoreInALocalFileIsNotJudged(t *testing.T) {
	d := consensus.Description{Capabilities: []consensus.Capability{consensus.CapExternalStore}, Limits: consensus.Limits{MaxMembers: 3}}
	reportOf := func(o Options) *Report {
		report := NewReport(Binary{}, o, d)
		for _, c := range SelectedFor(o, d) {
			report.Add(Result{Case: c, Skipped: skip(Binary{}, o, c, d)})
		}
		return report
	}
	if report := reportOf(Options{Level: 3, Backend: []byte(`{"url": "127.0.0.1:2379"}`)}); !report.Passed() {
		t.Errorf("with an address:\n%s", report.Text())
	}

	o := Options{Level: 3, Backend: []byte(`{"path": "store.db"}`)}
	report := reportOf(o)
	if report.Passed() || !strings.Contains(report.Text(), "A store in a local file has none") {
		t.Fatalf("without an address:\n%s", report.Text())
	}
	for _, pattern := range strings.Split(report.withoutLink(), " --skip ")[1:] {
		o.SkipAny = append(o.SkipAny, strings.Trim(pattern, `"`))
	}
	ran := func(r *Report) int {
		return len(casesWhere(r.Results, func(one Result) bool { return one.Skipped == "" }))
	}
	if rest := reportOf(o); !rest.Passed() || ran(rest) != ran(report) {
		t.Errorf("the advice to skip %q leaves %d of %d cases:\n%s", o.SkipAny, ran(rest), ran(report), rest.Text())
	}
}

func TestFaultsOnUnusedLinksShowNothing(t *testing.T) {
	onStore := consensus.Description{Capabilities: []consensus.Capability{consensus.CapExternalStore}}
	for _, d := range []consensus.Description{{}, onStore} {
		d.Limits.MaxMembers = 3
		c := Case{Nodes: 3, Links: true, run: func(l *lab) {
			down := l.cluster.nodes[0]
			down.lives++ // it has run, as in case 14
			defer func() { down.lives-- }()
			l.cluster.links.isolate(down, severed)
		}}
		o := Options{Dir: t.TempDir(), Backend: []byte(`{"url": "127.0.0.1:0"}`)}
		if r := RunCase(t.Context(), InProcess{}, o, c, d); !strings.HasPrefix(r.Skipped, bypassed) || r.mayBeSetUpLater() {
			t.Errorf("on a store: %t; got %+v", d.OnStore(), r)
		}
	}
}

func TestCasesAreRepeatedUntilOneCannotBeSetUp(t *testing.T) {
	var runs [3]int
	var results []*Result
	for i, misses := range []int{1, 99, 0} {
		c := Case{run: func(l *lab) {
			runs[i]++
			if runs[i] <= misses {
				l.notRun(machineStalls)
			}
		}}
		results = append(results, &Result{Case: c, Skipped: machineStalls})
	}
	repeatAlone(t.Context(), InProcess{}, Options{Dir: t.TempDir()}.complete(), consensus.Description{}, results)
	unset := []bool{results[0].wasNotSetUp(), results[1].wasNotSetUp(), results[2].wasNotSetUp()}
	if runs != [3]int{2, maxRepeats, 0} || !slices.Equal(unset, []bool{false, true, true}) {
		t.Errorf("the cases ran %v times; not set up: %v", runs, unset)
	}
}
