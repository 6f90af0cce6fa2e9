package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestCommitLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, l := &Manager{host: &host{}}, &leadership{epoch: 1}
		p := &Partition{host: m.host}
		p.leadership.Store(l)
		commit := func(under *leadership, took time.Duration) {
			p.timeCommit(under, 5, time.Now())
			p.noteCommit(4)
			time.Sleep(took)
			p.timeCommit(under, 6, time.Now())
			p.noteCommit(5)
		}
		for _, took := range []time.Duration{9 * time.Millisecond, time.Millisecond, 2 * time.Millisecond} {
			commit(l, took)
		}
		commit(&leadership{}, time.Second) // of an earlier epoch
		if got := m.CommitLatencies()[metadata.InSyncReplicas]; got != (CommitLatency{2 * time.Millisecond, 9 * time.Millisecond}) {
			t.Errorf("got %v", got)
		}
		time.Sleep(commitWindow)
		if got := m.CommitLatencies(); len(got) > 0 {
			t.Errorf("after an idle minute: got %v", got)
		}
	})
}
