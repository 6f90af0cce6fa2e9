package verifiableload

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

func TestAwaitSteady(t *testing.T) {
	const tick = 10 * time.Millisecond
	for _, tt := range []struct {
		name        string
		from, until time.Duration // the outage of one of two partitions
		steady      bool
		gap         time.Duration
	}{
		{"no outage", 0, 0, true, 0},
		{"an outage that begins late", 2 * time.Second, 6 * time.Second, true, 4 * time.Second},
		{"an outage that ends just in time", 0, 9 * time.Second, true, 9 * time.Second},
		{"an outage without end", time.Second, time.Hour, false, 9 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			a, began := newAcks(2), time.Now()
			go func() {
				for sleep.For(ctx, tick) {
					a.add(0, time.Now())
					if at := time.Since(began); at < tt.from || at >= tt.until {
						a.add(1, time.Now())
					}
				}
			}()
			if gap, steady := a.AwaitSteady(ctx, 3*time.Second, 10*time.Second); steady != tt.steady || (gap-tt.gap).Abs() > 2*tick {
				t.Errorf("%s: got %v, %t, want %v, %t", tt.name, gap, steady, tt.gap, tt.steady)
			}
		})
	}
}
