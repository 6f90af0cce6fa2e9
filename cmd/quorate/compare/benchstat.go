package compare

import (
	"cmp"
	"fmt"
	"io"
	"strings"
)

// PrintBenchmarks writes every value in the format of Go's benchmarks, for benchstat:
//
//	quorate compare A B -o bench > all.txt && benchstat -col /backend all.txt
//
// A time to recover from a partial network failure or a half-broken node has a second value with the unit "never". If that
// is 1, the time is how long the run waited in vain.
func (r *Result) PrintBenchmarks(w io.Writer) error {
	units := map[string]string{}
	for _, m := range r.measures() {
		unit := strings.NewReplacer("% of a core", "percent", "%", "percent", "µ", "u", " ", "-").Replace(strings.TrimPrefix(m.Unit, "/"))
		if unit == "s" && m.Higher {
			unit = "ops/s"
		}
		if unit == "" {
			unit = "count"
		}
		units[m.Key] = unit
	}
	if _, err := fmt.Fprintf(w, "goos: %s\ncpu: %s\n", cmp.Or(r.Machine.OS, "linux"), r.Machine.CPU); err != nil {
		return err
	}
	for _, s := range r.Samples {
		key, onISR := strings.CutPrefix(s.Measure, isrPrefix)
		unit, ok := units[key]
		if !ok || r.broken(s.Contender) {
			continue // a curve point, or a disqualified backend
		}
		name := strings.ReplaceAll(r.Contenders[s.Contender].Label, " ", "_")
		if onISR {
			name = r.label(len(r.Contenders))
		}
		if s.Never {
			unit += " 1 never"
		} else if unit == "s" && (strings.HasPrefix(key, partialPrefix) || strings.HasPrefix(key, impairmentPrefix)) {
			unit += " 0 never"
		}
		if _, err := fmt.Fprintf(w, "Benchmark%s/backend=%s 1 %g %s\n", camel(key), name, s.Value, unit); err != nil {
			return err
		}
	}
	return nil
}

// camel turns commit_p50 into CommitP50.
func camel(key string) string {
	var b strings.Builder
	for word := range strings.SplitSeq(key, "_") {
		b.WriteString(strings.ToUpper(word[:1]) + word[1:])
	}
	return b.String()
}
