package wal

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDeferredAppendIsCommittedIfNoOtherFollows(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		for offset := range int64(3) { // the timer has to start again
			var r Reservation
			r.DeferSync()
			m.Append(&r, nil, Place{Position: offset * batchSize}, batchAt(offset), offset+1, false)
			time.Sleep(maxDeferral - time.Nanosecond)
			equal(t, "durable end before maxDeferral", m.durable.Load(), offset)
			time.Sleep(time.Nanosecond)
			synctest.Wait()
			equal(t, "durable end at maxDeferral", m.durable.Load(), offset+1)
		}
	})
}

func TestLaterDeferredAppendsDoNotExtendTheDeferral(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.c.deferral.add()
		time.Sleep(maxDeferral / 2)
		m.Append(&Reservation{deferSync: true}, nil, Place{}, batchAt(0), 1, false)
		time.Sleep(maxDeferral / 2)
		synctest.Wait()
		equal(t, "durable end", m.durable.Load(), 1)
	})
}

func TestStartDeferredSyncCommitsOnlyForDeferredAppends(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.Append(&Reservation{deferSync: true}, nil, Place{}, batchAt(0), 1, false)
		m.c.StartDeferredSync()
		synctest.Wait()
		equal(t, "durable end after a held append", m.durable.Load(), 1)
		m.queue(1)
		m.c.StartDeferredSync()
		time.Sleep(2 * maxDeferral)
		equal(t, "durable end after a lazy append", m.durable.Load(), 1)
	})
}

func TestTimerOfAnEarlierDeferralDoesNotShortenTheNext(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.c.deferral.add()
		m.c.StartDeferredSync()
		time.Sleep(maxDeferral / 2)
		m.Append(&Reservation{deferSync: true}, nil, Place{}, batchAt(0), 1, false)
		time.Sleep(maxDeferral - time.Nanosecond)
		equal(t, "durable end before maxDeferral", m.durable.Load(), 0)
		time.Sleep(time.Nanosecond)
		synctest.Wait()
		equal(t, "durable end at maxDeferral", m.durable.Load(), 1)
	})
}
