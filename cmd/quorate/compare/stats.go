package compare

import (
	"math"
	"slices"

	"github.com/aclements/go-moremath/stats"
)

const (
	// errorRate is the chance that any interval of a summary misses its true ratio.
	errorRate = 0.05
	// minRounds is the fewest rounds that give an interval. That of two would span many orders of magnitude.
	minRounds = 3
	// usefulRounds is the fewest rounds whose intervals usually exclude a twofold difference.
	usefulRounds = 5
	// leastDeviation is the resolution of any measurement, on the scale of logarithms. Samples that agree more closely do so
	// by chance.
	leastDeviation = 0.01
)

// Estimate describes the samples of one column. It is no basis for a comparison; see Ratio.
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

// Ratio is the geometric mean of one series divided by that of another, with its confidence interval.
//
// Intervals are Student's, on logarithms. One on ranks would assume less, but needs ten rounds at these error rates,
// however large the difference is.
type Ratio struct {
	Value     float64
	Low, High float64 // 0 and infinity below minRounds
	Rounds    int
	Base      float64 // the geometric mean of the divisor

	// unknownDividend and unknownDivisor report that a series has a "never", whose true time is longer than the one counted.
	unknownDividend, unknownDivisor bool
}

// censored opens the interval on each side on which a series has a "never".
func (q Ratio) censored(divisor, dividend bool) Ratio {
	q.unknownDivisor, q.unknownDividend = divisor, dividend
	if divisor {
		q.Low = 0
	}
	if dividend {
		q.High = math.Inf(1)
	}
	return q
}

// isVoid reports whether both series have a "never", so that their ratio says nothing.
func (q Ratio) isVoid() bool { return q.unknownDividend && q.unknownDivisor }

// hasInterval reports whether there were enough rounds for one.
func (q Ratio) hasInterval() bool { return q.Rounds >= minRounds }

// decided reports whether the interval excludes 1.
func (q Ratio) decided() bool { return q.Low > 1 || q.High < 1 }

// bound returns the largest factor between the two series, in either direction, that the interval allows.
func (q Ratio) bound() float64 { return max(q.High, 1/q.Low) }

// pairedRatio returns b divided by a. Both are logarithms, taken in the same rounds, so that the machine's drift cancels
// out. miss is the chance that the interval may miss the true ratio.
func (m Measure) pairedRatio(a, b []float64, miss float64) Ratio {
	differences := make([]float64, len(a))
	for i := range a {
		differences[i] = b[i] - a[i]
	}
	n := float64(len(a))
	variance := max(stats.Variance(differences), m.leastVariance(a, b))
	return ratioOf(a, b, math.Sqrt(variance/n), n-1, miss)
}

// unpairedRatio is like pairedRatio, for series from different runs. It uses Welch's degrees of freedom.
func (m Measure) unpairedRatio(a, b []float64, miss float64) Ratio {
	standardError, freedom := welch(a, b, m.leastVariance(a, b)/2)
	return ratioOf(a, b, standardError, freedom, miss)
}

// welch returns the standard error of the difference of two means. Each series has at least the variance least.
func welch(a, b []float64, least float64) (standardError, freedom float64) {
	na, nb := float64(len(a)), float64(len(b))
	x, y := max(stats.Variance(a), least)/na, max(stats.Variance(b), least)/nb
	return math.Sqrt(x + y), (x + y) * (x + y) / (x*x/(na-1) + y*y/(nb-1))
}

// margin returns half the width of Student's interval.
func margin(standardError, freedom, miss float64) float64 {
	return standardError * stats.InvCDF(stats.TDist{V: freedom})(1-miss/2)
}

func ratioOf(a, b []float64, standardError, freedom, miss float64) Ratio {
	base := stats.Mean(a)
	q := Ratio{Value: math.Exp(stats.Mean(b) - base), High: math.Inf(1), Rounds: min(len(a), len(b)), Base: math.Exp(base)}
	if q.hasInterval() {
		factor := math.Exp(margin(standardError, freedom, miss))
		q.Low, q.High = q.Value/factor, q.Value*factor
	}
	return q
}

// leastVariance returns the smallest variance of a round's ratio that is credible. An outage that ends with a retry takes
// one of a few values, so several rounds often agree exactly although the next one would not.
func (m Measure) leastVariance(a, b []float64) float64 {
	deviation := leastDeviation
	if m.step > 0 {
		shorter := math.Exp(min(stats.Mean(a), stats.Mean(b)))
		deviation = max(deviation, math.Log1p(m.step/max(m.step, shorter))/2)
	}
	return deviation * deviation
}
