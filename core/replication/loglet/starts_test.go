package loglet

import (
	"testing"
	"testing/synctest"
)

func TestFollowerReportsAStartAtOnceAndForAWhile(t *testing.T) {
	ledBy(t, 2, func(b *broker) {
		b.reported()
		b.set.ReportStart(theLoglet, 2, 40)
		synctest.Wait()
		equal(b, "at once", b.reported().Starts, map[uint32]int64{2: 40})
		b.set.ReportStart(theLoglet, 2, 40)
		synctest.Wait()
		equal(b, "for the next consumer", b.reported(), Progress{})
		b.pass(startReported)
		equal(b, "repeated", b.reported().Starts, map[uint32]int64{2: 40})
		b.pass(interval)
		equal(b, "later", len(b.reported().Starts), 0)
	})
}

func TestLeaderKnowsTheReportedStarts(t *testing.T) {
	ledBy(t, 1, func(b *broker) {
		report := b.level(2)
		report.Starts = map[uint32]int64{2: 40}
		is(b, b.hear(report), nil)
		equal(b, "the reported one", b.set.StartOf(theLoglet, 2, 2), 40)
		equal(b, "another slot's", b.set.StartOf(theLoglet, 1, 2), 0)
		equal(b, "another member's", b.set.StartOf(theLoglet, 2, 3), 0)
	})
}
