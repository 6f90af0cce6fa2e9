package main

import (
	"context"
	"testing"
)

func TestOnlyALastingLoadDisturbsARow(t *testing.T) {
	for busyFor, want := range map[int]float64{0: 0, quietSamples - 1: 0, quietSamples: 1} {
		taken := 0
		got, err := awaitQuiet(t.Context(), func(context.Context) (float64, error) {
			if taken++; taken <= busyFor {
				return 1, nil
			}
			return 0, nil
		})
		if got != want || err != nil || taken != min(busyFor+1, quietSamples) {
			t.Errorf("busy for %d samples: got %v, %v after %d; want %v", busyFor, got, err, taken, want)
		}
	}
}
