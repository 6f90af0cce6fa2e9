package copier

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

// throttle limits what a broker fetches from a source. The size of an answer is not known in advance, so it is paid for afterwards.
type throttle struct {
	mu   sync.Mutex
	rate float64 // bytes per second; 0: no limit
	paid time.Time
}

// burst is the time's worth of bytes that one fetch asks for, and that an idle throttle saves up.
const burst = 250 * time.Millisecond

func (t *throttle) set(rate float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if rate != t.rate {
		t.rate, t.paid = rate, time.Time{}
	}
}

// admit waits for the next fetch's turn, and returns its size.
func (t *throttle) admit(ctx context.Context) (maxBytes int32) {
	for {
		t.mu.Lock()
		rate, left := t.rate, time.Until(t.paid)
		t.mu.Unlock()
		if rate == 0 {
			return fetchBytes
		}
		if left <= 0 || ctx.Err() != nil {
			return int32(min(max(rate*burst.Seconds(), 1), fetchBytes))
		}
		sleep.For(ctx, min(left, time.Second)) // the rate may be raised meanwhile
	}
}

func (t *throttle) charge(bytes int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rate > 0 {
		t.paid = time.Now().Add(max(time.Until(t.paid), -burst) + time.Duration(float64(bytes)/t.rate*float64(time.Second)))
	}
}
