package wal

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestHeldAppendIsCommittedIfNoOtherFollows(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		for offset := range int64(3) { // the timer has to start again
			var r Reservation
			r.ExpectMore()
			m.Append(&r, Place{Position: offset * batchSize}, batchAt(offset), offset+1, false)
			time.Sleep(maxHold - time.Nanosecond)
			equal(t, "durable end before maxHold", m.durable.Load(), offset)
			time.Sleep(time.Nanosecond)
			synctest.Wait()
			equal(t, "durable end at maxHold", m.durable.Load(), offset+1)
		}
	})
}

func TestLaterHeldAppendsDoNotExtendTheHold(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.c.hold.add()
		time.Sleep(maxHold / 2)
		m.Append(&Reservation{more: true}, Place{}, batchAt(0), 1, false)
		time.Sleep(maxHold / 2)
		synctest.Wait()
		equal(t, "durable end", m.durable.Load(), 1)
	})
}

func TestExpectNoMoreCommitsOnlyForHeldAppends(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.Append(&Reservation{more: true}, Place{}, batchAt(0), 1, false)
		m.c.ExpectNoMore()
		synctest.Wait()
		equal(t, "durable end after a held append", m.durable.Load(), 1)
		m.queue(1)
		m.c.ExpectNoMore()
		time.Sleep(2 * maxHold)
		equal(t, "durable end after a lazy append", m.durable.Load(), 1)
	})
}

func TestTimerOfAnEarlierHoldDoesNotShortenTheNext(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.c.hold.add()
		m.c.ExpectNoMore()
		time.Sleep(maxHold / 2)
		m.Append(&Reservation{more: true}, Place{}, batchAt(0), 1, false)
		time.Sleep(maxHold - time.Nanosecond)
		equal(t, "durable end before maxHold", m.durable.Load(), 0)
		time.Sleep(time.Nanosecond)
		synctest.Wait()
		equal(t, "durable end at maxHold", m.durable.Load(), 1)
	})
}
