package main

import (
	"fmt"
	"slices"
)

// samples are repeated measurements of one quantity.
type samples []float64

func (s samples) median() float64 {
	if len(s) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(s))
	if n := len(sorted); n%2 == 0 {
		return (sorted[n/2-1] + sorted[n/2]) / 2
	}
	return sorted[len(sorted)/2]
}

// noise returns half the range, relative to the median.
func (s samples) noise() float64 {
	if m := s.median(); m > 0 {
		return (slices.Max(s) - slices.Min(s)) / 2 / m
	}
	return 0
}

func (s samples) max() float64 {
	if len(s) == 0 {
		return 0
	}
	return slices.Max(s)
}

// atMaxOf returns the sample from the turn in which other was highest, or 0 if there is none.
func (s samples) atMaxOf(other samples) float64 {
	if i := slices.Index(other, other.max()); i >= 0 && i < len(s) {
		return s[i]
	}
	return 0
}

// seen formats the median with its noise, as in "530 MB/s ±4 %". If an outlier puts the noise above
// 100 %, it shows that outlier instead.
func (s samples) seen(format string) string {
	if len(s) == 0 {
		return "-"
	}
	out := fmt.Sprintf(format, s.median())
	if s.noise() > 1 {
		return out + " (max " + fmt.Sprintf(format, s.max()) + ")"
	}
	if len(s) > 1 {
		out += fmt.Sprintf(" ±%.0f %%", 100*s.noise())
	}
	return out
}

// table holds samples by variant and quantity.
type table map[string]map[string]samples

func (t table) add(variant, thing string, value float64) {
	if t[variant] == nil {
		t[variant] = map[string]samples{}
	}
	t[variant][thing] = append(t[variant][thing], value)
}

// ratio returns a's median divided by b's.
func (t table) ratio(a, b, thing string) float64 {
	if d := t[b][thing].median(); d > 0 {
		return t[a][thing].median() / d
	}
	return 0
}
