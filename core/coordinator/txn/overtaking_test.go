package txn

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRefusedBatchIsAwaitedForALimitedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Coordinator
		c.Overtakes(Member{}, 0, false)
		time.Sleep(refusalTTL - 1)
		if !c.Overtakes(Member{}, 1, true) {
			t.Error("the refusal was forgotten early")
		}
		time.Sleep(time.Nanosecond)
		if c.Overtakes(Member{}, 1, true) {
			t.Error("the refusal did not expire")
		}
	})
}

func TestHalfOfTheRefusalsAreDroppedAtTheLimit(t *testing.T) {
	var c Coordinator
	for id := range int64(maxRefusals) {
		c.Overtakes(Member{ProducerID: id}, 0, false)
	}
	full := len(c.refusals.earliest)
	c.Overtakes(Member{ProducerID: maxRefusals}, 0, false)
	if after := len(c.refusals.earliest); full != maxRefusals || after != maxRefusals/2+1 {
		t.Errorf("got %d refusals at the limit and %d after one more, want %d and %d", full, after, maxRefusals, maxRefusals/2+1)
	}
}
