package records

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBudget(t *testing.T) {
	for name, c := range map[string]struct {
		bytes     int           // of each step, which takes 10 ms
		throttle  time.Duration // after each step
		reads     int
		wantSteps int
		wantLimit string
	}{
		"a quarter of the time": {1, 0, 1, 251, "10 seconds"},
		"shared by five":        {1, 0, 5, 51, "10 seconds"},
		"32 MiB a second":       {16 << 20, 0, 1, 21, "10 seconds"},
		"bytes":                 {512 << 20, 0, 1, 2, "1024 MiB"},
		"quota":                 {1, 4 * time.Second, 1, 3, "your fetch quota"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var pace Pace
			for range c.reads {
				defer pace.Join()()
			}
			b, steps := NewBudget(Limits{Bytes: 1 << 30, Time: 10 * time.Second, Pace: &pace}), 0
			var err error
			for ; err == nil; steps++ {
				time.Sleep(10 * time.Millisecond)
				b.spend(c.bytes)
				b.throttle(c.throttle)
				err = b.pause(t.Context())
			}
			if steps != c.wantSteps || err.Error() != "it has reached the limit of "+c.wantLimit {
				t.Errorf("%s: ended after %d steps with %v", name, steps, err)
			}
		})
	}
}
