package compare

import (
	"math"
	"slices"

	"github.com/aclements/go-moremath/stats"
)

const (
	// errorRate is the chance that any interval of a report misses its true difference.
	errorRate = 0.05
	// minRounds is the fewest rounds that give an interval. That of two would span many orders of magnitude.
	minRounds = 3
	// usefulRounds is the fewest rounds whose intervals usually exclude a twofold difference.
	usefulRounds = 5
	// leastDeviation is the resolution of any measurement, as a share of its value. Samples that agree more closely do so
	// by chance.
	leastDeviation = 0.01
)

// Estimate describes the samples of one column. It is no basis for a comparison; see Difference.
type Estimate struct {
	Median    float64
	Low, High float64 // the range
	Count     int
}

// estimate describes one or more values.
func estimate(values []float64) Estimate {
	return Estimate{Median: median(values), Low: slices.Min(values), High: slices.Max(values), Count: len(values)}
}

// median returns the median of values, or NaN if there are none.
func median(values []float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	return middle(slices.Sorted(slices.Values(values)))
}

func middle(sorted []float64) float64 {
	middle := len(sorted) / 2
	if len(sorted)%2 == 0 {
		return (sorted[middle-1] + sorted[middle]) / 2
	}
	return sorted[middle]
}

// Difference is how far the mean of a second series lies above that of a first, with its confidence interval. It is on
// the measure's scale, where swapping the series only changes the signs; see Measure.scaled.
//
// Intervals are Student's. One on ranks would assume less, but needs ten rounds at these error rates, however large the
// difference is.
type Difference struct {
	Value     float64
	Low, High float64 // infinite below minRounds
	Rounds    int
	Base      float64 // the mean of the first series

	// unknownFirst and unknownSecond report that a series has a "never", whose true time is longer than the one counted.
	unknownFirst, unknownSecond bool
}

// scaled returns a value on the scale on which the measure's differences are taken. That is its logarithm, which makes
// them ratios, unless the measure is absolute.
func (m Measure) scaled(v float64) float64 {
	if m.absolute {
		return v
	}
	return math.Log(v)
}

// unscaled is the inverse of scaled.
func (m Measure) unscaled(v float64) float64 {
	if m.absolute {
		return v
	}
	return math.Exp(v)
}

// censored opens the interval on each side on which a series has a "never".
func (d Difference) censored(first, second bool) Difference {
	d.unknownFirst, d.unknownSecond = first, second
	if first {
		d.Low = math.Inf(-1)
	}
	if second {
		d.High = math.Inf(1)
	}
	return d
}

// isVoid reports whether both series have a "never", so that their difference says nothing.
func (d Difference) isVoid() bool { return d.unknownFirst && d.unknownSecond }

// hasInterval reports whether there were enough rounds for one.
func (d Difference) hasInterval() bool { return d.Rounds >= minRounds }

// decided reports whether the interval excludes 0.
func (d Difference) decided() bool { return d.Low > 0 || d.High < 0 }

// bound returns the largest difference, in either direction, that the interval allows.
func (d Difference) bound() float64 { return max(d.High, -d.Low) }

// larger returns the larger of the two means.
func (d Difference) larger() float64 { return max(d.Base, d.Base+d.Value) }

// pairedDifference returns b minus a. Both are scaled, and were taken in the same rounds, so that the machine's drift
// cancels out. miss is the chance that the interval may miss the true difference.
func (m Measure) pairedDifference(a, b []float64, miss float64) Difference {
	differences := make([]float64, len(a))
	for i := range a {
		differences[i] = b[i] - a[i]
	}
	n := float64(len(a))
	variance := max(stats.Variance(differences), m.leastVariance(a, b))
	return differenceOf(a, b, math.Sqrt(variance/n), n-1, miss)
}

// unpairedDifference is like pairedDifference, for series from different runs. It uses Welch's degrees of freedom.
func (m Measure) unpairedDifference(a, b []float64, miss float64) Difference {
	least := m.leastVariance(a, b) / 2
	na, nb := float64(len(a)), float64(len(b))
	x := max(stats.Variance(a), least) / na
	y := max(stats.Variance(b), least) / nb
	freedom := (x + y) * (x + y) / (x*x/(na-1) + y*y/(nb-1))
	return differenceOf(a, b, math.Sqrt(x+y), freedom, miss)
}

func differenceOf(a, b []float64, standardError, freedom, miss float64) Difference {
	base := stats.Mean(a)
	d := Difference{Value: stats.Mean(b) - base, Low: math.Inf(-1), High: math.Inf(1), Rounds: min(len(a), len(b)), Base: base}
	if !d.hasInterval() {
		return d
	}
	margin := 0.0 // of series that have only zeros, and so no degrees of freedom
	if standardError > 0 {
		margin = standardError * stats.InvCDF(stats.TDist{V: freedom})(1-miss/2)
	}
	d.Low, d.High = d.Value-margin, d.Value+margin
	return d
}

// leastVariance returns the smallest variance of a round's difference that is credible. An outage that ends with a retry
// takes one of a few values, so several rounds often agree exactly although the next one would not. So do counts.
func (m Measure) leastVariance(a, b []float64) float64 {
	deviation := leastDeviation
	if m.absolute {
		deviation = max(leastDeviation*max(stats.Mean(a), stats.Mean(b)), m.step/2)
	}
	return deviation * deviation
}
