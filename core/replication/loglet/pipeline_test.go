package loglet

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/interbroker"
)

// withPipeline runs f in a bubble, on a pipeline of term 1 with entries of 200 bytes and a window of 1000.
func withPipeline(t *testing.T, f func(*testing.T, *Pipeline, *recorder)) {
	synctest.Test(t, func(t *testing.T) {
		backend := &recorder{}
		p := newPipeline(backend, 2, consensus.Gate{Term: 1}, &Config{EntryBytes: 200, WindowBytes: 1000})
		go p.watch(t.Context())
		f(t, p, backend)
	})
}

// commits applies every proposal so far, and checks what slot 1 gets.
func (r *recorder) commits(t *testing.T, want ...string) {
	t.Helper()
	m, partitions := machineWith(t, 1)
	for n, p := range r.proposals {
		if len(p.Data) > 200 {
			t.Errorf("proposal %d has %d bytes", p.Sequence, len(p.Data))
		}
		mustApply(t, m, consensus.Entry{Index: uint64(n + 1), Term: 1, Data: p.Data})
	}
	partitions[0].want(t, append([]string{"cut 10 in 1"}, want...)...)
}

func TestEntriesGrowWhileOthersAreInFlight(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *Pipeline, backend *recorder) {
		for _, data := range []string{"a", "b", "c", "d"} {
			p.Append(1, []byte(data), false)
		}
		backend.wantSequences(t, 1, 2)
		p.applied(1)
		backend.wantSequences(t, 1, 2, 3)
		backend.commits(t, "commit a", "commit b", "commit c", "commit d")
	})
}

func TestDeferredAppendsShareAnEntry(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *Pipeline, backend *recorder) {
		p.Append(1, []byte("a"), true)
		p.Append(1, []byte("b"), true)
		backend.wantSequences(t)
		p.flush()
		backend.wantSequences(t, 1)
		backend.commits(t, "commit a", "commit b")
	})
}

func TestBatchLargerThanTheWindow(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *Pipeline, backend *recorder) {
		large := strings.Repeat("0123456789", 200)
		p.Append(1, []byte(large), false)
		full := p.Full()
		backend.wantSequences(t, 1, 2, 3, 4, 5)
		if full == nil {
			t.Fatal("the pipeline takes more")
		}
		for applied := uint64(1); applied <= uint64(len(backend.proposals)); applied++ {
			p.applied(applied)
		}
		<-full
		backend.commits(t, "commit "+large)
	})
}

// The gate voids a proposal that follows a lost one, even if the backend has committed it.
func TestEverythingAfterAFailureIsSentAgain(t *testing.T) {
	for _, outcome := range []consensus.Outcome{consensus.Rejected, consensus.Unknown} {
		withPipeline(t, func(t *testing.T, p *Pipeline, backend *recorder) {
			for range 3 {
				p.propose(appendOf(1, "a"), op{kind: opCheckpoint})
			}
			backend.decide(0, consensus.Committed)
			backend.decide(1, outcome)
			time.Sleep(time.Second)
			p.propose(appendOf(1, "b"), op{kind: opCheckpoint})
			backend.wantSequences(t, 1, 2, 3) // the third is undecided
			backend.decide(2, consensus.Committed)
			time.Sleep(time.Second)
			backend.wantSequences(t, 1, 2, 3, 2, 3, 4)
			if got := p.stalled(time.Now()); got != 2*time.Second {
				t.Errorf("stalled for %s, want 2s", got)
			}
		})
	}
}

func TestNothingIsSentWithoutTheLeadership(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *Pipeline, backend *recorder) {
		p.Append(1, []byte("a"), false)
		p.suspend(true)
		backend.decide(0, consensus.Unknown)
		time.Sleep(time.Minute)
		backend.wantSequences(t, 1)
		p.suspend(false)
		backend.wantSequences(t, 1, 1)
	})
}

func TestClosingReleasesWaitingProducers(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *Pipeline, backend *recorder) {
		p.block(true)
		full := p.Full()
		p.close()
		<-full
		p.Append(1, []byte("a"), false)
		backend.wantSequences(t)
	})
}

func TestEntriesAndTheWindowFillExactly(t *testing.T) {
	first := strings.Repeat("a", 100)
	rest := strings.Repeat("b", 200-len(entry(0, 0, 0, appendOf(1, first), appendOf(1, "")).Data))
	withPipeline(t, func(t *testing.T, p *Pipeline, backend *recorder) {
		for range 5 {
			equal(t, "full early", p.Full() != nil, false)
			p.propose(appendOf(1, first), appendOf(1, rest))
		}
		equal(t, "full", p.Full() != nil, true)
		p.propose(op{kind: opCheckpoint})
		backend.wantSequences(t, 1, 2, 3, 4, 5)
	})
	withPipeline(t, func(t *testing.T, p *Pipeline, backend *recorder) {
		p.propose(appendOf(1, first), appendOf(1, rest+"b"))
		backend.wantSequences(t, 1, 2)
	})
}

// The backend may still be reading the second copy when the first is applied.
func TestMemoryOfARepeatedEntryIsNotReused(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *Pipeline, backend *recorder) {
		p.Append(1, []byte("a"), false)
		repeated := p.drafts[0]
		backend.decide(0, consensus.Unknown)
		time.Sleep(time.Second)
		p.applied(1)
		equal(t, "sends", repeated.sends, 2)
		equal(t, "reused", newDraft(1, 2, 0) == repeated, false)
	})
}

func TestEntriesAreSpreadOverALongRoundTrip(t *testing.T) {
	withPipeline(t, func(t *testing.T, p *Pipeline, backend *recorder) {
		p.setPace(interbroker.Pace{Depth: 4, Gap: time.Millisecond})
		for range 4 {
			p.Append(1, []byte("a"), false)
		}
		backend.wantSequences(t, 1, 2)
		time.Sleep(2 * time.Millisecond)
		backend.wantSequences(t, 1, 2, 3)
		p.Append(1, []byte("b"), false)
		backend.wantSequences(t, 1, 2, 3, 4)
		p.Append(1, []byte("c"), false)
		time.Sleep(time.Second)
		backend.wantSequences(t, 1, 2, 3, 4)
		p.applied(1)
		backend.wantSequences(t, 1, 2, 3, 4, 5)
	})
}
