package compare

import (
	"fmt"
	"math"
)

// ratioChart draws the lines of a match on a logarithmic scale, with 1 in the middle.
type ratioChart struct {
	Title  string
	Series int
	Rows   []ratioRow
	Ticks  []tickMark
}

type ratioRow struct {
	Claim, Meaning         string
	Decided, OnScale       bool
	At, Low, High          float64
	BelowScale, AboveScale bool // the interval continues beyond the edge
	Void                   bool // there is no ratio to draw
}

// widestRatio is the edge of the scale. A wider one would shrink a difference of 10 % to nothing.
const widestRatio = 4

func (r *Result) ratioCharts(s summary) (charts []ratioChart) {
	place := func(ratio float64) float64 {
		return min(1, max(0, 0.5+math.Log(ratio)/math.Log(widestRatio)/2))
	}
	var ticks []tickMark
	for ratio := 1.0 / widestRatio; ratio <= widestRatio; ratio *= 2 {
		ticks = append(ticks, tickMark{place(ratio), fmt.Sprint(ratio, "×")})
	}
	for _, m := range s.Matches {
		chart := ratioChart{Title: m.Title, Series: r.series(m.Column), Ticks: ticks}
		for _, l := range m.Lines {
			if l.isVoid() {
				chart.Rows = append(chart.Rows, ratioRow{Claim: l.Claim, Meaning: l.Meaning, Void: true})
				continue
			}
			low, high := l.Low, l.High
			if !l.hasInterval() {
				low, high = l.Value, l.Value
			}
			chart.Rows = append(chart.Rows, ratioRow{
				Claim: l.Claim, Meaning: l.Meaning, Decided: l.decided(), OnScale: max(l.Value, 1/l.Value) <= widestRatio,
				At: place(l.Value), Low: place(low), High: place(high),
				BelowScale: low < 1.0/widestRatio, AboveScale: high > widestRatio,
			})
		}
		charts = append(charts, chart)
	}
	return charts
}
