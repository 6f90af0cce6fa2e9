package auth

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestRepeatedPasswordDelaysOthersByOneCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, began := newHashQueue(2), time.Now()
		check := func(password string, patience time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			if done, err := q.enter(ctx, Attempt{"shop", password}); err == nil {
				time.Sleep(time.Second)
				done()
			}
		}
		var retries sync.WaitGroup
		for range 100 {
			retries.Go(func() { check("outdated", 10*time.Second) })
		}
		synctest.Wait()
		check("impatient", time.Millisecond)
		check("right", time.Hour)
		if time.Since(began) != 2*time.Second {
			t.Errorf("the login took %v, want the time of one other check and its own", time.Since(began))
		}
		retries.Wait()
		if len(q.lines) > 0 {
			t.Errorf("%d passwords are still in memory", len(q.lines))
		}
	})
}
