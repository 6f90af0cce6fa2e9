package isr

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/protocol"
)

// The controller may admit and elect a follower before the leader hears of it, so the high watermark
// must wait for that follower even if it is no longer eligible.
func TestPendingJoinerCountsForTheHighWatermark(t *testing.T) {
	for name, lapse := range map[string]func(*leader){
		"silent":    func(l *leader) { l.wait(l.MaxSilence + 1) },
		"lagging":   func(l *leader) { l.wait(l.MaxLag + 1); l.fetch(3, 10, 10) },
		"fenced":    func(l *leader) { l.third.Fenced = true },
		"restarted": func(l *leader) { l.third.Epoch++ },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(1, 2)
			want := func(when string, mark int64) {
				t.Helper()
				if got := l.Decide(&l.View).HighWatermark; got != mark {
					t.Errorf("%s: high watermark is %d, want %d", when, got, mark)
				}
			}
			l.fetch(2, 20, 20)
			l.propose()
			lapse(l)
			want("proposed", 10)
			l.Answer(l.PartitionEpoch-1, protocol.IneligibleReplica, l.Now)
			want("after the refusal of an earlier proposal", 10)
			l.Answer(l.PartitionEpoch, protocol.None, l.Now)
			want("accepted", 10)
			l.Update(l.ISR, &l.View)
			want("after an unrelated image", 10)
			l.PartitionEpoch++
			l.Update(l.ISR, &l.View)
			want("after a later partition epoch without the follower", 20)
		})
	}
}

func TestProposalIsResentAfterTheRetryInterval(t *testing.T) {
	l := newLeader(1, 2)
	if _, _, ok := l.Send(l.Now); ok || l.Proposed() != nil {
		t.Error("a new tracker has a proposal")
	}
	l.propose()
	for _, step := range []struct{ at, wait time.Duration }{{0, 0}, {1, RetryInterval - 1}, {RetryInterval, 0}} {
		p, wait, ok := l.Send(l.Now.Add(step.at))
		if wait != step.wait || ok != (wait == 0) || ok && !slices.Equal(p.ISR, l.Replicas) {
			t.Errorf("after %v: got %v, %v, %v; want a wait of %v", step.at, p, wait, ok, step.wait)
		}
	}
}

func TestRefusalDelaysTheNextProposal(t *testing.T) {
	l := newLeader(1, 2)
	l.propose()
	l.Answer(l.PartitionEpoch, protocol.IneligibleReplica, l.Now)
	for _, want := range []bool{false, true} {
		pending := l.Propose(l.Decide(&l.View), &l.View)
		if _, _, sent := l.Send(l.Now); pending != want || sent != want {
			t.Errorf("pending is %v and sent is %v, want %v", pending, sent, want)
		}
		l.wait(RetryInterval + 1)
	}
}
