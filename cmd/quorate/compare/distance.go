package compare

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/cmd/lab/netdelay"
)

// isDelayed reports whether a measure is a latency that includes a delayed way between nodes.
func (r *Result) isDelayed(m Measure) bool {
	return !r.Distance.IsZero() && m.Unit == "ms" && m.Key != "hop_p50"
}

// addRoundTrips repeats a latency in round trips, if it is delayed.
func (g *grid) addRoundTrips(r *Result, f Finding) {
	if !r.isDelayed(f.Measure) {
		return
	}
	cells := make([]string, len(f.Estimates)+1) // the remarks are those of the row above
	for c, e := range f.Estimates {
		cells[c] = "-"
		if e.Count > 0 {
			cells[c] = r.inRoundTrips(e)
		}
	}
	g.add(fmt.Sprintf("%s, in round trips of %v", f.Label, r.Distance.Longest()), cells)
}

func (r *Result) inRoundTrips(e Estimate) string {
	return fmt.Sprintf("%.2f", e.Median/milliseconds(r.Distance.Longest()))
}

// roundTrips lists the medians of a latency as multiples of the longest round trip.
func (f Finding) roundTrips(r *Result) string {
	unit := "in round trips"
	if r.Distance.Far > 0 {
		unit += fmt.Sprint(" to node ", netdelay.FarNode)
	}
	var each []string
	for c, e := range f.Estimates {
		if e.Count > 0 {
			each = append(each, r.inRoundTrips(e)+" on "+r.label(c))
		}
	}
	return unit + ": " + strings.Join(each, ", ")
}
