package logratelimit

import (
	"strconv"
	"testing"
	"time"
)

func TestLimiter(t *testing.T) {
	var l Limiter
	now := time.Unix(1000, 0)
	for i, want := range []bool{true, false, false} {
		if _, ok := l.pass("a", now); ok != want {
			t.Errorf("line %d: got %v, want %v", i, ok, want)
		}
	}
	if dropped, ok := l.pass("a", now.Add(period)); !ok || dropped != 2 {
		t.Errorf("after a while: got %d, %v; want 2, true", dropped, ok)
	}
	for i := range 3 * maxSubjects {
		l.pass(strconv.Itoa(i), now)
	}
	if len(l.subjects) > maxSubjects+1 {
		t.Errorf("got %d subjects, want no more than %d", len(l.subjects), maxSubjects+1)
	}
}
