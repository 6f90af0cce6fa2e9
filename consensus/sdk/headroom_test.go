package sdk

import (
	"math"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
)

// deliverFor delivers perPeriod bytes in each of several periods, and reports whether b holds ballast afterwards.
func deliverFor(b *burst, periods, perPeriod int) bool {
	const steps = 8
	entries := []consensus.Entry{{Data: make([]byte, perPeriod/steps)}}
	for range periods * steps {
		b.sent(entries)
		time.Sleep(heavyPeriod / steps)
	}
	return b.headroom.ballast != nil
}

func TestHeadroomLastsAsLongAsHeavyLoad(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	synctest.Test(t, func(t *testing.T) {
		var b burst
		if deliverFor(&b, 10, heavyBytes/2) {
			t.Error("a moderate load got ballast")
		}
		if !deliverFor(&b, 1, heavyBytes) {
			t.Fatal("a heavy load got no ballast")
		}
		first := &b.headroom.ballast[0]
		if !deliverFor(&b, 3, heavyBytes) || first != &b.headroom.ballast[0] {
			t.Error("the ballast was dropped or allocated again while the load stayed heavy")
		}
		if deliverFor(&b, 2, heavyBytes/2) {
			t.Error("the ballast outlasted the heavy load")
		}
		deliverFor(&b, 1, heavyBytes)
		time.Sleep(b.wait())
		if !b.over() || b.headroom.ballast != nil {
			t.Error("the ballast outlasted the burst")
		}
	})
}

func TestNoHeadroomUnderTightMemoryLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(tightLimit - 1))
	var h headroom
	h.sent(heavyBytes, time.Now())
	if h.ballast != nil {
		t.Error("ballast was allocated despite the memory limit")
	}
}
