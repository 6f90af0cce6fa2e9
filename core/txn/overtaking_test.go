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
		time.Sleep(refusalLife - 1)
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
		t.Errorf("%d refusals at the limit of %d, and %d after one more", full, maxRefusals, after)
	}
}
