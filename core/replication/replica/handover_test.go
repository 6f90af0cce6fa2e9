package replica

import (
	"context"
	"testing"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// appendAlone appends a record that the follower does not fetch.
func (p fixture) appendAlone(acks int16) Appended {
	a, err := p.Append(batchOf("a"), acks, AppendOptions{})
	p.must(err)
	p.write()
	return a
}

func TestFormerLeaderSetsAsideOnlyWhatItAcknowledged(t *testing.T) {
	for _, acks := range []int16{AcksLeader, AcksAll} {
		asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
			acknowledged, err := p.Acked(p.appendAlone(acks), acks)
			p.must(err)
			p.elect(2)
			p.must(p.receive(p.response(0, 0))) // this leader has the record, but the next one does not
			p.elect(metadata.NoLeader, 2)
			p.must(p.receive(p.divergence(0)))
			p.wantOffsets(0, 0, 0)
			if acknowledged != (acks == AcksLeader) {
				t.Fatalf("acks=%d: acknowledged is %t", acks, acknowledged)
			}
			if acknowledged {
				wantAside(t, p.m, p.topic+"[0]")
			} else {
				wantAside(t, p.m)
			}
		}, "retention.ms", "-1")
	}
}

func TestRetiredLeaderKeepsWhatItAcknowledged(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		_, err := p.Acked(p.appendAlone(AcksLeader), AcksLeader)
		p.must(err)
		p.retire()
		if !p.dispute.open {
			t.Error("no dispute protects the record that the follower lacks")
		}
	})
}

func TestHeldAcksWaitOnlyForASuccessor(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		want := func(a Appended, done bool, unreplicated int64) {
			t.Helper()
			got, err := p.Acked(a, AcksLeader)
			if err != nil || got != done || p.m.Unreplicated() != unreplicated {
				t.Errorf("got %t, %v and %d unreplicated records, want %t and %d", got, err, p.m.Unreplicated(), done, unreplicated)
			}
		}
		a := p.appendAlone(AcksLeader)
		p.m.HoldAcks(true)
		want(a, false, 0)
		p.m.HoldAcks(false)
		want(a, true, 1)
		p.m.HoldAcks(true)
		p.setISR(1)
		want(p.appendAlone(AcksLeader), true, 0)
	}, "min.insync.replicas", "2")
}

func TestPlannedHandoverNeedsEveryAcknowledgedRecord(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		ended, end := context.WithCancel(t.Context())
		end()
		all := []election.Handover{{Topic: p.key.topic, Leader: 1, LeaderEpoch: p.leadership.Load().epoch}}
		for _, want := range []bool{true, false} { // the follower lacks the first round's record
			p.inSync.planned.Store(nil) // as after election.HoldTime
			caughtUp, err := p.m.PrepareHandovers(ended, all)
			p.must(err)
			acknowledged, err := p.Acked(p.appendAlone(AcksLeader), AcksLeader)
			p.must(err)
			if (len(caughtUp) == 1) != want || acknowledged == want {
				t.Errorf("caught up: %v, want %t; the next record is acknowledged: %t", caughtUp, want, acknowledged)
			}
		}
	})
}
