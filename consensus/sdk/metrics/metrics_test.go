package metrics

import (
	"reflect"
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
)

func TestPercentilesAreAtMostAQuarterTooHigh(t *testing.T) {
	const outlier = 100 * time.Hour
	for d := 4 * time.Microsecond; d < 4*time.Hour; d += d / 16 {
		var h Histogram
		h.Add(d)
		h.Add(outlier)
		if got := h.Percentile(50); got < d || got > d+d/4 {
			t.Errorf("%s is reported as %s", d, got)
		}
		if got := h.Percentile(51); got != outlier {
			t.Errorf("the outlier is reported as %s", got)
		}
	}
}

func TestLatencyForgetsAfterAMinute(t *testing.T) {
	var l Latency
	start := time.Unix(1_000_000, 0)
	want := func(after time.Duration, count uint64, longest time.Duration) {
		t.Helper()
		if h := l.LastMinute(start.Add(after)); h.Count() != count || h.Percentile(100) != longest {
			t.Errorf("after %s: %d samples up to %s, want %d up to %s", after, h.Count(), h.Percentile(100), count, longest)
		}
	}
	l.Record(start, 3*time.Second)
	l.Record(start.Add(30*time.Second), time.Second)
	want(59*time.Second, 2, 3*time.Second)
	want(time.Minute, 1, time.Second)
	l.Record(start.Add(time.Minute), 2*time.Second) // reuses the first slot
	want(time.Minute, 2, 2*time.Second)
	want(2*time.Minute, 0, 0)
	if count, sum := l.Totals(); count != 3 || sum != 6*time.Second {
		t.Errorf("got totals %d, %s; want 3, 6s", count, sum)
	}
}

func TestSummary(t *testing.T) {
	var l Latency
	l.Record(time.Now(), 2*time.Second)
	var got List
	got.Summary("sync", &l, "group", "1")
	want := List{
		{Name: "sync_count", Counter: true, Value: 1, Labels: map[string]string{"group": "1"}},
		{Name: "sync_sum", Counter: true, Value: 2, Labels: map[string]string{"group": "1"}},
	}
	for _, q := range []string{"0.5", "0.99", "1"} {
		want = append(want, consensus.Metric{Name: "sync", Value: 2, Labels: map[string]string{"group": "1", "quantile": q}})
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
