package compare

import (
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/test/must"
)

func TestWorkloadFlagsAreChecked(t *testing.T) {
	wantRefused(t, map[string]string{
		"a b --record-size 8": "from 16 to 950KiB", "a b --record-size 1MiB": "from 16 to 950KiB", "a b --rate 0": "at full speed", "a b --rate -5": "not a count",
		"a b --rate 1k,100k --record-size 100KiB": "lower one of them", "a b --partitions 0": "use 1 to 1000", "a b -p 1001": "use 1 to 1000",
		"a b --rate 1k,2M": "has 2000000; use 10 to", "a b --rate=": "has 0 rates", "a b --rate 1k,2k,3k,4k,5k,6k,7k,8k,9k": "has 9 rates; use 1 to 8",
	})
}

func TestRates(t *testing.T) {
	for typed, want := range map[string]Workload{
		"5k": {Rate: 5000}, "5k,5000": {Rate: 5000}, "5k,250,1.5k": {Rate: 5000, Rates: []int{5000, 250, 1500}},
	} {
		var got Workload
		must.NoError(t, got.setRates(strings.Split(typed, ",")))
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", typed, diff)
		}
	}
}

// withCurve returns a run at three rates, at the highest of which the second backend is far behind.
func withCurve() *Result {
	values := figures{"records_p50": {3, 30, 3}}
	for _, f := range latencyFigures {
		values[f.keyAt(100)], values[f.keyAt(1000)], values[f.keyAt(10_000)] = []float64{3, 3, 3}, []float64{3, 30, 3}, []float64{30, 300, 3}
	}
	r := steady(3, values)
	r.Workload.Rates = []int{1000, 10_000, 100}
	return r
}

func TestCurveInEveryFormat(t *testing.T) {
	r := saved(t, withCurve())
	wantAll(t, printed(t, r.PrintTable), byLoad+" one two isr remarks median at 100 records/s 3.00 ms", "99th percentile at 10000 records/s 30.0 ms (30.0 to 30.0) 300 ms")
	wantAll(t, printed(t, r.PrintMarkdown), "| median at 1000 records/s | 3.00 ms (3.00 to 3.00) | 30.0 ms")
	wantAll(t, printed(t, r.PrintHTML), `<th scope="row">median at 10000 records/s</th><td>30.0 ms`)
	wantAll(t, printed(t, r.PrintBenchmarks), "BenchmarkLoad10000P99/backend=isr 1 3 ms")
}

func TestCommandRepeatsTheWorkload(t *testing.T) {
	for want, w := range map[string]Workload{
		"--seed 0": defaultWorkload, "--record-size 16KiB --rate 50 --partitions 3": {RecordBytes: 16 << 10, Rate: 50, Partitions: 3},
		"--rate 1k,250,2.5k": {RecordBytes: 1000, Rate: 1000, Rates: []int{1000, 250, 2500}, Partitions: 12},
	} {
		if got := command(Config{Workload: w}); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want it to end with %q", got, want)
		}
	}
}

func TestDiffWarnsOfAnotherWorkload(t *testing.T) {
	for want, w := range map[string]Workload{
		"": defaultWorkload, "before: records of 1000 zeros on 12": {}, "before: records of 64 random bytes on 1 partition,": {RecordBytes: 64, Rate: 10, Partitions: 1},
	} {
		before := steady(6, example)
		before.Workload = w
		got := printed(t, func(w io.Writer) error { return PrintDiff(w, saved(t, before), steady(6, example)) })
		if strings.HasPrefix(got, "Warning: the workloads differ") != (want != "") || !strings.Contains(got, want) {
			t.Errorf("%v: got %q, want %q", w, got, want)
		}
	}
}
