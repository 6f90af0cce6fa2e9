package controller

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAnIdleTermProvesThatItCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1)
		c.kill(1)
		c.proveAfter = 2 * time.Second
		n := c.start(1)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		time.Sleep(time.Minute)
		before := n.images.Current().Index

		c.log.Elect(1, 2)
		time.Sleep(time.Second)
		c.log.Hold()
		time.Sleep(2 * time.Second)
		if !n.controller.Proposing(2) || n.controller.Proposing(3) {
			t.Error("the controller does not show that it waits for a proposal of term 2")
		}
		c.log.Release()
		time.Sleep(time.Minute)
		if img := n.images.Current(); img.Index != before+2 || img.Gate.Sequence != 1 || n.controller.Proposing(2) {
			t.Errorf("after index %d, the log is at %d and %+v; want a no-op and one proposal", before, img.Index, img.Gate)
		}
	})
}
