package isr

import (
	"slices"
	"testing"
)

func TestRecord(t *testing.T) {
	at := func(end, brokerEpoch int64, partitionEpoch int32) Position {
		return Position{End: end, Durable: end, BrokerEpoch: brokerEpoch, PartitionEpoch: partitionEpoch}
	}
	// The follower is caught up at its first position, and behind at its second.
	for _, tt := range []struct {
		name               string
		first, second      Position
		durable            int64
		recorded, caughtUp bool
	}{
		{"progress", at(5, 7, 4), at(6, 7, 4), 6, true, true},
		{"a late report", at(5, 0, 4), at(3, 0, 4), 5, true, true},
		{"a lower report from an unidentified process", at(5, -1, 4), at(3, -1, 4), 3, true, true},
		{"an earlier process", at(5, 7, 4), at(6, 0, 4), 5, false, true},
		{"a later process", at(5, 7, 4), at(3, 8, 4), 3, true, false},
		{"an earlier partition epoch", at(5, 7, 4), at(6, 7, 3), 5, false, true},
		{"a later partition epoch", at(5, 7, 4), at(5, 7, 5), 5, true, true},
		{"a recreated replica", at(5, 7, 4), at(0, 7, 5), 0, true, false},
		{"nothing durable", Position{}, Position{End: 6}, 0, true, true},
		{"no durable end", Position{}, Position{End: 6, Durable: -1}, 6, true, true},
		{"a durable end beyond the log", Position{}, Position{End: 6, Durable: 9}, 6, true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			l := newLeader(1)
			l.Tracker, l.End = NewTracker(&l.View), tt.first.End
			l.Record(2, tt.first, &l.View)
			l.End = 20
			recorded := l.Record(2, tt.second, &l.View)
			durable, caughtUp := l.Position(2).Durable, l.followers[2].caughtUp(&l.View)
			if recorded != tt.recorded || durable != tt.durable || caughtUp != tt.caughtUp {
				t.Errorf("recorded %v, durable %d, caught up %v; want %v, %d, %v", recorded, durable, caughtUp, tt.recorded, tt.durable, tt.caughtUp)
			}
		})
	}
}

func TestUnassignedBrokerIsIgnored(t *testing.T) {
	l := newLeader(1)
	if l.Record(9, Position{}, &l.View) || l.KeepsUp(9, &l.View) || l.AnnounceStart(9, 1) || l.Position(9) != unknown {
		t.Error("broker 9 is tracked")
	}
}

func TestRemovedMemberMustCatchUpAgain(t *testing.T) {
	l := newLeader(1, 2, 3)
	l.ISR = []int32{1, 2}
	l.Update(l.Replicas, &l.View)
	l.fetch(3, 19, 19)
	if l.KeepsUp(3, &l.View) {
		t.Error("its progress before the removal still counts")
	}
	l.End = 30
	l.fetch(3, 20, 20)
	if !l.KeepsUp(3, &l.View) {
		t.Error("it does not keep up after reaching the leader's end as of its last fetch")
	}
}

func TestEligibilityForAnEmptyPartition(t *testing.T) {
	for p, want := range map[Position]bool{
		{BrokerEpoch: 7, PartitionEpoch: 4}:   true,
		{BrokerEpoch: -1, PartitionEpoch: -1}: true,
		{BrokerEpoch: 0, PartitionEpoch: 4}:   false,
		{BrokerEpoch: 7, PartitionEpoch: 0}:   false,
	} {
		l := newLeader(1)
		l.Tracker, l.HighWatermark, l.Safe, l.End = NewTracker(&l.View), 0, 0, 0
		l.Record(2, p, &l.View)
		if d := l.Decide(&l.View); slices.Contains(d.ISR, 2) != want || d.Delayed {
			t.Errorf("%+v: got %+v, want joining to be %v", p, d, want)
		}
	}
}

func TestLowWatermarkIgnoresFencedBrokers(t *testing.T) {
	l := newLeader(1, 2, 3)
	l.followers[2].Start, l.followers[3].Start = 4, 2
	for fenced, want := range map[bool]int64{false: 2, true: 4} {
		l.third.Fenced = fenced
		if got := l.LowWatermark(5, l.Brokers, nil); got != want {
			t.Errorf("fenced %v: low watermark is %d, want %d", fenced, got, want)
		}
	}
}

func TestNewLogStartIsAnnouncedOnce(t *testing.T) {
	l := newLeader(1, 2, 3)
	if l.AnnounceStart(3, 5) {
		t.Error("the first response counts as a change")
	}
	for _, step := range []struct {
		leader, follower int64
		news             bool
	}{{0, 0, false}, {3, 0, true}, {3, 0, false}, {5, 5, false}} {
		l.followers[2].Start = step.follower
		if got := l.AnnounceStart(2, step.leader); got != step.news {
			t.Errorf("%+v: got %v", step, got)
		}
	}
}

func TestOnlyAReplacedFollowerLeavesTheISR(t *testing.T) {
	for next, want := range map[Position]bool{{PartitionEpoch: 1}: true, {BrokerEpoch: 1}: false} {
		l := newLeader(1, 2)
		l.Tracker = NewTracker(&l.View) // members start out caught up
		l.Record(2, Position{}, &l.View)
		l.Record(2, next, &l.View)
		if stays := l.Decide(&l.View).ISR == nil; stays != want {
			t.Errorf("after %+v: staying in the ISR is %v, want %v", next, stays, want)
		}
	}
}
