package monotonic

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/wallclock"
)

func TestInstant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var i Instant
		if !i.Load().IsZero() || i.Age() != 0 || i.Clear() {
			t.Error("a new instant is set")
		}
		began := time.Now()
		if !i.Renew(began, time.Second) || !i.Load().Equal(began) {
			t.Errorf("got %v after the first renewal, want %v", i.Load(), began)
		}
		time.Sleep(time.Second - 1)
		if i.Renew(time.Now(), time.Second) || i.Age() != time.Second-1 {
			t.Errorf("got an age of %v after an early renewal", i.Age())
		}
		time.Sleep(time.Nanosecond)
		if !i.Renew(time.Now(), time.Second) || i.CompareAndSwap(began, time.Time{}) {
			t.Error("a renewal that was due did not replace the instant")
		}
		if got, want := Next(time.Now(), time.Minute), began.Add(time.Minute); !got.Equal(want) {
			t.Errorf("got %v as the next minute, want %v", got, want)
		}
		if !i.Clear() || !i.Load().IsZero() {
			t.Error("the instant was not cleared")
		}
	})
}

func TestStepsOfTheClockChangeNoInterval(t *testing.T) {
	for _, step := range []time.Duration{time.Hour, -time.Hour} {
		t.Run(step.String(), func(t *testing.T) {
			var i Instant
			began := time.Now().Add(-time.Minute)
			i.Store(began)
			next := Next(time.Now(), time.Second)
			wallclock.Step(t, step)
			if age := i.Age(); age < time.Minute || age > time.Since(began) {
				t.Errorf("got an age of %v, want a minute", age)
			}
			if left := time.Until(next); left > time.Second || left < -time.Since(began) {
				t.Errorf("the next second is %v away", left)
			}
			if i.Renew(time.Now(), 30*time.Minute) || !i.Renew(time.Now(), time.Minute) {
				t.Error("the step has changed when a renewal is due")
			}
		})
	}
}
