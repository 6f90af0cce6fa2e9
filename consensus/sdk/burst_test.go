package sdk

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
)

// TestBurst sends a lot, pauses, and sends a little. The end of the burst is reported once, after a quiet period;
// otherwise there is nothing to wait for. A trickle is not a burst.
func TestBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		entries := func(bytes int) []consensus.Entry { return []consensus.Entry{{Data: make([]byte, bytes)}} }
		var b burst
		b.sent(entries(burstBytes - 1))
		if w := b.wait(); w != 0 {
			t.Errorf("wait below the threshold: got %v, want 0", w)
		}
		b.sent(entries(1))
		time.Sleep(burstOver / 2)
		b.sent(entries(1))
		if b.over() {
			t.Error("the burst ended while entries were still arriving")
		}
		if w := b.wait(); w != burstOver {
			t.Errorf("got wait %v, want %v after the last entry", w, burstOver)
		}
		time.Sleep(b.wait())
		if !b.over() {
			t.Error("the burst did not end after a pause")
		}
		b.sent(entries(1))
		time.Sleep(burstOver)
		if b.over() || b.wait() != 0 {
			t.Error("the burst ended twice")
		}
		for range 2 * burstBytes / 1024 {
			b.sent(entries(1024))
			time.Sleep(burstOver)
			if b.over() {
				t.Fatal("a trickle was treated as a burst")
			}
		}
		b.sent(entries(burstBytes))
		time.Sleep(burstOver)
		b.sent(entries(1)) // before the first query
		time.Sleep(burstOver)
		if !b.over() {
			t.Error("the end of a burst was never reported")
		}
	})
}

func TestSooner(t *testing.T) {
	for _, c := range []struct{ a, b, want time.Duration }{{0, 0, 0}, {0, 2, 2}, {1, 0, 1}, {1, 2, 1}, {2, 1, 1}} {
		if got := sooner(c.a, c.b); got != c.want {
			t.Errorf("sooner(%d, %d) = %d, want %d", c.a, c.b, got, c.want)
		}
	}
}
