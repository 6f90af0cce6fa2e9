package compare

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestRoundEndsAtTheDeadline(t *testing.T) {
	r := &run{result: &Result{Samples: make([]Sample, 3)}}
	turns := []visit{{round: 1}}
	if finished, err := r.round(t.Context(), turns, 0, time.Now()); finished || err != nil || len(r.result.Samples) != 3 {
		t.Errorf("out of time: finished %t, %v, %d samples; want a clean end with the 3 earlier samples", finished, err, len(r.result.Samples))
	}
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	if _, err := r.round(ctx, turns, 0, time.Now().Add(time.Hour)); !errors.Is(err, context.Canceled) {
		t.Errorf("interrupted: got %v, want context.Canceled", err)
	}
}
