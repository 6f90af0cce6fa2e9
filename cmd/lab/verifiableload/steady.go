package verifiableload

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

// steadyStep is the longest wait for an acknowledgement that AwaitSteady takes for no outage.
const steadyStep = 500 * time.Millisecond

// AwaitSteady waits until every partition has kept acknowledging records for calm, and returns the longest time without
// an acknowledgement since Mark. It gives up in an outage that is still going on after limit. A fault that takes effect
// only when others react to it would escape a wait for the next acknowledgement.
func (a *acks) AwaitSteady(ctx context.Context, calm, limit time.Duration) (gap time.Duration, steady bool) {
	began := time.Now()
	for since := began; time.Since(since) < calm; {
		step := time.Now()
		if !sleep.For(ctx, steadyStep) {
			return a.LongestGap(), false
		}
		if _, all := a.Since(step); all {
			continue
		}
		if since = time.Now(); since.Sub(began) >= limit {
			return a.LongestGap(), false
		}
	}
	return a.LongestGap(), true
}
