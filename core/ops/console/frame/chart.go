package frame

import (
	"encoding/json"
	"math"
	"time"

	"github.com/quorate/quorate/core/ops/timeseries"
)

// Unit is the unit of a chart's values.
type Unit string

// The units. static/chart.js knows the same ones.
const (
	Count          Unit = "count"
	Bytes          Unit = "bytes"
	BytesPerSecond Unit = "bytes/s"
	PerSecond      Unit = "/s"
	Seconds        Unit = "seconds"
)

// Format formats a value in the unit.
func (u Unit) Format(v float64) string {
	if !isFinite(v) {
		return unknown
	}
	switch u {
	case Bytes:
		return FormatBytes(int64(v))
	case BytesPerSecond:
		return FormatBytes(int64(math.Round(v))) + "/s"
	case PerSecond:
		return FormatRate(v) + "/s"
	case Seconds:
		return FormatDuration(time.Duration(v * float64(time.Second)))
	default:
		return FormatNumber(int64(v))
	}
}

// Chart is values over time, for the template "chart".
type Chart struct {
	Title  string
	Unit   Unit
	Times  []int64 // Unix seconds, oldest first
	Series []Series
	Empty  string // shown until there are two points
}

// Series is a line of a chart.
type Series struct {
	Name   string
	Values []float64 // one for each time; NaN is a gap
}

// TrafficCharts returns the charts of the bytes and the records that clients have sent and read.
func TrafficCharts(points []timeseries.Point) []Chart {
	var times []int64
	var in, out, records []float64
	for _, p := range points {
		times = append(times, p.Time.Unix())
		in, out, records = append(in, p.BytesIn), append(out, p.BytesOut), append(records, p.RecordsIn)
	}
	return []Chart{
		{Title: "Throughput", Unit: BytesPerSecond, Times: times, Series: []Series{{"Produced", in}, {"Consumed", out}}},
		{Title: "Records", Unit: PerSecond, Times: times, Series: []Series{{"Produced", records}}},
	}
}

// Latest returns the newest value of a series, formatted.
func (c Chart) Latest(s Series) string {
	if len(s.Values) == 0 {
		return unknown
	}
	return c.Unit.Format(s.Values[len(s.Values)-1])
}

// JSON returns the chart as static/chart.js reads it.
func (c Chart) JSON() (string, error) {
	lines := make([][]*float32, len(c.Series))
	for i, s := range c.Series {
		lines[i] = make([]*float32, len(c.Times))
		for j, v := range s.Values[:min(len(s.Values), len(c.Times))] {
			if isFinite(v) {
				lines[i][j] = new(float32(v))
			}
		}
	}
	text, err := json.Marshal(map[string]any{"unit": c.Unit, "times": c.Times, "lines": lines})
	return string(text), err
}

func isFinite(v float64) bool { return !math.IsNaN(v) && !math.IsInf(v, 0) }
