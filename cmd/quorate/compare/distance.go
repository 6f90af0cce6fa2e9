package compare

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/cmd/lab/distance"
)

// distanceVerdict gives the latencies in round trips, and says what suits the network. It is empty without a delay.
func distanceVerdict(r *Result, findings []Finding) []string {
	if r.Distance.IsZero() {
		return nil
	}
	out := []string{fmt.Sprintf("Measured with %v.", r.Distance)}
	var suits sharedTexts
	compared := false
	for _, f := range findings {
		if subject, ok := map[string]string{"records_p50": "a record", "commit_p50": "a metadata commit"}[f.Key]; ok {
			out = append(out, fmt.Sprintf("Median latency of %s in %s.", subject, f.roundTrips(r)))
		} else if f.Key != "records_mb" {
			continue
		}
		compared = compared || len(f.Pairs) > 0
		if l, ok := f.lead(r); ok {
			suits.add(l.choices, headlines[f.Key])
		}
	}
	var choices []string
	for _, s := range suits {
		choices = append(choices, s.text+" for "+enumerate(s.labels))
	}
	if len(choices) > 0 {
		out = append(out, "On this network, choose "+strings.Join(choices, "; ")+".")
	} else if compared {
		out = append(out, "On this network, none was shown to be faster; choose by outages and cost.")
	}
	return out
}

// addRoundTrips repeats a latency in round trips, if it includes a delayed way between nodes.
func (g *grid) addRoundTrips(r *Result, f Finding) {
	if r.Distance.IsZero() || f.Unit != "ms" || f.Key == "hop_p50" {
		return
	}
	cells := make([]string, len(f.Estimates)+1) // the difference is that of the row above
	for c, e := range f.Estimates {
		cells[c] = "-"
		if e.Count > 0 {
			cells[c] = r.inRoundTrips(e)
		}
	}
	g.add(fmt.Sprint("  in round trips of ", r.Distance.Longest()), cells)
}

func (r *Result) inRoundTrips(e Estimate) string {
	return fmt.Sprintf("%.2f", e.Median/milliseconds(r.Distance.Longest()))
}

// roundTrips lists the medians of a latency as multiples of the longest round trip.
func (f Finding) roundTrips(r *Result) string {
	unit := "round trips"
	if r.Distance.Far > 0 {
		unit += fmt.Sprint(" to node ", distance.FarNode)
	}
	var each []string
	for c, e := range f.Estimates {
		if e.Count > 0 {
			each = append(each, r.inRoundTrips(e)+" on "+r.label(c))
		}
	}
	return unit + ": " + strings.Join(each, ", ")
}
