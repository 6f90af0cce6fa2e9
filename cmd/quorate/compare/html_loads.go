package compare

import (
	"fmt"
	"math"
	"slices"
)

// loadChart draws one percentile of the latency against the load. Both scales are logarithmic, because a contender that
// falls behind has a hundred times the latency of the others.
type loadChart struct {
	Title string
	Plot  plot
}

// labelRoom is the share of the width that a label on the axis needs.
const labelRoom = 0.12

// loadCharts returns nil unless several rates were measured. The charts have the same scales.
func (r *Result) loadCharts(findings []Finding) (charts []loadChart) {
	byKey := map[string]Finding{}
	shortest, longest := math.Inf(1), 0.0
	for _, f := range findings {
		for _, e := range f.Estimates {
			if f.Topic == byLoad && e.Count > 0 {
				byKey[f.Key] = f
				shortest = min(shortest, e.Low)
				longest = max(longest, e.High)
			}
		}
	}
	if len(byKey) == 0 {
		return nil
	}
	rates := r.Workload.ascending()
	marks, up := logarithmicTicks(shortest, longest)
	for _, figure := range latencyFigures {
		chart := loadChart{Title: figure.label, Plot: plot{Across: rateTicks(rates), Up: marks}}
		for c := range r.columns(byLoad) {
			points := make([]Estimate, len(rates))
			for i, rate := range rates {
				if f, ok := byKey[figure.keyAt(rate)]; ok {
					points[i] = f.Estimates[c]
				}
			}
			chart.Plot.draw(r.series(c), r.label(c), points, up)
		}
		charts = append(charts, chart)
	}
	return charts
}

// logarithmic returns the function that gives a value's share of the way from low to high.
func logarithmic(low, high float64) func(float64) float64 {
	return func(v float64) float64 { return math.Log(v/low) / math.Log(high/low) }
}

// rateTicks returns a mark for each of several ascending rates. One that is too close to the last label has none.
func rateTicks(rates []int) (marks []tickMark) {
	place := logarithmic(float64(rates[0]), float64(slices.Max(rates)))
	labelled := math.Inf(-1)
	for _, rate := range rates {
		mark := tickMark{At: place(float64(rate))}
		if mark.At-labelled >= labelRoom {
			mark.Text, labelled = shortRate(rate), mark.At
		}
		marks = append(marks, mark)
	}
	return marks
}

// logarithmicTicks returns the marks of an axis that covers two latencies, and the function that places a value on it.
func logarithmicTicks(shortest, longest float64) (marks []tickMark, place func(float64) float64) {
	steps := []float64{0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30, 100, 300, 1e3, 3e3, 1e4, 3e4, 1e5, 3e5, 1e6}
	first, _ := slices.BinarySearch(steps, shortest)
	first = min(max(0, first-1), len(steps)-2)
	last, _ := slices.BinarySearch(steps, longest)
	last = min(max(last, first+1), len(steps)-1)
	place = logarithmic(steps[first], steps[last])
	for _, step := range steps[first : last+1] {
		marks = append(marks, tickMark{place(step), fmt.Sprint(step)})
	}
	return marks, place
}
